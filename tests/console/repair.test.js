// Finding out why something has failed, and repairing it.

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { until } from "./support/site.js";
import { scenario } from "./support/user.js";

scenario("new key sends, failure is explained, webhook is repaired", async (user, site) => {
  let received = "";
  const receiver = await site.listen(async (request, response) => {
    const body = await text(request);
    if (request.url === "/new") received += body;
    response.writeHead(request.url === "/new" ? 200 : 500).end();
  });
  await site.addShop();
  await site.graph("PUT", "/faults", [{ fault: { failed: { code: 131026 } }, every: 1 }]);
  await user.open("/webhooks");
  await user.press("Add webhook");
  await user.fill({ url: `${receiver}/old` });
  await user.press("Save");
  await user.follow("Close");
  const webhook = user.page.url().split("#")[0];

  await user.open("/settings/keys");
  await user.press("New API key");
  await user.fill({ name: "Shop" });
  await user.press("Create key");
  const key = await user.page.locator("#notice code").first().innerText();
  await user.inspect("key");
  await user.follow("Close");
  assert.ok(!(await user.page.content()).includes(key));
  const sent = await fetch(`${site.url}/integration/v1/messages/send-template`, {
    method: "POST",
    headers: { "x-api-key": key, "content-type": "application/json" },
    body: JSON.stringify({
      instance: "shop",
      recipient: "+966501234567",
      name: "autumn_offer",
      parameters: ["Lina", "20 %"],
      client_ref: "order-17",
    }),
  });
  assert.ok(sent.ok, await sent.text());

  await user.page.keyboard.type("/order-17");
  await Promise.all([user.page.waitForEvent("load"), user.page.keyboard.press("Enter")]);
  await user.follow("+966501234567");
  await user.sees("remedy:no_such_recipient");
  await user.sees("Lina", ".bubble");
  await user.inspect("message-failed");

  await user.page.goto(webhook);
  await user.sees("HTTP 500", "table");
  await user.inspect("webhook");
  // After the second attempt, the node waits for minutes.
  await user.page.locator("tr:has-text('message.failed') td:text-is('2')").waitFor();
  await user.press("Edit");
  await user.fill({ url: `${receiver}/new` });
  await user.follow("Save");
  await user.press("Send test");
  await user.sees("done:test_passed");
  await user.follow("Close");
  received = "";
  await user.follow("css=tr:has-text('message.failed') button");
  await until("the resent event", () => received.includes("message.failed"));
});

scenario("edited template is compared, accepted and sent", async (user, site) => {
  await site.addShop();
  const template = { name: "autumn_offer", parameters: { 1: "{{name}}", 2: "20 %" } };
  const id = await site.draft({ name: "Autumn", instance: "shop", channel_template: template }, 3);
  const components = [{ type: "BODY", text: "Only {{2}} today, <b>dear</b> {{1}}." }];
  await site.graph("POST", "/template", { name: "autumn_offer", components });
  await assert.rejects(site.api("POST", `/batches/${id}/start`, {}));

  await user.open(`/campaigns/${id}`);
  await user.sees("everything in our shop", "#template-change");
  await user.sees("<b>dear</b>", "#template-change");
  await user.inspect("template-change");
  await user.follow("Send with the new text");

  await until("the rows are sent", () => site.ledger().length === 3);
});

// From the first start to a connected number.

import assert from "node:assert/strict";
import { META, until } from "./support/site.js";
import { scenario } from "./support/user.js";

scenario("newcomer sends, runs the sample, and pairs a phone", async (user, site) => {
  await user.inspect("first-steps");
  await user.follow("New message");
  await user.fill({ recipient: "12", content: "Hello *Lina*" });
  await user.sees("Lina", "#preview strong");
  await user.press("Send");
  await user.page.locator("[name=recipient][aria-invalid]:focus").waitFor();
  await user.inspect("message-refused");
  await user.fill({ recipient: "+٩٦٦٥٠١٢٣٤٥٦٧" });
  await user.follow("Send");
  await user.sees("status:read", "#state");

  await user.open("/");
  const form = user.page.locator("[action$=sample]");
  const repeated = await form.evaluate(async (/** @type {HTMLFormElement} */ own) => {
    const body = new URLSearchParams(/** @type {any} */ (new FormData(own)));
    return (await fetch(own.action, { method: "POST", body })).url;
  });
  await user.follow("Create sample campaign");
  assert.equal(user.page.url(), repeated);
  await user.follow("css=[action$=start] button");
  const sample = user.page.url();

  await user.open("/numbers/new?transport=simulator");
  await user.fill({ instance_name: "phone" });
  await user.press("css=[name=pairing]");
  await user.follow("Add number");
  await user.follow("Show QR code");
  await user.page.locator(".qr svg").waitFor();
  await user.inspect("pairing");
  await user.sees("number:open", "#state");

  await user.page.goto(sample);
  await user.sees("campaign:finished", "#state");
  assert.equal((await site.api("GET", "/stats")).total, 101);
  const id = new URL(sample).pathname.split("/").at(-1);
  const report = await until("all replies", async () => {
    const all = await site.command("campaign", "report", `${id}`);
    return all.match(/Show me|أرني العروض/g)?.length === 40 ? all : "";
  });
  assert.equal(report.match(/,failed,/g)?.length, 4);
  assert.equal(report.match(/,delivered,/g)?.length, 20);
  await until("two opt-outs", async () => (await site.api("GET", "/suppressions")).total === 2);
  await user.page.reload();
  await user.inspect("sample");
  await user.sees(user.look.language === "ar" ? "تشكيلة الشتاء" : "winter collection", "main");
  await user.follow("css=#next-step a[href$=replies]");
  await user.sees("Do you deliver on Fridays?", "main");
  await user.open("/");
  await user.follow("Create sample campaign");
  await user.follow("css=[action$=start] button");
  assert.notEqual(user.page.url(), sample);
  await user.follow("css=#next-step a[href$=opt-outs]");
  assert.equal(await user.page.locator("main tr:not(:has(th))").count(), 2);
});

scenario("number is chosen from those that the token reaches", async (user, site) => {
  await site.graph("PUT", "/setup", { whatsapp_account: "seems_subscribed" });
  await user.follow("Add number");
  await user.fill({ instance_name: "shop", ...META.secrets, access_token: "wrong" });
  await user.press("Find numbers");
  await user.page.locator("[name=access_token][aria-invalid]:focus").waitFor();

  await user.fill({ access_token: META.secrets.access_token });
  await user.press("Find numbers");
  const second = user.page.locator("[name=found] option", { hasText: "+15550100001" });
  const ofAccount = second.filter({ hasText: "Simulated account (USD)" });
  await user.fill({ found: (await ofAccount.getAttribute("value")) ?? "" });
  await user.inspect("number-choice");
  await user.page.locator("[name=instance_name]").press("Enter");

  await user.sees("step:done", "li[data-key=access_token]");
  const { transport_settings: chosen } = await site.api("GET", "/instances/shop");
  assert.equal(chosen.phone_number_id, "200000000000002");
  assert.equal(chosen.waba_id, META.settings.waba_id);
  assert.equal(chosen.app_id, META.settings.app_id);
});

scenario("typed id counts for more than the list", async (user, site) => {
  await user.follow("Add number");
  await user.fill({ instance_name: "shop", ...META.secrets });
  await user.press("Find numbers");
  const first = user.page.locator("[name=found] option", { hasText: "+15550100000" });
  await first.waitFor({ state: "attached" });
  await user.press("css=#typed-ids summary");
  await user.fill({ phone_number_id: "200000000000002" });

  await user.press("Add number");
  await first.waitFor({ state: "detached" });
  await user.page.locator("main form:not([aria-busy=true])").waitFor();
  await user.follow("Add number");

  const { transport_settings: chosen } = await site.api("GET", "/instances/shop");
  assert.equal(chosen.phone_number_id, "200000000000002");
});

scenario("wrong token is explained and replaced", async (user, site) => {
  await user.follow("Add number");
  await user.press("css=#typed-ids summary");
  await user.fill({
    instance_name: "shop",
    ...META.settings,
    ...META.secrets,
    access_token: "wrong",
    app_id: "17",
  });
  await user.press("Add number");
  await user.follow("Close");
  await user.sees("step:open", "li[data-key=access_token]");
  await user.inspect("number-refused");

  await user.press("Update credentials");
  await user.fill({ access_token: META.secrets.access_token });
  await user.press("Save");
  await user.follow("Close");
  await user.sees("step:done", "li[data-key=access_token]");
  await user.press("Edit IDs");
  await user.fill({ app_id: META.settings.app_id });
  await user.follow("Save");
  await user.sees(`${site.url}/webhooks/cloud/${META.settings.app_id}`);
  await user.sees("step:doubtful", "li[data-key=last_webhook]");
  await user.inspect("number-checks");
  assert.doesNotMatch(await user.page.content(), /simulated-(access|app|verify)/);

  await user.open("/templates");
  await user.sees("autumn_offer");
  await user.follow("New template");
  await user.fill({
    name: "book_fair",
    body: "Hello {{name}}, the fair opens today.",
    "label.0": "Stop",
    "examples.name": "Lina",
  });
  await user.sees("Hello Lina, the fair opens today.", "#preview");
  await user.inspect("template-editor");
  await user.follow("Submit for review");
  await user.sees("book_fair");
});

scenario("skipped messages have the colour of their legend", async (user, site) => {
  const contact = await site.api("POST", "/contacts", { phone_number: "+966501110001" });
  await site.api("POST", "/contacts", { phone_number: "+966501110002" });
  const message = { name: "Autumn", instance: "my-instance", content: "Hello" };
  const { id } = await site.api("POST", "/batches", {
    ...message,
    audience: { all_contacts: true },
  });
  await site.api("DELETE", `/contacts/${contact.id}`);
  await site.api("POST", `/batches/${id}/start`);
  await user.open(`/campaigns/${id}`);

  const bar = await user.page
    .locator("main rect.skipped")
    .evaluate((rect) => getComputedStyle(rect).fill);
  const dot = await user.page
    .locator("main .legend .skipped")
    .evaluate((entry) => getComputedStyle(entry, "::before").backgroundColor);
  assert.equal(bar, dot);
});

// Three nodes behind a proxy, on the database that ZAJIL_TEST_CQL names.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Site, until } from "./support/site.js";
import { LOOKS, User } from "./support/user.js";

const database = process.env.ZAJIL_TEST_CQL;

test("session, draft and live page outlast their node", {
  skip: !database && "needs a CQL server",
}, async (context) => {
  const site = await Site.empty(context);
  // Loopback addresses of this process alone, so that the fixed ports are free.
  const hosts = [1, 2, 3].map(
    (node) => `127.${128 + ((process.pid >> 8) % 100)}.${process.pid % 256}.${node}`,
  );
  const shared = [
    "storage.kind=cql",
    "storage.replication=1",
    `storage.contact_points=${database}`,
    `storage.keyspace=console_${Date.now()}`,
    `cluster.seeds=${hosts.map((host) => `${host}:7946`)}`,
  ];
  for (const [index, host] of hosts.entries()) {
    await site.addNode(index ? `node-${index + 1}` : "zajil-data", [
      ...shared,
      `cluster.node=${index + 1}`,
      `cluster.gossip=${host}:7946`,
      `cluster.link=${host}:7947`,
    ]);
  }
  await site.command("account", "create", "--name", "Shop");
  site.login = { email: "sara@example.com", password: "a long password" };
  await site.api("POST", "/users", { ...site.login, role: "admin" });
  await site.command("user", "set", site.login.email, "--operator", "true");
  await site.api("POST", "/instances", {
    instance_name: "shop",
    pacing: { rate: { count: 2, per: "second" } },
  });
  const id = await site.draft({ name: "Autumn", instance: "shop", content: "Hello" }, 1_000);
  await site.api("POST", `/batches/${id}/start`);
  const message = "name=Winter&instance=shop&content=Hi+{{name}}";
  const draft = await site.api("POST", "/drafts", { forms: { message } });
  await site.api("PUT", `/drafts/${draft.id}/list`, "phone,name\n+966501234567,Nadia");
  const users = await Promise.all(LOOKS.map((look) => User.arrive(context, site, look)));
  for (const user of users) await user.open(`/campaigns/${id}`);

  await site.nodes.shift()?.kill();

  await Promise.all(
    users.map(async (user) => {
      const figure = user.page.locator('.linked:has([href$="=reached"]) dd > bdi');
      const settled = async () => Number(await figure.innerText());
      const before = await settled();
      await until("progress on the open page", async () => (await settled()) > before + 20);
      await user.open("/");
      await user.page.locator("#days .chart").waitFor();
      await user.open("/cluster");
      await until(
        "two ready nodes",
        async () => (await user.page.locator("td .good").count()) === 2,
      );
      await user.inspect("cluster-of-three");
      await user.open(`/drafts/${draft.id}?step=review`);
      await user.sees("Hi Nadia", "#preview");
      assert.deepEqual(user.faults, []);
    }),
  );
});

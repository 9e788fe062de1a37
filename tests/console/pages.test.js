// Every page, empty and full. With SCREENSHOTS, this also makes the pictures of the documentation.

import assert from "node:assert/strict";
import { META, phones, until } from "./support/site.js";
import { scenario } from "./support/user.js";

const LISTS = [
  "campaigns",
  "replies",
  "replies/opt-outs",
  "messages",
  "messages/received",
  "reports",
  "templates",
  "contacts",
  "contacts/groups",
  "contacts/columns",
  "opt-outs",
  "settings/prices",
  "webhooks",
];
const OTHERS = [
  "campaigns/new",
  "opt-outs/doubtful",
  "numbers",
  "numbers/new",
  "settings",
  "settings/account",
  "settings/consent",
  "settings/rules",
  "contacts/import",
  "opt-outs/import",
  "settings/keys",
  "settings/users",
  "settings/audit",
  "cluster",
];
const MAX_HTML_BYTES = 50_000;

scenario("every page is accessible, narrow and small", async (user, site) => {
  /** @param {string} path */
  const visit = async (path, name = path) => {
    const response = await user.open(`/${path}`);
    assert.equal(response?.status(), 200, path);
    assert.ok((await response.body()).length <= MAX_HTML_BYTES, path);
    await user.inspect(name.replace("/", "-"));
  };
  for (const path of LISTS) await visit(path, `${path}-empty`);
  const details = await populate(site, user.look.language === "ar");
  for (const path of [...OTHERS, ...LISTS]) await visit(path);
  for (const [name, path] of Object.entries(details)) await visit(path, name);
});

/**
 * Returns the paths of pages that show one thing.
 * @param {import("./support/site.js").Site} site
 * @param {boolean} isArabic
 */
async function populate(site, isArabic) {
  const shop = await site.addShop();
  await site.command("user", "set", site.login.email, "--operator", "true");
  await site.graph("PUT", "/script", {
    statuses: { read_share: 0.7 },
    faults: [
      { fault: { failed: { code: 131026 } }, every: 37 },
      { fault: { failed: { code: 131049 } }, every: 83 },
    ],
  });
  await site.api("PATCH", "/account", {
    prices: {
      currency: "USD",
      rates: [{ category: isArabic ? "utility" : "marketing", price: "0.05" }],
    },
  });
  const channel_template = isArabic
    ? { name: "appointment", parameters: { 1: "سارة", 2: "الأحد" } }
    : { name: "autumn_offer", parameters: { 1: "{{name}}", 2: "20%" } };
  const batch = { instance: "shop", channel_template, rate: { count: 20, per: "second" } };
  const draft = await site.draft(
    { ...batch, name: isArabic ? "عرض الشتاء" : "Winter preview" },
    240,
  );
  const running = await site.draft(
    { ...batch, name: isArabic ? "تذكير بالمواعيد" : "Autumn offer" },
    2_000,
  );
  await site.api("POST", `/batches/${running}/start`);
  await until("the first rows", () => site.reached().length > 25);
  for (const [row, from] of phones(14).entries()) {
    await site.graph("POST", "/inbound", {
      from,
      text: row > 11 ? "STOP" : isArabic ? "هل تفتحون يوم الجمعة؟" : "Are you open on Friday?",
    });
  }
  await site.graph("POST", "/inbound", { from: phones(15)[14], text: "Wrong number" });
  await site.api("POST", "/instances", {
    instance_name: "outlet",
    transport: "cloud",
    transport_settings: { ...META.settings, phone_number_id: "200000000000002" },
    secrets: META.secrets,
  });
  await site.api("POST", "/instances/outlet/pause");
  await site.api("POST", "/suppressions/import", `phone\n${phones(2_025).slice(2_000).join("\n")}`);
  await site.api("POST", "/webhooks", {
    url: await site.listen((_, response) => response.end()),
    statuses: "none",
  });
  const contact = await site.api("POST", "/contacts", {
    name: "Sara Haddad",
    phone_number: phones(1)[0],
    label: "Regular",
    columns: { City: "Riyadh", "Last order": "2026-12-14" },
  });
  const member = await site.api("POST", "/users", {
    name: "Omar",
    email: "omar@example.com",
    password: "a long password",
  });
  const prepared = await site.api("POST", "/drafts", {
    forms: {
      message: `name=${isArabic ? "عرض الربيع" : "Spring sale"}&instance=shop&content=Hi`,
      recipients: `exclude_batch_id=${running}&exclude_outcome=replied`,
    },
  });
  const list = `phone\n${phones(40).join("\n")}\n0501234567\n0501234568`;
  await site.api("PUT", `/drafts/${prepared.id}/list?filename=spring.csv`, list);
  return {
    "draft-recipients": `drafts/${prepared.id}?step=recipients`,
    "draft-review": `drafts/${prepared.id}?step=review`,
    number: `numbers/${shop.id}`,
    retry: `campaigns/${running}/retry`,
    "stop-buttons": "templates/stop-buttons?instance=shop&template=autumn_offer (en_US)",
    contact: `contacts/${contact.id}`,
    user: `settings/users/${member.id}`,
    person: `people/${phones(1)[0]}`,
    draft: `campaigns/${draft}`,
    campaign: `campaigns/${running}`,
    "campaign-left-out": `campaigns/${running}/left-out`,
    "campaign-people": `campaigns/${running}/people?status=not_read`,
    "reports-year": "reports?period=this_year",
    overview: "",
  };
}

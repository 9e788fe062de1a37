// A shop's December and January, on clocks that skip from day to day. Every figure of the page
// "Reports" is compared with the shop's own ledger, also after retention has deleted the messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Shop } from "./support/shop.js";
import { phones, Site, until } from "./support/site.js";
import { LOOKS, User } from "./support/user.js";

/** @typedef {import("./support/shop.js").Entry} Entry */
/** @typedef {Record<string, string>} Figures */

/** The year of the next December, because the clock of a node must not go back. */
const YEAR = new Date(Date.now() + 35 * 86_400_000).getUTCFullYear();
const [DECEMBER, JANUARY] = [`${YEAR}-12`, `${YEAR + 1}-01`];
const PEOPLE = phones(60);

const OF_DAYS = ["sent", "delivered", "read", "failed", "cost"];
const RESULTS = ["written_replies", "taps", "opt_outs", "clicks", "conversions", "revenue"];
const OF_ROWS = [...OF_DAYS, ...RESULTS];
const OF_TOTALS = ["tried", ...OF_ROWS];

test("a shop's December and January equal its own ledger", async (context) => {
  const site = await Site.start(context);
  const shop = await Shop.open(site);
  await sellInDecember(shop);
  await beginJanuary(shop);

  const users = [];
  for (const look of LOOKS) {
    const user = await User.arrive(context, site, look);
    users.push(user);
    await user.open("/reports");
    await compare(user, shop, JANUARY, DECEMBER);
    await user.sees("This period has not ended yet.", "#as-of");
    await user.follow('css=#periods [href*="last_month"]');
    await compare(user, shop, DECEMBER, `${YEAR}-11`);
    await user.inspect("report");
    await user.inspectPrint("report");
  }

  assert.ok(await shop.storedMessages());
  await shop.skipTo(`${YEAR + 1}-05-20T09:00Z`);
  await until("retention", async () => (await shop.storedMessages()) === 0);
  for (const user of users) {
    await user.comeBack();
    await user.open("/reports?period=last_year");
    await compare(user, shop, `${YEAR}`, `${YEAR - 1}`);
    await user.fill({ first: `${JANUARY}-01`, last: `${JANUARY}-31` });
    await user.follow("css=#any-days button");
    await compare(user, shop, JANUARY, DECEMBER);
    await openOldCampaign(user, shop);
    assert.deepEqual(user.faults, []);
  }
});

test("of many numbers, the page shows the busiest and the spreadsheet has all", async (context) => {
  const site = await Site.start(context);
  const names = Array.from({ length: 101 }, (_, index) => `branch-${index}`);
  for (const instance_name of names)
    await site.api("POST", "/instances", { instance_name, transport: "simulator" });
  for (const instance of [...names, "branch-100"])
    await site.api("POST", "/messages/send", { instance, recipient: PEOPLE[0], content: "Hi" });
  await until("the totals", async () => (await site.api("GET", "/stats")).by_status.read === 102);
  const user = await User.arrive(context, site, LOOKS[0]);

  await user.open("/reports?period=last_30_days");

  const shown = await user.page.locator("#by-number tbody th").allInnerTexts();
  assert.deepEqual([shown.length, shown[0]], [100, "branch-100"]);
  assert.equal((await read(user, "#by-number tfoot")).sent, "102");
  assert.match(await user.page.locator("#by-number small").innerText(), /include all .101/);
  const link = await user.page.locator("#download").getAttribute("href");
  const file = await user.page.request.get(`${site.url}${link}`);
  assert.equal((await file.text()).match(/branch-\d+/g)?.length, 101);
  await user.inspect("report-of-many-numbers");
  assert.deepEqual(user.faults, []);
});

/**
 * The number of this campaign is deleted, and so are its messages.
 * @param {User} user
 * @param {Shop} shop
 */
async function openOldCampaign(user, shop) {
  const { outlet } = shop.numbers;
  const entry = shop.ledger.find((one) => one.number === outlet && one.campaign !== "single");
  assert.ok(entry);
  await user.open(`/campaigns/${entry.campaign}`);
  await user.sees("outlet", "#facts");
  assert.equal(await user.page.locator(`main a[href$="/numbers/${outlet}"]`).count(), 0);
  await user.open(`/campaigns/${entry.campaign}/people?status=converted`);
  await user.page.locator("#gone").waitFor();
  assert.equal(await user.page.locator('main a[href*="outcome="]').count(), 0);
}

/** @param {Shop} shop */
async function sellInDecember(shop) {
  await shop.skipTo(`${DECEMBER}-03T09:00Z`);
  await shop.setPrice("marketing", 25);
  await shop.setPrice("utility", 5);
  const sale = await shop.sendOffer("Winter sale", "shop", PEOPLE.slice(0, 30));
  await shop.sendParcels("shop", PEOPLE.slice(50, 54));
  await shop.hear(sale[0], "wrote");
  await shop.hear(sale[1], "wrote");
  await shop.hear(sale[2], "tapped");
  await shop.hear(sale[4], "optedOut");
  await shop.tell([
    ...[0, 2, 5, 6].map((row) => shop.click(sale[row])),
    shop.order(sale[0], "token", 14_950, "SAR"),
    shop.order(sale[0], "recipient", 5_000, "SAR"),
    shop.order(sale[8], "recipient", 2_000, "USD"),
  ]);

  await shop.skipTo(`${DECEMBER}-17T09:00Z`, "delivered");
  await shop.setPrice("marketing", 30);
  const gifts = await shop.sendOffer("Last gifts", "outlet", PEOPLE.slice(20, 40));
  await shop.sendParcels("outlet", PEOPLE.slice(54, 58));
  await shop.hear(gifts[1], "tapped");
  const events = [shop.click(gifts[1]), shop.order(gifts[1], "token", 8_000, "SAR")];
  await shop.tell(events);
  await shop.site.crash();
  await shop.tell(events, "repeated");

  await shop.skipTo(`${DECEMBER}-31T23:00Z`);
  await shop.sendOffer("New Year", "shop", PEOPLE.slice(40, 50));
}

/** @param {Shop} shop */
async function beginJanuary(shop) {
  await shop.skipTo(`${JANUARY}-02T09:00Z`);
  // This order counts for the last day of December, on which its message was sent.
  const newYear = shop.ledger.findLast((entry) => entry.recipient === PEOPLE[40]);
  assert.ok(newYear);
  await shop.tell([shop.order(newYear, "recipient", 31_000, "SAR")]);
  await shop.setPrice("marketing", 40);
  const clearance = await shop.sendOffer("Clearance", "shop", PEOPLE.slice(5, 20));
  await shop.sendParcels("outlet", PEOPLE.slice(58, 60));
  await shop.hear(clearance[0], "wrote");
  await shop.tell([shop.click(clearance[1]), shop.order(clearance[1], "token", 4_550, "SAR")]);

  await shop.site.api("DELETE", "/instances/outlet");
  // This person has written, clicked and bought.
  await shop.call("DELETE", `/people/${PEOPLE[0]}`);
}

/**
 * Compares every figure of the open report with the ledger.
 * @param {User} user
 * @param {Shop} shop
 * @param {string} period a year or a month
 * @param {string} before
 */
async function compare(user, shop, period, before) {
  const during = (/** @type {string} */ days) =>
    shop.ledger.filter((entry) => entry.day.startsWith(days));
  const entries = during(period);
  const billed = entries.filter((entry) => entry.category);
  const tables = {
    days: tableOf(entries, "day", OF_DAYS),
    "by-campaign": tableOf(entries, "campaign", OF_ROWS),
    "by-number": tableOf(entries, "number", OF_ROWS),
    "by-category": tableOf(billed, "category", ["billable", "cost"]),
  };

  assert.deepEqual(await read(user, "#totals"), figuresOf(entries, OF_TOTALS));
  assert.deepEqual(await read(user, "#totals", "previous"), figuresOf(during(before), OF_TOTALS));
  for (const [id, { rows, sums }] of Object.entries(tables)) {
    assert.equal(await user.page.locator(`#${id} tr[data-row]`).count(), rows.size, id);
    for (const [row, figures] of rows)
      assert.deepEqual(await read(user, `#${id} [data-row="${row}"]`), figures, `${id} ${row}`);
    assert.deepEqual(await read(user, `#${id} tfoot`), sums, id);
  }
  await user.sees("outlet", `#by-number [data-deleted][data-row="${shop.numbers.outlet}"]`);
}

/**
 * Returns the figures in a part of the page, in the form of `figuresOf`.
 * @param {User} user
 * @param {string} within
 * @returns {Promise<Figures>}
 */
async function read(user, within, attribute = "value") {
  const found = await user.page
    .locator(`${within} [data-figure]`)
    .evaluateAll(
      (all, name) => all.map(({ dataset }) => [dataset.figure ?? "", dataset[name] ?? "missing"]),
      attribute,
    );
  return Object.fromEntries(found.map(([code, value]) => [code, value.split(", ").sort().join()]));
}

/**
 * @param {Entry[]} entries
 * @param {"day" | "campaign" | "number" | "category"} key
 * @param {string[]} codes
 */
function tableOf(entries, key, codes) {
  /** @type {Map<unknown, Figures>} */
  const rows = new Map();
  for (const row of new Set(entries.map((entry) => entry[key]))) {
    const own = entries.filter((entry) => entry[key] === row);
    rows.set(row, figuresOf(own, codes));
  }
  return { rows, sums: figuresOf(entries, codes) };
}

/**
 * @param {Entry[]} entries
 * @param {string[]} codes
 * @returns {Figures}
 */
function figuresOf(entries, codes) {
  const count = (/** @type {(entry: Entry) => unknown} */ is) => entries.filter(is).length;
  /** @type {Record<string, number | string>} */
  const all = {
    tried: entries.length,
    sent: count((entry) => entry.status !== "failed"),
    delivered: count((entry) => ["delivered", "read"].includes(entry.status)),
    read: count((entry) => entry.status === "read"),
    failed: count((entry) => entry.status === "failed"),
    written_replies: count((entry) => entry.reply === "wrote"),
    taps: count((entry) => entry.reply === "tapped"),
    opt_outs: count((entry) => entry.reply === "optedOut"),
    clicks: count((entry) => entry.hasClicked),
    conversions: count((entry) => entry.orders.length),
    billable: count((entry) => entry.category),
    cost: sumsOf(entries.flatMap((entry) => entry.cost ?? [])),
    revenue: sumsOf(entries.flatMap((entry) => entry.orders)),
  };
  return Object.fromEntries(codes.map((code) => [code, String(all[code])]));
}

/** @param {import("./support/shop.js").Money[]} amounts */
function sumsOf(amounts) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { cents, currency } of amounts) sums.set(currency, (sums.get(currency) ?? 0) + cents);
  const texts = [...sums].map(([currency, cents]) => `${(cents / 100).toFixed(2)} ${currency}`);
  return texts.sort().join();
}

// A shop's week: a sign-up list, three nightly exports, an offer and a payment reminder. The
// simulator's ledger shows who got what.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { phones, until } from "./support/site.js";
import { scenario } from "./support/user.js";

/** @typedef {import("./support/user.js").User} User */

const PHONES = phones(6);

/** The last two customers have not signed up. */
const SIGN_UPS = ["Yes", "Yes", "No", "Yes"];
const QUESTION = "Offers on WhatsApp?";

/** The cells of each customer in the exports of three nights. */
const EXPORT = "Accepts SMS Marketing,Status,Due,Tax Exempt";
const NIGHTS = [
  ["no,Active,900,no", "no,Blocked,0,no", "yes,Active,900,yes", "yes,Active,0,no"],
  ["no,Active,900,no", "no,Blocked,0,no", "yes,Active,900,yes", "yes,Blocked,70,no"],
  [
    "no,Active,SAR 0.00,no",
    "no,Active,0,no",
    "yes,Active,50,yes",
    "yes,Blocked,70,no",
    "no,Active,400,no",
    "yes,Active,,no",
  ],
];

const TEMPLATES = { offer: ["marketing", "Sale today."], due: ["utility", "You owe {{1}} now."] };

scenario("each customer of a shop's week gets what they agreed to", async (user, site) => {
  await site.graph("PUT", "/script", { record_bodies: true });
  await site.addShop();
  for (const [name, [category, text]] of Object.entries(TEMPLATES)) {
    const example = name === "due" ? { body_text: [["5"]] } : undefined;
    const template = { name, category, language: "en_US" };
    const components = [{ type: "BODY", text, example }];
    await site.api("POST", "/channel-templates", { instance: "shop", ...template, components });
  }

  await choose(user, list(QUESTION, SIGN_UPS));
  await user.fill({ [`answers.${QUESTION}`]: `${QUESTION}=Yes` });
  await user.page.locator("#preview .warn", { hasText: QUESTION }).waitFor({ state: "detached" });
  await user.inspect("consent-question");
  await submit(user);
  for (const night of NIGHTS.slice(0, 2))
    await site.api("POST", "/contacts/import", list(EXPORT, night));
  await choose(user, list(EXPORT, NIGHTS[2]));
  const changes = ["Status", "0", "1", "0", "Due", "0", "2", "0"];
  await until("the changes of each column", async () =>
    isDeepStrictEqual(await user.page.locator("#preview td").allInnerTexts(), changes),
  );
  await user.inspect("consent-changes");
  await submit(user);

  await sendOffer(user);
  const { id } = await site.api("POST", "/batches", {
    name: "Reminder",
    instance: "shop",
    channel_template: { name: "due", language: "en_US", parameters: { 1: "{{Due}}" } },
    only: ["Due!=0", "Due!="],
  });
  await site.api("POST", `/batches/${id}/audience`, { all_contacts: true });
  await site.api("POST", `/batches/${id}/start`);

  await until("six messages", () => site.ledger().length >= 6);
  const got = site.ledger().map((line) => {
    const amount = line.body?.template.components[0]?.parameters[0].text ?? "";
    return `${PHONES.indexOf(line.recipient)} ${line.template} ${amount}`.trim();
  });
  const expected = ["0 offer", "1 offer", "2 due 50", "3 due 70", "4 due 400", "5 offer"];
  assert.deepEqual(got.sort(), expected);
});

/**
 * @param {string} header
 * @param {string[]} rows
 */
function list(header, rows) {
  return `Phone,${header}\n${rows.map((cells, row) => `${PHONES[row]},${cells}\n`).join("")}`;
}

/**
 * @param {User} user
 * @param {string} rows
 */
async function choose(user, rows) {
  await user.open("/contacts/import");
  await user.fill({ country: "SA" });
  await user.upload(rows);
  await user.sees("Import preview");
}

/** @param {User} user */
async function submit(user) {
  await user.press("Import");
  await user.follow("Close");
}

/** @param {User} user */
async function sendOffer(user) {
  await user.open("/campaigns/new");
  await user.fill({ name: "Offer", template: "offer (en_US)" });
  await user.sees("Sale today.", "#preview");
  await user.continueTo("Recipients");
  await user.fill({ source: "all_contacts" });
  await user.page.locator(".figures").first().waitFor();
  await user.continueTo("Schedule");
  await user.follow("Review");
  await user.page.locator("[action$=start] button").waitFor();
  assert.doesNotMatch(await user.page.innerText("main"), /Tax Exempt|zajil_consent/);
  await user.follow("css=[action$=start] button");
}

// Takes the pictures of a running campaign for the manual, and saves them in SCREENSHOTS.
// Every figure on them comes from a real node, which sends to the Graph API simulator.

import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { META, phones, Site } from "./support/site.js";
import { LOOKS, User } from "./support/user.js";

const CUSTOMERS = phones(38_460);
const NAMES = ["Sara", "Omar", "Lina", "Khalid", "Noura", "Faisal", "Huda"];

/** A debug build keeps up with this on two cores. */
const MESSAGES_A_SECOND = 200;

/** The pictures are taken when so many messages have gone out. */
const SENT = 22_000;

const BUTTONS = ["Send me the menu", "Find a branch", "Stop offers"];

const OFFER = {
  instance: "najd-coffee",
  name: "new_harvest",
  language: "en_US",
  category: "marketing",
  components: [
    { type: "HEADER", format: "TEXT", text: "The new harvest is here" },
    {
      type: "BODY",
      text: "Hello {{1}}, our first beans from Jazan have just been roasted. Until Saturday, every bag is 20% off, online and in all branches.",
      example: { body_text: [["Sara"]] },
    },
    { type: "FOOTER", text: "Najd Coffee Roasters" },
    { type: "BUTTONS", buttons: BUTTONS.map((text) => ({ type: "QUICK_REPLY", text })) },
  ],
};

const [MENU, BRANCH, STOP] = BUTTONS.map((text) => ({ button: { text, payload: text } }));

/** What the recipients answer: the first entry whose interval divides a message's position. */
const ANSWERS = [
  { interval: 307, content: STOP },
  { interval: 521, content: { text: "Do you deliver to Jeddah?" } },
  { interval: 67, content: BRANCH },
  { interval: 29, content: MENU },
];

test("a large campaign runs", async (context) => {
  const site = await Site.start(context);
  await openShop(site);
  const users = [];
  for (const look of LOOKS) users.push(await User.arrive(context, site, look));
  await startCampaign(users[0]);
  await answerUntilSent(site);
  const url = users[0].page.url();
  for (const { page, look } of users) {
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.goto(url);
    await page.locator("#taps").waitFor();
    await page.evaluate("document.fonts.ready");
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/running-${look.language}.png` });
  }
});

/** @param {Site} site */
async function openShop(site) {
  await site.graph("PUT", "/script", {
    limits: { per_second: 1_000 },
    statuses: { delivered: { min_ms: 200, max_ms: 8_000 }, read_share: 0.66 },
    faults: [
      { fault: { failed: { code: 131026 } }, probability: 0.009 },
      { fault: { failed: { code: 131049 } }, probability: 0.014 },
    ],
  });
  await site.api("POST", "/instances", {
    instance_name: OFFER.instance,
    transport: "cloud",
    transport_settings: META.settings,
    secrets: META.secrets,
  });
  await site.api("POST", "/channel-templates/sync", { instance: OFFER.instance });
  await site.api("POST", "/channel-templates", OFFER);
  const rates = [{ category: "marketing", price: "0.17" }];
  await site.api("PATCH", "/account", { prices: { currency: "SAR", rates } });
  site.login = { email: "noura@najd.example", password: "seven green camels" };
  await site.api("POST", "/users", { ...site.login, name: "Noura", role: "sender" });
}

/** @param {User} user */
async function startCampaign(user) {
  await user.open("/campaigns/new");
  await user.fill({ name: "New harvest", template: `${OFFER.name} (en_US)` });
  await user.sees("{{1}}", "#preview mark");
  await user.continueTo("Recipients");
  const rows = CUSTOMERS.map((phone, row) => `${phone},${NAMES[row % NAMES.length]}\n`);
  await user.page.setInputFiles("[name=file]", {
    name: "customers.csv",
    mimeType: "text/csv",
    buffer: Buffer.from(`phone,name\n${rows.join("")}`),
  });
  await user.sees("customers.csv");
  await user.fill({ "column.1": "name" });
  await user.sees(NAMES[0], "#preview");
  await user.continueTo("Schedule");
  await user.fill({ rate: String(MESSAGES_A_SECOND), per: "second" });
  await user.continueTo("Review");
  await user.follow("css=[action$=start] button");
}

/** @param {Site} site */
async function answerUntilSent(site) {
  for (let position = 0; position < SENT; await sleep(2_000)) {
    for (const { recipient, wamid } of site.ledger().slice(position)) {
      position += 1;
      const content = ANSWERS.find(({ interval }) => position % interval === 0)?.content;
      if (content)
        await site.graph("POST", "/inbound", { from: recipient, reply_to: wamid, ...content });
    }
  }
}

// A shop with two numbers that sends through the API, and keeps a ledger of its own. The ledger has
// what the shop did and what the simulator saw, and nothing that Zajil has counted.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { META, until } from "./site.js";

/** @typedef {import("./site.js").Site} Site */
/** @typedef {{cents: number, currency: string}} Money */
/** @typedef {"sent" | "delivered" | "read"} LastStatus */
/** @typedef {"shop" | "outlet"} NumberName */

/**
 * One message.
 * @typedef {object} Entry
 * @property {string} day
 * @property {number | "single"} campaign
 * @property {number} number
 * @property {string} recipient
 * @property {"failed" | LastStatus} status
 * @property {boolean} [isRetried]
 * @property {string} [billedDay]
 * @property {string} [callbackData]
 * @property {string} [category]
 * @property {Money} [cost]
 * @property {string} [wamid]
 * @property {string} [token] as the recipient finds it in the link
 * @property {keyof typeof REPLIES} [reply]
 * @property {boolean} [hasClicked]
 * @property {Money[]} orders
 */

const PHONE_IDS = { shop: META.settings.phone_number_id, outlet: "200000000000002" };

/** Meta cannot deliver to numbers with this ending. */
const FAILING = "7";

/** A person's reply, and the figure of the campaign that shows its arrival. */
const REPLIES = {
  wrote: { content: { text: "Do you have it in blue?" }, figure: "replies" },
  tapped: { content: { button: { text: "Show me", payload: "Show me" } }, figure: "replies" },
  optedOut: { content: { text: "STOP" }, figure: "opt_outs" },
};

const QUICK = { min_ms: 10, max_ms: 30 };
const NEVER = { min_ms: 86_400_000, max_ms: 86_400_000 };

export class Shop {
  /** @type {Entry[]} */
  ledger = [];
  numbers = { shop: 0, outlet: 0 };
  /**
   * The prices in the order of their first days.
   * @type {{category: string, cents: number, from: string}[]}
   */
  #prices = [];
  /** @type {LastStatus} */
  #lastStatus = "read";
  #key = "";
  #events = 0;

  /** @param {Site} site */
  constructor(site) {
    this.site = site;
  }

  /** @param {Site} site */
  static async open(site) {
    const shop = new Shop(site);
    shop.numbers.shop = (await site.addShop()).id;
    // The ledger's prices have no fallback for `marketing_lite`.
    const settings = { ...META.settings, marketing_messages: "false" };
    const outlet = await site.api("POST", "/instances", {
      instance_name: "outlet",
      transport: "cloud",
      transport_settings: { ...settings, phone_number_id: PHONE_IDS.outlet },
      secrets: META.secrets,
    });
    shop.numbers.outlet = outlet.id;
    const permissions = ["send_message", "read_messages", "manage_contacts"];
    const key = { name: "site", permissions, rate_limit: 100_000 };
    shop.#key = (await site.api("POST", "/api-keys", key)).key;
    return shop;
  }

  /**
   * @param {string} time
   * @param {LastStatus} lastStatus of that day's messages
   */
  async skipTo(time, lastStatus = "read") {
    this.#lastStatus = lastStatus;
    const read_share = lastStatus === "read" ? 1 : 0;
    const delivered = lastStatus === "sent" ? NEVER : QUICK;
    await this.site.skipTo(new Date(time), {
      record_bodies: true,
      statuses: { sent: QUICK, delivered, read: QUICK, read_share },
      faults: [{ fault: { failed: { code: 131000 } }, recipients: [FAILING] }],
    });
  }

  /**
   * @param {string} category
   * @param {number} cents
   */
  async setPrice(category, cents, from = this.#today()) {
    this.#prices.push({ category, cents, from });
    const one_price = { category, price: String(cents / 100), currency: "SAR" };
    await this.site.api("PATCH", "/account", { one_price, prices_from: from });
  }

  /**
   * Sends a campaign with a link, and returns its entries.
   * @param {string} name
   * @param {NumberName} from
   * @param {string[]} people
   */
  async sendOffer(name, from, people) {
    const id = await this.prepareOffer(name, from, people);
    await this.site.api("POST", `/batches/${id}/start`);
    return this.awaitEnd(id, from, people);
  }

  /**
   * Returns the id of a sealed draft.
   * @param {string} name
   * @param {NumberName} from
   * @param {string[]} people
   * @param {string} [start_at]
   * @returns {Promise<number>}
   */
  async prepareOffer(name, from, people, start_at) {
    const { site } = this;
    const parameters = { 1: "Sara", 2: "20 % at https://shop.example/?t={{zajil_token}}" };
    const channel_template = { name: "winter_offer", language: "en_US", parameters };
    const batch = { name, instances: [from], channel_template, start_at };
    const { id } = await site.api("POST", "/batches", batch);
    await site.api("POST", `/batches/${id}/recipients`, `phone\n${people.join("\n")}\n`);
    await site.api("POST", `/batches/${id}/seal`);
    return id;
  }

  /**
   * Returns the entries of a campaign or of its retry.
   * @param {number} id
   * @param {NumberName} from
   * @param {string[]} people
   */
  async awaitEnd(id, from, people, campaign = id) {
    const read = () => this.site.api("GET", `/batches/${id}`);
    await until(`the end of ${id}`, async () => {
      const { by_status } = await read();
      return by_status[this.#lastStatus] + by_status.failed === people.length;
    }).catch(async () => assert.fail(JSON.stringify(await read())));
    return people.map((recipient) => this.#enter(campaign, from, recipient));
  }

  /**
   * Reaches the people of a campaign whose message has failed.
   * @param {Entry[]} entries
   * @param {NumberName} from
   */
  async retry(entries, from) {
    const failed = entries.filter((entry) => entry.status === "failed");
    const campaign = Number(failed[0].campaign);
    await this.site.graph("PUT", "/faults", []);
    const state = async () => (await this.site.api("GET", `/batches/${campaign}`)).state;
    await until(`the end of ${campaign}`, async () => (await state()) === "finished");
    const { id } = await this.site.api("POST", `/batches/${campaign}/retry`, {});
    await this.site.api("POST", `/batches/${id}/start`);
    for (const entry of failed) entry.isRetried = true;
    const people = failed.map((entry) => entry.recipient);
    await this.awaitEnd(id, from, people, campaign);
  }

  /**
   * Posts Meta's callback for a message that was sent on an earlier day.
   * @param {Entry} entry
   */
  async deliverLate(entry) {
    const status = {
      id: entry.wamid,
      status: "delivered",
      timestamp: String(Math.floor(this.site.now().getTime() / 1_000)),
      recipient_id: entry.recipient.slice(1),
      biz_opaque_callback_data: entry.callbackData,
      pricing: { billable: true, pricing_model: "PMP", type: "regular", category: "marketing" },
    };
    const metadata = { phone_number_id: PHONE_IDS.shop };
    const value = { messaging_product: "whatsapp", metadata, statuses: [status] };
    const changes = [{ id: META.settings.waba_id, changes: [{ field: "messages", value }] }];
    const body = JSON.stringify({ object: "whatsapp_business_account", entry: changes });
    const signature = createHmac("sha256", META.secrets.app_secret).update(body).digest("hex");
    const response = await fetch(`${this.site.url}/webhooks/cloud/${META.settings.app_id}`, {
      method: "POST",
      headers: { "content-type": "application/json", "x-hub-signature-256": `sha256=${signature}` },
      body,
    });
    assert.ok(response.ok, await response.text());
    entry.status = "delivered";
    this.#bill(entry, "marketing");
  }

  /**
   * Sends a single message to each of some people.
   * @param {NumberName} from
   * @param {string[]} people
   */
  async sendParcels(from, people) {
    const parameters = { customer_name: "Sara", parcel: "17", "button.0": "17" };
    const template = { instance: from, name: "parcel_shipped", parameters };
    const send = async (/** @type {string} */ recipient) => {
      const sent = await this.call("POST", "/messages/send-template", { ...template, recipient });
      await until("a parcel's message", async () => {
        const { status } = await this.call("GET", `/messages/${sent.message_id}`);
        return [this.#lastStatus, "failed"].includes(status);
      });
      this.#enter("single", from, recipient);
    };
    await Promise.all(people.map(send));
  }

  /**
   * Lets a person reply to a message of a campaign.
   * @param {Entry} entry
   * @param {keyof typeof REPLIES} reply
   */
  async hear(entry, reply) {
    const { content, figure } = REPLIES[reply];
    const count = async () => (await this.site.api("GET", `/batches/${entry.campaign}`))[figure];
    const to = entry.number === this.numbers.shop ? PHONE_IDS.shop : PHONE_IDS.outlet;
    const before = await count();
    const message = { from: entry.recipient, to, reply_to: entry.wamid, ...content };
    await this.site.graph("POST", "/inbound", message);
    await until("the reply", async () => (await count()) > before);
    entry.reply = reply;
  }

  /**
   * Returns the event for `tell`.
   * @param {Entry} entry
   */
  click(entry) {
    entry.hasClicked = true;
    return { id: `click-${++this.#events}`, type: "clicked", token: entry.token };
  }

  /**
   * Returns the event for `tell`.
   * @param {Entry} entry the message for which the order must count
   * @param {"token" | "recipient"} by
   * @param {number} cents
   * @param {string} currency
   */
  order(entry, by, cents, currency) {
    entry.orders.push({ cents, currency });
    const id = `order-${++this.#events}`;
    return { id, type: "converted", [by]: entry[by], value: String(cents / 100), currency };
  }

  /**
   * Reports events as the shop's site does.
   * @param {object[]} events
   */
  async tell(events, status = "counted") {
    for (const outcome of (await this.call("POST", "/conversions", { events })).events)
      assert.equal(outcome.status, status, JSON.stringify(outcome));
  }

  /** Counts the messages that retention has not deleted. */
  async storedMessages() {
    return (await this.call("GET", "/messages")).data.length;
  }

  /**
   * Calls the Integration API.
   * @param {string} method
   * @param {string} path
   * @param {object} [body]
   */
  async call(method, path, body) {
    const response = await fetch(`${this.site.url}/integration/v1${path}`, {
      method,
      headers: { "x-api-key": this.#key, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${text}`);
    return JSON.parse(text).data;
  }

  /**
   * Enters a message of today. Nobody gets two on one day.
   * @param {Entry["campaign"]} campaign
   * @param {NumberName} from
   * @param {string} recipient
   */
  #enter(campaign, from, recipient) {
    const line = this.site.ledger().find((line) => line.recipient === recipient);
    assert.ok(line || recipient.endsWith(FAILING), recipient);
    /** @type {Entry} */
    const entry = {
      day: this.#today(),
      campaign,
      number: this.numbers[from],
      recipient,
      status: line ? this.#lastStatus : "failed",
      callbackData: line?.body?.biz_opaque_callback_data,
      wamid: line?.wamid,
      token: JSON.stringify(line?.body ?? "").match(/\?t=(\w+)/)?.[1],
      orders: [],
    };
    if (line?.billed && entry.status !== "sent") this.#bill(entry, line.billed);
    this.ledger.push(entry);
    return entry;
  }

  /**
   * @param {Entry} entry
   * @param {string} category
   */
  #bill(entry, category) {
    const billedDay = this.#today();
    const price = this.#prices.findLast(
      (one) => one.category === category && one.from <= billedDay,
    );
    Object.assign(entry, { category, billedDay, cost: { cents: price?.cents, currency: "SAR" } });
  }

  #today() {
    return this.site.now().toISOString().slice(0, 10);
  }
}

// Real nodes and the Graph API simulator, behind a proxy on loopback. PROGRAM names the program.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Database } from "./database.js";

/** @typedef {{biz_opaque_callback_data?: string, template: {language: {code: string}, components: {parameters: {text: string, image?: {id: string}}[]}[]}}} TemplateRequest */

/** Only a failure waits this long. It covers a takeover on a busy machine. */
export const PATIENCE_MS = Number(process.env.ZAJIL_TEST_PATIENCE_MS ?? 90_000);

export const META = {
  settings: {
    phone_number_id: "200000000000001",
    waba_id: "300000000000001",
    app_id: "700000000000001",
  },
  secrets: {
    access_token: "simulated-access-token",
    app_secret: "simulated-app-secret",
    verify_token: "simulated-verify-token",
  },
};

/** An hour more than a day, so that all of Meta's 24 hours are over. */
const LONG_DAY_S = 25 * 3_600;

const PROGRAM = process.env.PROGRAM ?? "zajil";
const TOKEN = "the-operator-token-of-the-browser-tests";

/**
 * @template T
 * @param {string} what
 * @param {() => T | Promise<T>} check
 */
export async function until(what, check) {
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await sleep(100)) {
    const found = await check();
    if (found) return found;
  }
  assert.fail(`waited in vain for ${what}`);
}

export class Site {
  folder = mkdtempSync(join(tmpdir(), "zajil-console-"));
  url = "";
  graphUrl = "";
  login = { email: "", password: "" };
  /** What all programs have printed. */
  log = "";
  /**
   * The proxy passes requests to the first of these.
   * @type {{url: string, operations: string, kill: (signal?: NodeJS.Signals) => Promise<void>}[]}
   */
  nodes = [];
  /** @type {(() => unknown)[]} */
  #cleanups = [];
  #stopGraph = async () => {};
  /** How far the clocks of the programs are ahead. */
  #secondsAhead = 0;
  /** How many phone numbers the simulator has. */
  #numbers = 2;
  /** The folder and the settings of each node. */
  #members = [{ folder: "zajil-data", settings: /** @type {string[]} */ ([]) }];
  /** @type {Database | undefined} */
  #database;

  /**
   * Starts the proxy and the simulator.
   * @param {import("node:test").TestContext} test
   */
  static async empty(test, numbers = 2) {
    const site = new Site();
    site.#numbers = numbers;
    test.after(async () => {
      for (const cleanup of site.#cleanups.reverse()) await cleanup();
      rmSync(site.folder, { recursive: true });
    });
    site.url = await site.listen((request, response) => {
      if (!site.nodes.length) return void response.writeHead(502).end();
      const { method, headers } = request;
      const passed = http.request(
        site.nodes[0].url + request.url,
        { method, headers },
        (answer) => {
          answer
            .on("error", () => response.destroy())
            .pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
        },
      );
      request.pipe(passed.on("error", () => response.destroy()));
    });
    await site.#startGraph();
    return site;
  }

  /**
   * Also starts a node, and takes the login of its first start.
   * @param {import("node:test").TestContext} test
   */
  static async start(test, numbers = 2) {
    const site = await Site.empty(test, numbers);
    await site.addNode("zajil-data");
    const report = site.read("zajil-data/first-run.txt");
    assert.ok(report.includes(`${site.nodes[0].url}/console/`), report);
    const [, email, password] = report.match(/login +(\S+)\s+password +(\S+)/) ?? [];
    site.login = { email, password };
    return site;
  }

  /**
   * Starts three nodes, with an account whose admin is also the operator.
   * @param {import("node:test").TestContext} test
   * @param {string} [server] a running database. Without it, the site starts three servers.
   */
  static async cluster(test, server) {
    const site = await Site.empty(test);
    const servers = server ? [server] : await site.#startDatabase();
    // Loopback addresses of this process alone, so that the fixed ports are free.
    const hosts = [1, 2, 3].map(
      (node) => `127.${128 + ((process.pid >> 8) % 100)}.${process.pid % 256}.${node}`,
    );
    const [keyspace, keys] = [`console_${Date.now()}`, join(site.folder, "secrets.key")];
    writeFileSync(keys, randomBytes(32).toString("base64"), { mode: 0o600 });
    site.#members = hosts.map((host, index) => ({
      folder: index ? `node-${index + 1}` : "zajil-data",
      settings: [
        `secrets.keys=${keys}`,
        "storage.kind=cql",
        `storage.replication=${servers.length}`,
        `storage.contact_points=${servers}`,
        `storage.keyspace=${keyspace}`,
        `cluster.seeds=${hosts.map((seed) => `${seed}:7946`)}`,
        `cluster.node=${index + 1}`,
        `cluster.gossip=${host}:7946`,
        `cluster.link=${host}:7947`,
      ],
    }));
    await site.#startMembers([]);
    await site.command("account", "create", "Shop");
    site.login = { email: "sara@example.com", password: "a long password" };
    await site.api("POST", "/users", { ...site.login, role: "admin" });
    await site.command("user", "set", site.login.email, "--operator", "true");
    return site;
  }

  /**
   * @param {string} folder
   * @param {string[]} settings
   */
  async addNode(folder, settings = []) {
    const all = [
      "api.listen=127.0.0.1:0",
      "operations.listen=127.0.0.1:0",
      "storage.zero_fill=false",
      "webhooks.allow_networks=127.0.0.1",
      `api.public_url=${this.url}`,
      `cloud.base_url=${this.graphUrl}`,
      // With a real version, the check of a number would fail from three months before its end.
      "cloud.api_version=v99.0",
      ...settings,
    ];
    const words = ["serve", "--data-dir", folder, ...all.flatMap((it) => ["--set", it])];
    const { found, kill } = await this.#spawn(words, /listens: API (\S+), operations (\S+)/);
    await until("a ready node", async () => (await fetch(`${found[2]}/readyz`)).ok);
    this.nodes.push({ url: found[1], operations: found[2], kill });
  }

  /**
   * Restarts the nodes and the simulator a day later, with an empty ledger.
   * @param {object} script of the simulator
   */
  nextDay(script) {
    return this.#skip(LONG_DAY_S, script, []);
  }

  /**
   * The same at any later time. Neither retention nor marketing waits after the long stop.
   * @param {Date} time
   * @param {object} script of the simulator
   */
  skipTo(time, script) {
    const seconds = Math.ceil((time.getTime() - this.now().getTime()) / 1_000);
    const settings = ["storage.retention_pause=0s", "cloud.marketing_needs_callbacks=false"];
    return this.#skip(seconds, script, settings);
  }

  /** Ends the last node with `kill -9`, and starts it again. */
  async crash() {
    await this.nodes.pop()?.kill("SIGKILL");
    const { folder, settings } = this.#members[this.#members.length - 1];
    await this.addNode(folder, settings);
  }

  #startDatabase() {
    const database = new Database(join(this.folder, "database"));
    this.#database = database;
    this.#cleanups.push(() => database.stop());
    return database.start();
  }

  /** @param {string[]} more settings */
  async #startMembers(more) {
    for (const { folder, settings } of this.#members)
      await this.addNode(folder, [...settings, ...more]);
  }

  /**
   * @param {number} seconds
   * @param {object} script
   * @param {string[]} settings
   */
  async #skip(seconds, script, settings) {
    for (const node of this.nodes) await node.kill("SIGTERM");
    this.nodes = [];
    await this.#stopGraph();
    rmSync(join(this.folder, "ledger.ndjson"));
    const source = fileURLToPath(new URL("../../src/shifted_clock.c", import.meta.url));
    const words = ["-shared", "-fPIC", source, "-ldl", "-o", join(this.folder, "clock.so")];
    if (this.#secondsAhead === 0) await promisify(execFile)("cc", words);
    this.#secondsAhead += seconds;
    await this.#database?.restart(this.#options().env);
    await this.#startGraph();
    await this.graph("PUT", "/script", script);
    await this.#startMembers(settings);
  }

  /** @param {http.RequestListener} answer */
  async listen(answer) {
    const server = http.createServer({ keepAliveTimeout: 0 }, answer).listen(0, "127.0.0.1");
    await once(server, "listening");
    this.#cleanups.push(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}`;
  }

  /** @param {string} name */
  read(name) {
    return readFileSync(join(this.folder, name), "utf8");
  }

  /**
   * The simulator's own record of each message that a person has got today.
   * @returns {{phone_number_id: string, recipient: string, wamid: string, type: string, template: string | null, billed: string | null, body?: TemplateRequest}[]}
   */
  ledger() {
    const lines = this.read("ledger.ndjson").split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line)).filter((line) => line.shown);
  }

  /** The recipient of each of these messages. */
  reached() {
    return this.ledger()
      .map((line) => line.recipient)
      .sort();
  }

  /** The time of the programs. */
  now() {
    return new Date(Date.now() + this.#secondsAhead * 1_000);
  }

  /** @param {string[]} words */
  async command(...words) {
    return (await promisify(execFile)(PROGRAM, words, this.#options())).stdout;
  }

  /**
   * Calls the Dashboard API as the operator. A text is sent as CSV.
   * @param {string} method
   * @param {string} path
   * @param {unknown} [body]
   */
  async api(method, path, body) {
    return JSON.parse(await call(method, `${this.url}/api/v1/dashboard${path}`, body)).data;
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} body
   */
  graph(method, path, body) {
    return call(method, `${this.graphUrl}/simulator${path}`, body);
  }

  /** Connects the number `shop` to the simulator. */
  async addShop() {
    const shop = await this.api("POST", "/instances", {
      instance_name: "shop",
      transport: "cloud",
      // Without this option, the route of marketing and its price category depend on today's date.
      transport_settings: { ...META.settings, marketing_messages: "false" },
      secrets: META.secrets,
    });
    await this.api("POST", "/channel-templates/sync", { instance: "shop" });
    return shop;
  }

  /**
   * Returns the id of a sealed draft.
   * @param {object} batch
   * @param {number} rows
   */
  async draft(batch, rows) {
    const { id } = await this.api("POST", "/batches", batch);
    await this.api(
      "POST",
      `/batches/${id}/recipients`,
      `phone,name\n${phones(rows).join(",Sara\n")},Sara\n`,
    );
    await this.api("POST", `/batches/${id}/seal`);
    return id;
  }

  #options() {
    const clock = this.#secondsAhead > 0 && {
      LD_PRELOAD: join(this.folder, "clock.so"),
      CLOCK_SHIFT_SECONDS: String(this.#secondsAhead),
    };
    return { cwd: this.folder, env: { ZAJIL__OPERATIONS__TOKEN: TOKEN, ...clock } };
  }

  async #startGraph() {
    const { found, kill } = await this.#spawn(
      [
        "simulator",
        "--graph",
        "127.0.0.1:0",
        "--numbers",
        `${this.#numbers}`,
        "--webhook",
        this.url,
      ],
      /listens at (\S+)/,
    );
    this.graphUrl = found[1];
    this.#stopGraph = kill;
  }

  /**
   * @param {string[]} words
   * @param {RegExp} ready
   */
  async #spawn(words, ready) {
    const child = spawn(PROGRAM, words, this.#options());
    const ended = once(child, "close");
    const kill = async (/** @type {NodeJS.Signals} */ signal = "SIGKILL") => {
      child.kill(signal);
      await ended;
    };
    this.#cleanups.push(kill);
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text) => {
        output += text;
        this.log += text;
      });
    const found = await until(words[0], () => {
      assert.equal(child.exitCode, null, output);
      return output.match(ready);
    });
    return { found, kill };
  }
}

/** @param {number} count */
export function phones(count) {
  return Array.from({ length: count }, (_, row) => `+${966501110000 + row}`);
}

/**
 * @param {string} method
 * @param {string} url
 * @param {unknown} body
 */
async function call(method, url, body) {
  const isList = typeof body === "string";
  const headers = {
    authorization: `Bearer ${TOKEN}`,
    "content-type": isList ? "text/csv" : "application/json",
  };
  const response = await fetch(url, {
    method,
    headers,
    body: isList ? body : JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${url}: ${text}`);
  return text;
}

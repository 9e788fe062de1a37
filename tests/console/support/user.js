// A person at Chromium. Tests name controls in English, whatever the language of the page is.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { PATIENCE_MS, Site } from "./site.js";

/** @typedef {{language: "en" | "ar", theme: "light" | "dark", usesKeyboard: boolean}} Look */

/** @type {Look[]} */
export const LOOKS = [
  { language: "en", theme: "light", usesKeyboard: false },
  { language: "ar", theme: "dark", usesKeyboard: true },
];

/** Only an address that is typed or bookmarked may leave the account to the session. */
const WITHOUT_ACCOUNT = /\/console\/(?!a\/\d+\/|assets\/|login|logout|preferences)/;

/** More than any page has. */
const MAX_TAB_STOPS = 150;

/** A4 without its margins, in pixels. */
const PAPER = { width: 718, height: 1_047 };

const [ARABIC, WORDS] = ["ar", "words"].map((name) =>
  JSON.parse(readFileSync(new URL(`../../../console/texts/${name}.json`, import.meta.url), "utf8")),
);

/**
 * The short form uses only the Arabic look, which is the stricter one. It looks up each translation
 * by its English text, so it needs both texts, and it works the page with the keyboard alone.
 */
const USUAL_LOOKS = process.env.ZAJIL_TEST_LONG || process.env.SCREENSHOTS ? LOOKS : LOOKS.slice(1);

/**
 * Runs a test in each of some looks, signed in at a new node.
 * @param {string} name
 * @param {(user: User, site: Site) => Promise<void>} run
 */
export function scenario(name, run, looks = USUAL_LOOKS) {
  for (const look of looks) {
    test(`${name} (${look.language})`, async (context) => {
      const site = await Site.start(context);
      const user = await User.arrive(context, site, look);
      try {
        await run(user, site);
      } catch (error) {
        context.diagnostic(
          `${user.page.url()} ${user.faults} ${JSON.stringify(await user.page.innerText("body"))}`,
        );
        throw error;
      }
      assert.deepEqual(user.faults, []);
    });
  }
}

export class User {
  /**
   * Script errors, violations of the content policy, foreign requests, and findings of `inspect`.
   * @type {string[]}
   */
  faults = [];

  /**
   * @param {import("playwright-core").Page} page
   * @param {Site} site
   * @param {Look} look
   */
  constructor(page, site, look) {
    this.page = page;
    this.site = site;
    this.look = look;
    this.#watch();
  }

  #watch() {
    const { page, site } = this;
    page.setDefaultTimeout(PATIENCE_MS);
    page.on("pageerror", (error) => this.faults.push(error.message));
    page.on(
      "console",
      (line) => /Content.Security.Policy/i.test(line.text()) && this.faults.push(line.text()),
    );
    page.on(
      "request",
      (it) =>
        /^http/.test(it.url()) && !it.url().startsWith(site.url) && this.faults.push(it.url()),
    );
    page.on("request", (it) => {
      if (!it.isNavigationRequest() && WITHOUT_ACCOUNT.test(it.url()))
        this.faults.push(`${it.url()} names no account`);
    });
  }

  /**
   * @param {import("node:test").TestContext} context
   * @param {Site} site
   * @param {Look} look
   */
  static async arrive(context, site, look) {
    const user = await User.launch(context, site, look);
    await user.page.goto(site.url);
    await user.signIn();
    return user;
  }

  /**
   * Opens a browser without signing in.
   * @param {import("node:test").TestContext} context
   * @param {Site} site
   * @param {Look} look
   */
  static async launch(context, site, look) {
    const browser = await chromium.launch({
      executablePath: process.env.CHROMIUM,
      args: [
        "--disable-gpu",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
      ],
    });
    context.after(() => browser.close());
    return new User(await newPage(browser, look), site, look);
  }

  /** Closes the window with all that it remembers, and signs in at a new one. */
  async comeBack() {
    const browser = this.page.context().browser();
    assert.ok(browser);
    await this.page.context().close();
    this.page = await newPage(browser, this.look);
    this.#watch();
    await this.page.goto(this.site.url);
    await this.signIn();
  }

  /**
   * Works in another tab of the same window, which shares its cookies.
   * @param {(tab: User) => Promise<void>} work
   */
  async inNewTab(work) {
    const tab = new User(await this.page.context().newPage(), this.site, this.look);
    tab.faults = this.faults;
    try {
      await work(tab);
    } catch (cause) {
      throw new Error(`${tab.page.url()} ${await tab.page.innerText("body")}`, { cause });
    }
    await tab.page.close();
  }

  async signIn(login = this.site.login) {
    await this.fill(login);
    await this.follow("Sign in");
  }

  /**
   * Translates a sentence, or a code such as `status:read`.
   * @param {string} text
   * @returns {string}
   */
  say(text) {
    const [list, code] = text.split(":");
    return (
      WORDS[list]?.[code]?.[this.look.language] ??
      ((this.look.language === "ar" && ARABIC[text]) || text)
    );
  }

  /** @param {string} path */
  open(path) {
    return this.page.goto(`${this.site.url}/console${path}`);
  }

  /** @param {string} text */
  async sees(text, within = "body") {
    await this.page
      .locator(within)
      .getByText(this.say(text))
      .filter({ visible: true })
      .first()
      .waitFor();
  }

  /**
   * Fills in fields by their names.
   * @param {Record<string, string>} values
   */
  async fill(values) {
    for (const [name, value] of Object.entries(values)) {
      const field = this.page.locator(`[name="${name}"]:visible`).last();
      await this.#reach(field);
      if (await field.evaluate((it) => it.matches("select"))) await field.selectOption(value);
      else await field.fill(value);
    }
  }

  /** @param {string} rows */
  upload(rows) {
    return this.page.setInputFiles("[name=file]", {
      name: "list.csv",
      mimeType: "text/csv",
      buffer: Buffer.from(rows),
    });
  }

  /**
   * Presses a button, link or checkbox, by its name or a selector that begins with `css=`.
   * @param {string} name
   */
  async press(name) {
    const scope = this.page.locator("main:not(:has(~ dialog[open], dialog[open])), dialog[open]");
    const named = { name: this.say(name), exact: true };
    const control = name.startsWith("css=")
      ? this.page.locator(name).first()
      : scope.getByRole("button", named).or(scope.getByRole("link", named)).first();
    if (!this.look.usesKeyboard) return control.click();
    await this.#reach(control);
    await this.page.keyboard.press(
      (await control.getAttribute("type")) === "checkbox" ? "Space" : "Enter",
    );
  }

  /**
   * Clicks twice as slowly as people do, so that the answer can come in between. The page's own timer
   * keeps the distance on a busy machine.
   * @param {string} selector
   */
  doubleClick(selector) {
    return this.page.locator(selector).evaluate((/** @type {HTMLElement} */ button) => {
      setTimeout(() => button.click(), 400);
      button.click();
    });
  }

  /**
   * Presses, and waits for the next page.
   * @param {string} name
   */
  async follow(name) {
    await Promise.all([this.page.waitForEvent("load"), this.press(name)]);
  }

  /**
   * Goes to the next step of a new campaign.
   * @param {string} step
   */
  async continueTo(step) {
    await this.follow("Continue");
    await this.sees(step, ".steps [aria-current]");
  }

  /**
   * Checks accessibility and narrow screens. Saves pictures if SCREENSHOTS names a folder.
   * @param {string} name
   */
  async inspect(name) {
    const folder = process.env.SCREENSHOTS;
    await this.page.evaluate(axe.source);
    const tags = JSON.stringify(["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]);
    // An update in the middle of the check would make it judge elements that are gone.
    await this.page.evaluate(
      "document.querySelector('form').ariaBusy = 'true'; document.getElementById('done')?.remove(); document.fonts.ready",
    );
    /** @type {axe.Result[]} */
    const found = await this.page.evaluate(
      `axe.run({ runOnly: ${tags}, preload: false, resultTypes: ["violations"] }).then((it) => it.violations)`,
    );
    this.faults.push(...found.map((it) => `${name}: ${it.id} ${it.nodes[0].html}`));
    for (const width of folder ? [320, 390, 1440] : [320, 1440]) {
      await this.page.setViewportSize({ width, height: 900 });
      if ((await this.page.evaluate(() => document.documentElement.scrollWidth)) > width)
        this.faults.push(`${name} is wider than ${width}`);
      if (!folder || width === 320) continue;
      mkdirSync(folder, { recursive: true });
      // The menu is as high as the window.
      const height = await this.page.evaluate(() => document.documentElement.scrollHeight);
      await this.page.setViewportSize({ width, height });
      await this.page.screenshot({
        path: `${folder}/${name}-${this.look.language}-${width}.png`,
        fullPage: true,
        caret: "initial",
      });
    }
    await this.page.evaluate("document.querySelector('form').ariaBusy = 'false'");
  }

  /**
   * Checks that a printed page fits the paper, and has no controls. Saves a picture and a PDF file
   * if SCREENSHOTS names a folder.
   * @param {string} name
   */
  async inspectPrint(name) {
    const { page } = this;
    const [folder, screen] = [process.env.SCREENSHOTS, page.viewportSize()];
    await page.emulateMedia({ media: "print" });
    await page.setViewportSize(PAPER);
    const isCut = await page.evaluate(() =>
      [...document.querySelectorAll("main table")].some((table) => {
        const { left, right } = table.getBoundingClientRect();
        return left < 0 || right > innerWidth;
      }),
    );
    if (isCut) this.faults.push(`${name} has a table that is wider than the paper`);
    if (await page.locator(":is(nav, button, input):visible").count())
      this.faults.push(`${name} prints its controls`);
    if (folder) {
      const file = `${folder}/${name}-print-${this.look.language}`;
      await page.screenshot({ path: `${file}.png`, fullPage: true, caret: "initial" });
      await page.pdf({ path: `${file}.pdf`, format: "A4", preferCSSPageSize: true });
    }
    await page.emulateMedia({ media: null });
    if (screen) await page.setViewportSize(screen);
  }

  /**
   * Without a mouse, moves the focus to a control with the Tab key.
   * @param {import("playwright-core").Locator} control
   */
  async #reach(control) {
    await control.waitFor();
    if (!this.look.usesKeyboard) return;
    for (let stop = 0; stop < MAX_TAB_STOPS; stop++) {
      const key = await control.evaluate((it) => {
        const focused = document.activeElement ?? document.body;
        if (focused === it) return null;
        if (focused.matches(".skip") && it.closest("main")) return "Enter";
        return focused.compareDocumentPosition(it) & Node.DOCUMENT_POSITION_FOLLOWING
          ? "Tab"
          : "Shift+Tab";
      });
      if (!key) return;
      await this.page.keyboard.press(key);
    }
    assert.fail(`the keyboard does not reach ${control}`);
  }
}

/**
 * @param {import("playwright-core").Browser} browser
 * @param {Look} look
 */
async function newPage(browser, look) {
  const window = await browser.newContext({
    locale: look.language,
    colorScheme: look.theme,
    timezoneId: "Asia/Riyadh",
    reducedMotion: "reduce",
    viewport: { width: 1440, height: 900 },
  });
  return window.newPage();
}

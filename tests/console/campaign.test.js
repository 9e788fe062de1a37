// A campaign from its list to its report, compared with what the simulated people have got.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { phones, until } from "./support/site.js";
import { LOOKS, scenario } from "./support/user.js";

scenario(
  "list is previewed, tested, and sent once",
  async (user, site) => {
    const [people, tester] = [phones(12), "+966509999999"];
    await site.addShop();
    await user.follow("New campaign");
    await user.fill({ name: "Autumn", template: "autumn_offer (en_US)" });
    await user.sees("{{1}}", "#preview mark");
    await user.continueTo("Recipients");
    await user.upload(
      `Mobile,First Name\n${people.map((it, row) => `${it},Guest ${row}\n`).join("")}12,Wrong\n${people[0]},Again\n`,
    );
    await user.sees("list.csv");
    await user.fill({ "column.1": "First Name", "parameters.2": "20 %" });
    await user.sees("20 %", "#preview");
    await user.press("Next recipient");
    await user.sees("Guest 1", "#preview");
    assert.deepEqual(await user.page.locator("#rows dd").allInnerTexts(), ["12", "1", "0", "1"]);
    await user.inspect("campaign-recipients");

    await user.continueTo("Schedule");
    await user.press("css=[name=sending_hours]");
    // So slow that the campaign still runs when it is paused.
    await user.fill({ "windows.0.from": "00:00", "windows.0.to": "00:00", rate: "٦" });
    await user.inspect("campaign-schedule");
    await user.continueTo("Review");
    await user.fill({ recipients: tester });
    await user.doubleClick("[action$=test] button");
    await user.sees(tester, ".result");
    await until("the test message", () => site.reached().length);
    await user.inspect("campaign-review");
    assert.deepEqual(site.reached(), [tester]);

    await user.follow("Back");
    await user.fill({ start_at: "2020-01-01T10:00" });
    await user.press("Continue");
    await user.sees("Choose a time in the future.");
    await user.fill({ start_at: new Date(Date.now() + 86_400_000).toISOString().slice(0, 16) });
    await user.continueTo("Review");
    await user.follow("css=[action$=start] button");
    await user.follow("Reschedule");
    await user.sees("campaign:scheduled", "#state");
    await user.open("/");
    await user.sees("campaign:scheduled", "table");
    await user.open("/campaigns");
    await user.sees("campaign:scheduled", "table");
    await user.follow("Autumn");
    await user.follow("Unschedule");
    await user.sees("campaign:draft", "#state");
    assert.deepEqual(site.reached(), [tester]);

    await user.follow("css=[action$=start] button");
    await Promise.all([user.page.waitForEvent("load"), user.doubleClick("[action$=pause] button")]);
    await user.sees("campaign:paused", "#state");
    await user.press("css=.menu summary");
    await user.press("Edit name and schedule");
    await user.fill({ rate: "" });
    await user.follow("Save");
    await user.follow("Resume");
    await user.sees("campaign:finished", "#state");

    const [report] = await Promise.all([
      user.page.waitForEvent("download"),
      user.press("Export report"),
    ]);
    const rows = readFileSync(await report.path(), "utf8");
    assert.equal(rows.slice(0, 2), '\ufeff"');
    assert.deepEqual(rows.match(/\+966\d+/g)?.sort(), [people[0], ...people]);
    assert.match(rows, /"duplicate"/);
    assert.deepEqual(site.reached(), [...people, tester]);
  },
  LOOKS,
);

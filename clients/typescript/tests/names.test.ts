// Requests can use the names of the manual.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../src/index.js";
import { FakeZajil, SENT } from "./fake-zajil.js";

test("names of the manual become those of the API", async () => {
	await using zajil = await FakeZajil.start([201, SENT], [200, SENT]);
	const { messages, numbers } = new Client(zajil.url, "sk_live_test");
	const fields = {
		name: "order",
		recipient: "+1",
		parameters: { number: "7" },
	};

	await messages.sendTemplate({ body: { number: "shop", ...fields } });
	await numbers.pauseNumber({ number: "shop" });

	assert.deepEqual(JSON.parse(zajil.requests[0].body.toString()), {
		instance: "shop",
		...fields,
	});
	assert.match(zajil.requests[1].url, /instances\/shop\/pause$/);
	await assert.rejects(
		numbers.pauseNumber({ number: "a", instance: "b" }),
		/give only one/,
	);
});

test("a campaign is read with its retries", async () => {
	await using zajil = await FakeZajil.start([200, SENT], [200, SENT]);
	const { campaigns } = new Client(zajil.url, "sk_live_test");

	await campaigns.getCampaign({ id: 7 });
	await campaigns.getBatch({ id: 7 });

	assert.match(zajil.requests[0].url, /v1\/overview\/batches\/7$/);
	assert.match(zajil.requests[1].url, /v1\/batches\/7$/);
});

// Tests of the client against the node at ZAJIL_URL, with the key ZAJIL_API_KEY. clients/check sets
// both variables.

import assert from "node:assert/strict";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Client, verifyWebhook } from "../src/index.js";
import { FakeZajil } from "./fake-zajil.js";

const { ZAJIL_URL = "", ZAJIL_API_KEY = "" } = process.env;

const skip = !ZAJIL_URL && "needs a node";

test("each message is delivered once", { skip }, async () => {
	const client = new Client(ZAJIL_URL, ZAJIL_API_KEY);
	const instance = "my-instance";
	const hello = {
		instance,
		recipient: "+966502220000",
		content: "Hello from TypeScript!",
		client_ref: "typescript",
	};
	const guests = join(await mkdtemp(join(tmpdir(), "zajil-")), "guests.csv");
	await writeFile(
		guests,
		"Mobile,name\n+966502220001,Sara\n+966502220002,Omar\n",
	);

	const { data: sent } = await client.messages.sendMessage({ body: hello });
	const { data: batch } = await client.batches.createBatch({
		body: { name: "TypeScript", instance, content: "Hi {{name}}" },
	});
	const uploaded = await client.uploadList(batch.id, guests);
	await client.batches.startBatch({ id: batch.id });
	await client.batches.sealBatch({ id: batch.id });

	assert.equal(uploaded.taken, 2);
	const { data: messages } = await client.batches.listBatchMessages({
		id: batch.id,
	});
	const expected = new Set([sent.message_id, ...messages.map(({ id }) => id)]);
	assert.equal(messages.length, 2);
	for await (const { changes } of client.followChanges({ interval: 0.5 })) {
		for (const { message_id, status } of changes) {
			if (message_id && status === "read") expected.delete(message_id);
		}
		if (expected.size === 0) break;
	}
	const found = await client.messages.listMessages({
		client_ref: "typescript",
	});
	assert.equal(found.data.total, 1);
});

test("media returns unchanged", { skip }, async () => {
	const client = new Client(ZAJIL_URL, ZAJIL_API_KEY);
	const menu = join(await mkdtemp(join(tmpdir(), "zajil-")), "menu.pdf");
	await writeFile(menu, "%PDF-1.4\n\x00\xff", "latin1");

	const uploaded = await client.uploadMedia(menu);

	assert.equal(uploaded.mime_type, "application/pdf");
	const content = await client.media.getMediaContent({ id: uploaded.id });
	const bytes = Buffer.from(await content.arrayBuffer());
	assert.deepEqual(bytes, await readFile(menu));
});

test("webhook gets a signed event once", { skip }, async () => {
	const client = new Client(ZAJIL_URL, ZAJIL_API_KEY);
	await using receiver = await FakeZajil.start([200, {}]);

	const { data: webhook } = await client.webhooks.createWebhook({
		body: { url: receiver.url, events: ["endpoint.test"] },
	});
	await client.webhooks.testWebhook({ id: webhook.id, body: {} });

	assert.equal(receiver.requests.length, 1);
	const [{ body, headers }] = receiver.requests;
	const event = verifyWebhook(body, headers, webhook.secret ?? "");
	assert.equal(event.type, "endpoint.test");
});

test("imported rows return over several pages", { skip }, async () => {
	const client = new Client(ZAJIL_URL, ZAJIL_API_KEY);
	const rows = [0, 1, 2].map((it) => ({ recipient: `+96650222100${it}` }));
	const stream = new Blob([JSON.stringify(rows)]).stream();

	await client.importSuppressions(stream, { reason: "typescript" });

	let found = 0;
	for await (const { reason } of client.suppressions.iterSuppressions({
		per_page: 2,
	})) {
		if (reason === "typescript") found++;
	}
	assert.equal(found, 3);
});

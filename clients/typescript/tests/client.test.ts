// Tests of the client against a fake server: retries, errors, uploads and the change feed.

import assert from "node:assert/strict";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
	ApiError,
	Client,
	FetchError,
	type RetryOptions,
} from "../src/index.js";
import { type Answer, FakeZajil, failure, SENT } from "./fake-zajil.js";

const HELLO = {
	instance: "my-instance",
	recipient: "+966501234567",
	content: "Hello",
};

const STOPPING: Answer = [503, failure("unavailable")];

async function send(zajil: FakeZajil, options: RetryOptions = {}) {
	const client = new Client(zajil.url, "sk_live_test", {
		maxWait: 0,
		...options,
	});
	return (await client.messages.sendMessage({ body: HELLO })).data;
}

async function fileOf(name: string, content: Uint8Array | string) {
	const file = join(await mkdtemp(join(tmpdir(), "zajil-")), name);
	await writeFile(file, content);
	return file;
}

test("message is sent with the key", async () => {
	await using zajil = await FakeZajil.start([201, SENT]);

	const sent = await send(zajil);

	assert.equal(sent.message_id, 12345);
	assert.equal(zajil.requests[0]?.url, "/integration/v1/messages/send");
	assert.deepEqual(JSON.parse(String(zajil.requests[0]?.body)), HELLO);
	assert.deepEqual(zajil.headers("x-api-key"), ["sk_live_test"]);
});

const failures: Record<string, Answer> = {
	"a lost response": "lost",
	"a cut response": "cut",
	"a timeout": [408, failure("request_timeout")],
	"an overload": STOPPING,
};

for (const [name, first] of Object.entries(failures)) {
	test(`send after ${name} has the same idempotency key`, async () => {
		await using zajil = await FakeZajil.start(first, [201, SENT]);

		const sent = await send(zajil);

		assert.equal(sent.message_id, 12345);
		const [key, repeated] = zajil.headers("idempotency-key");
		assert.ok(key);
		assert.equal(key, repeated);
		assert.deepEqual(zajil.requests[0]?.body, zajil.requests[1]?.body);
	});
}

test("each send has a key of its own", async () => {
	await using zajil = await FakeZajil.start([201, SENT], [201, SENT]);

	await send(zajil);
	await send(zajil);

	const [first, second] = zajil.headers("idempotency-key");
	assert.notEqual(first, second);
});

test("key of the caller is kept", async () => {
	await using zajil = await FakeZajil.start([201, SENT]);
	const client = new Client(zajil.url, "sk_live_test");

	await client.messages.sendMessage({
		body: HELLO,
		idempotencyKey: "order-4711",
	});

	assert.deepEqual(zajil.headers("idempotency-key"), ["order-4711"]);
});

test("wait has an upper bound", { timeout: 10_000 }, async () => {
	const limited = failure("rate_limited");
	await using zajil = await FakeZajil.start(
		[429, limited, { "Retry-After": "3600" }],
		[201, SENT],
	);

	assert.equal((await send(zajil)).message_id, 12345);
});

test("wait is as long as Zajil asks", async () => {
	const running = failure("idempotency_in_flight");
	await using zajil = await FakeZajil.start(
		[409, running, { "Retry-After": "1" }],
		[201, SENT],
	);
	const begun = performance.now();

	await send(zajil, { maxWait: 60 });

	assert.ok(performance.now() - begun >= 999);
});

test("missing response is an error in the end", async () => {
	await using zajil = await FakeZajil.start([201, SENT], [201, SENT]);

	await assert.rejects(send(zajil, { timeout: 0, retries: 1 }), FetchError);
});

test("last refusal is an error", async () => {
	await using zajil = await FakeZajil.start(STOPPING, STOPPING, STOPPING);

	const refused = send(zajil, { retries: 2 });

	await assert.rejects(refused, (error) => {
		assert.ok(error instanceof ApiError);
		assert.equal(error.status, 503);
		return error.failure?.error_code === "unavailable";
	});
});

test("wrong request is not repeated", async () => {
	const errors = { content: ["No."] };
	await using zajil = await FakeZajil.start([
		422,
		failure("validation", { errors }),
	]);

	await assert.rejects(send(zajil), { name: "ApiError", message: /^No\. / });

	assert.equal(zajil.requests.length, 1);
});

test("media is uploaded again after a lost response", async () => {
	const stored = { success: true, data: { id: 7 } };
	await using zajil = await FakeZajil.start("lost", "cut", [201, stored]);
	const client = new Client(zajil.url, "sk_live_test", { maxWait: 0 });

	const media = await client.uploadMedia(
		await fileOf("menu.pdf", Buffer.of(0, 255)),
	);

	assert.equal(media.id, 7);
	for (const { url, body } of zajil.requests) {
		assert.equal(url, "/integration/v1/media?filename=menu.pdf");
		assert.deepEqual(body, Buffer.of(0, 255));
	}
});

test("upload is repeated while the first one is read", async () => {
	const uploaded = { success: true, data: { rows_received: 2, taken: 2 } };
	await using zajil = await FakeZajil.start(
		"lost",
		[409, failure("row_gap", { expected_row: 1 })],
		[200, uploaded],
	);
	const client = new Client(zajil.url, "sk_live_test", { maxWait: 0 });

	const result = await client.uploadList(
		7,
		await fileOf("guests.XLSX", Buffer.of(0, 255)),
	);

	assert.equal(result.taken, 2);
	for (const { headers, body } of zajil.requests) {
		assert.match(String(headers["content-type"]), /spreadsheetml\.sheet$/);
		assert.deepEqual(body, Buffer.of(0, 255));
	}
});

test("upload with missing rows is an error", async () => {
	await using zajil = await FakeZajil.start([
		409,
		failure("row_gap", { expected_row: 1 }),
	]);
	const client = new Client(zajil.url, "sk_live_test");
	const file = await fileOf("guests.csv", "recipient\n+966501234567\n");

	await assert.rejects(client.uploadList(7, file, { fromRow: 5 }), ApiError);
});

test("changes are followed by cursor", async () => {
	const change = { type: "message.status", message_id: 12345, status: "read" };
	const page = (changes: object[], next_cursor: string): Answer => [
		200,
		{ success: true, data: { changes, next_cursor } },
	];
	await using zajil = await FakeZajil.start(
		page([change, change], "b"),
		"cut",
		page([change], "c"),
		page([], "c"),
	);
	const client = new Client(zajil.url, "sk_live_test");

	const lengths = [];
	for await (const { changes } of client.followChanges({
		after: "a",
		interval: 0,
	})) {
		lengths.push(changes.length);
		if (changes.length === 0) break;
	}

	assert.deepEqual(lengths, [2, 1, 0]);
	const cursors = zajil.requests.map(({ url }) => url.match(/after=(.)/)?.[1]);
	assert.deepEqual(cursors, ["a", "b", "b", "c"]);
});

test("URL may end with the root of the API", async () => {
	await using zajil = await FakeZajil.start([201, SENT]);
	const client = new Client(`${zajil.url}/integration/v1/`, "sk_live_test");

	await client.messages.sendMessage({ body: HELLO });

	assert.equal(zajil.requests[0]?.url, "/integration/v1/messages/send");
});

// Uploads from bytes and streams.

import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { test } from "node:test";
import { Client, type FileSource } from "../src/index.js";
import { type Answer, FakeZajil } from "./fake-zajil.js";

const STORED: Answer = [201, { success: true, data: { id: 7 } }];
const BYTES = Uint8Array.of(0, 255);

function clientOf(zajil: FakeZajil) {
	return new Client(zajil.url, "sk_live_test", { maxWait: 0 });
}

const sources: Record<string, FileSource> = {
	Buffer: Buffer.of(9, 0, 255).subarray(1),
	ArrayBuffer: BYTES.buffer,
	Blob: new Blob([BYTES]),
	ReadableStream: new Blob([BYTES]).stream(),
	Readable: Readable.from([Buffer.of(0), Buffer.of(255)]),
};

for (const [name, source] of Object.entries(sources)) {
	test(`each attempt sends the whole ${name}`, async () => {
		await using zajil = await FakeZajil.start("lost", "cut", [503, {}], STORED);

		await clientOf(zajil).uploadList(7, source);

		const bodies = zajil.requests.map(({ body }) => body);
		assert.deepEqual(bodies, Array(4).fill(Buffer.from(BYTES)));
	});
}

test("media has the name of its source", async () => {
	await using zajil = await FakeZajil.start(STORED, STORED, STORED);

	await clientOf(zajil).uploadMedia(new File([BYTES], "menu.pdf"));
	await clientOf(zajil).uploadMedia(createReadStream("./README.md"));
	await clientOf(zajil).uploadMedia(BYTES);

	const names = zajil.requests.map(({ url }) => url.split("?filename=")[1]);
	assert.deepEqual(names, ["menu.pdf", "README.md", undefined]);
});

test("first bytes give the type of a list", async () => {
	const lists = {
		csv: Buffer.from("[Mobile],name"),
		json: Buffer.from("\ufeff[\n {}]", "utf16le"),
		sheet: Buffer.from("PK\x03\x04"),
		excel: Buffer.from("d0cf11e0", "hex"),
	};
	for (const [ending, list] of Object.entries(lists)) {
		await using zajil = await FakeZajil.start(STORED);

		await clientOf(zajil).importContacts(list);

		assert.match(String(zajil.headers("content-type")), RegExp(`${ending}$`));
	}
});

test("stream has an upper bound", async () => {
	await using zajil = await FakeZajil.start(STORED);
	const stream = Readable.from([BYTES, Buffer.alloc(100 * 1024 * 1024)]);

	await assert.rejects(clientOf(zajil).uploadMedia(stream), RangeError);

	assert.equal(zajil.requests.length, 0);
});

test("uploads and imports report their warnings", async (t) => {
	const warned: Answer = [200, { data: { added: 1 }, warnings: ["Look."] }];
	await using zajil = await FakeZajil.start(warned, warned, warned);
	const printed = t.mock.method(console, "warn", () => {});
	const seen: string[] = [];
	const onWarning = (warning: string) => seen.push(warning);
	const client = new Client(zajil.url, "sk_live_test", { onWarning });

	await client.importSuppressions(BYTES, { only: ["A=1", "B="] });
	const { added } = await client.importContacts(BYTES);
	await clientOf(zajil).uploadList(7, BYTES);

	assert.equal(added, 1);
	assert.deepEqual(seen, ["Look.", "Look."]);
	assert.deepEqual(printed.mock.calls[0]?.arguments, ["Zajil: Look."]);
	assert.ok(zajil.requests[0]?.url.endsWith("?only=A%3D1&only=B%3D"));
});

// Iterators read all pages of a list.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../src/index.js";
import { type Answer, FakeZajil } from "./fake-zajil.js";

function page(ids: number[], next_cursor: string | null = null): Answer {
	return [200, { data: { data: ids.map((id) => ({ id })), next_cursor } }];
}

test("iterator keeps its filter and passes empty pages", async () => {
	await using zajil = await FakeZajil.start(
		page([3, 2], "b"),
		"cut",
		page([], "c"),
		page([1]),
	);
	const { contacts } = new Client(zajil.url, "sk_live_test", { maxWait: 0 });

	const ids: number[] = [];
	for await (const { id } of contacts.iterContacts({
		search: "x",
		cursor: "a",
	})) {
		ids.push(id);
	}

	assert.deepEqual(ids, [3, 2, 1]);
	assert.deepEqual(
		zajil.requests.map(({ url }) => url.split("?")[1]),
		[..."abbc"].map((cursor) => `cursor=${cursor}&search=x`),
	);
});

test("page is requested only when needed", async () => {
	await using zajil = await FakeZajil.start(page([2], "b"), page([1]));
	const { contacts } = new Client(zajil.url, "sk_live_test");

	assert.equal((await contacts.iterContacts().next()).value?.id, 2);
	assert.equal(zajil.requests.length, 1);
});

// Every failed request is a `ZajilError`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError, Client, FetchError, ZajilError } from "../src/index.js";
import { type Answer, FakeZajil, failure } from "./fake-zajil.js";

async function errorOf(answer: Answer, timeout?: number) {
	await using zajil = await FakeZajil.start(answer);
	const client = new Client(zajil.url, "sk_live_test", { retries: 0, timeout });
	const error = await client.general.getMe().catch((error) => error);
	assert.ok(error instanceof ZajilError);
	return error;
}

function facts({ status, errorCode, errors, requestId }: ZajilError) {
	return [status, errorCode, errors, requestId];
}

test("refusal has its facts", async () => {
	const errors = { content: ["Too long."] };

	const error = await errorOf([
		422,
		failure("validation", { errors }),
		{ "x-request-id": "9a4e" },
	]);

	assert.ok(error instanceof ApiError);
	assert.deepEqual(facts(error), [422, "validation", errors, "9a4e"]);
	assert.equal(
		error.message,
		"No. content: Too long. (status 422, validation, request 9a4e)",
	);
});

test("refusal of a proxy has no error code", async () => {
	assert.deepEqual(facts(await errorOf([502, {}])), [
		502,
		undefined,
		{},
		undefined,
	]);
});

test("broken connection is named in the message", async () => {
	const error = await errorOf("lost");

	assert.ok(error instanceof FetchError);
	assert.match(error.message, /^No complete response from Zajil: .*closed/);
	assert.deepEqual(facts(error), [undefined, undefined, {}, undefined]);
});

test("timeout is named in the message", async () => {
	const error = await errorOf("silent", 0.05);

	assert.ok(error instanceof FetchError);
	assert.equal(error.message, "No complete response from Zajil: timed out");
	assert.equal(error.cause.name, "AbortError");
});

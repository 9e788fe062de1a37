// Tests of the verification of webhooks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Webhook } from "standardwebhooks";
import {
	verifyEvent,
	verifyWebhook,
	WebhookVerificationError,
} from "../src/index.js";

const SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const ID = "message-12345-read";
const BODY = JSON.stringify({
	type: "message.read",
	timestamp: "2026-01-15T08:00:04.120000Z",
	data: { status: "read" },
});

function signed(time: Date): Record<string, string> {
	return {
		"webhook-id": ID,
		"webhook-timestamp": String(Math.floor(time.getTime() / 1000)),
		"webhook-signature": `v1,b2xk ${new Webhook(SECRET).sign(ID, time, BODY)}`,
	};
}

test("signed event is returned", () => {
	const headers = signed(new Date());

	for (const form of [headers, new Headers(headers)]) {
		const event = verifyWebhook(Buffer.from(BODY), form, SECRET);

		assert.equal(event.type, "message.read");
		assert.deepEqual(event.data, { status: "read" });
	}
});

test("type of an event decides on its data", () => {
	const event = verifyEvent(BODY, signed(new Date()), SECRET);

	assert.ok(event.type === "message.read");
	assert.equal(event.data.status.toUpperCase(), "READ");
	// @ts-expect-error: only a gap has this field
	assert.equal(event.data.since, undefined);
});

test("changed event is refused", () => {
	const changed = BODY.replace("read", "sent");

	assert.throws(
		() => verifyWebhook(changed, signed(new Date()), SECRET),
		WebhookVerificationError,
	);
});

test("old event is refused", () => {
	const old = signed(new Date(Date.now() - 6 * 60_000));

	assert.throws(
		() => verifyWebhook(BODY, old, SECRET),
		WebhookVerificationError,
	);
});

test("signature equals that of Zajil", () => {
	// The example of the Standard Webhooks specification. A test of the server uses it, too.
	const id = "msg_p5jXN8AQM9LWM0D4loKWxJek";
	const time = new Date(1_614_265_330_000);

	const signature = new Webhook(SECRET).sign(id, time, '{"test": 2432232314}');

	assert.equal(signature, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
});

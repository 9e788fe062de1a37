// Verification of webhooks.

import { Webhook } from "standardwebhooks";
import type { Event } from "./generated/events.js";

export * as events from "./generated/events.js";

/** An event that Zajil posted. */
export interface WebhookEvent {
	type: string;
	timestamp: string;
	data: Record<string, unknown>;
}

/**
 * Returns the event of a webhook, which Zajil signs as Standard Webhooks 1.0.0 specifies.
 *
 * Throws a `WebhookVerificationError` if the signature is wrong, or older than five minutes.
 *
 * @param body the bytes as they arrived
 * @param secret begins with `whsec_`
 */
export function verifyWebhook(
	body: string | Uint8Array,
	headers: Headers | Record<string, string | string[] | undefined>,
	secret: string,
): WebhookEvent {
	const named =
		headers instanceof Headers ? [...headers] : Object.entries(headers);
	const single = named.map(([name, value]) => [name, String(value)]);
	const event = new Webhook(secret).verify(body, Object.fromEntries(single));
	return event as WebhookEvent;
}

/** Like `verifyWebhook`, but the compiler knows the `data` of each `type`. */
export function verifyEvent(...post: Parameters<typeof verifyWebhook>): Event {
	return verifyWebhook(...post) as unknown as Event;
}

export { WebhookVerificationError } from "standardwebhooks";
export * from "./client.js";
export { ApiError, ZajilError } from "./errors.js";
export * from "./generated/index.js";
export type { RetryOptions } from "./retry.js";
export type { FileSource } from "./uploads.js";
export * from "./webhooks.js";

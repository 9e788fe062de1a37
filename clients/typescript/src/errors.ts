// Errors of requests. The generated `FetchError` extends `ZajilError`, too.

import type { ErrorCode, Failure } from "./generated/index.js";

/** A request failed: Zajil or a proxy refused it, or no response arrived. */
export class ZajilError extends Error {
	override name = "ZajilError";
	/** Missing if no response arrived. */
	readonly status?: number;
	/** Stable code for programs, such as `validation`. Missing unless Zajil answered. */
	readonly errorCode?: ErrorCode;
	/** Error messages by the path of the field. */
	readonly errors: Record<string, string[]> = {};
	/** The `X-Request-Id` of the response. */
	readonly requestId?: string;
}

/** An error response of Zajil, or of a proxy in front of it. */
export class ApiError extends ZajilError {
	override name = "ApiError";
	override readonly errorCode?: ErrorCode;
	override readonly errors: Record<string, string[]>;

	constructor(
		override readonly status: number,
		/** Missing if the response came from a proxy. */
		readonly failure?: Failure,
		override readonly requestId?: string,
	) {
		super(describe(status, failure, requestId));
		this.errorCode = failure?.error_code;
		this.errors = failure?.errors ?? {};
	}
}

/** Returns the message of a `FetchError`. An error of `fetch` has its reason in `cause`. */
export function noResponse(error: Error): string {
	const cause = error.cause as NodeJS.ErrnoException | undefined;
	return `No complete response from Zajil: ${cause?.message || cause?.code || error.message}`;
}

function describe(status: number, failure?: Failure, requestId?: string) {
	const message = failure?.message ?? "The request failed.";
	// The JSON of a proxy may have other types under the same names.
	const others = Object.entries(failure?.errors ?? {}).flatMap(([field, all]) =>
		[all]
			.flat()
			.filter((text) => !`${message}`.includes(text))
			.map((text) => ` ${field}: ${text}`),
	);
	const request = requestId && `request ${requestId}`;
	const facts = [`status ${status}`, failure?.error_code, request];
	return `${message}${others.join("")} (${facts.filter(Boolean).join(", ")})`;
}

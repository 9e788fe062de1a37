// `fetch` that repeats failed requests, for the client.

/** Limits for repeated requests. */
export interface RetryOptions {
	/** Maximum number of times that a request is repeated. Default: 5. */
	retries?: number;
	/** Maximum delay between two attempts in seconds, even if Zajil asks for more. Default: 60. */
	maxWait?: number;
	/** Seconds to wait for a response; ten times as long for requests that send a file. Default: 30. */
	timeout?: number;
}

/** Status codes of responses after which a request is repeated, even without a `Retry-After`. */
const TEMPORARY = [408, 429, 502, 503, 504];

/**
 * Returns a `fetch` that repeats a request if there is no response, or if Zajil asks to repeat it.
 *
 * Each POST gets an `Idempotency-Key`, so that Zajil carries it out once.
 */
export function repeatingFetch(options: RetryOptions): typeof fetch {
	const { retries = 5, maxWait = 60 } = options;
	return async (url, init = {}) => {
		const headers = new Headers(init.headers);
		if (init.method === "POST" && !headers.has("Idempotency-Key")) {
			headers.set("Idempotency-Key", crypto.randomUUID());
		}
		for (let attempt = 0; ; attempt++) {
			const isLast = attempt >= retries;
			let wait = 2 ** attempt / 2 + Math.random() / 2;
			try {
				const response = await fetchOnce(url, { ...init, headers }, options);
				const retryAfter = Number(response.headers.get("Retry-After"));
				// 409 has a `Retry-After` while the first request with the same key is still running.
				const isRunning = response.status === 409 && retryAfter > 0;
				if (isLast || !(isRunning || TEMPORARY.includes(response.status))) {
					return response;
				}
				await response.body?.cancel();
				wait = retryAfter || wait;
			} catch (error) {
				if (isLast || init.signal?.aborted) {
					throw error;
				}
			}
			await sleep(Math.min(wait, maxWait));
		}
	};
}

async function fetchOnce(
	url: string | URL | Request,
	init: RequestInit,
	{ timeout = 30 }: RetryOptions,
): Promise<Response> {
	const seconds = init.body instanceof Blob ? 10 * timeout : timeout;
	const limit = new AbortController();
	const abort = () => limit.abort(new DOMException("timed out", "AbortError"));
	let timer = setTimeout(abort, 1000 * seconds);
	const signals = [limit.signal, init.signal].filter((signal) => !!signal);
	try {
		const response = await fetch(url, {
			...init,
			signal: AbortSignal.any(signals),
		});
		if (init.method === "GET" && !response.headers.has("Content-Length")) {
			return response; // a long download, which the caller may read in pieces
		}
		clearTimeout(timer);
		timer = setTimeout(abort, 10_000 * timeout);
		// Read the whole body here, so that the request is repeated if the body is incomplete.
		return new Response(await response.arrayBuffer(), response);
	} finally {
		clearTimeout(timer);
	}
}

export function sleep(seconds: number): Promise<void> {
	return new Promise((resolve) => setTimeout(resolve, 1000 * seconds));
}

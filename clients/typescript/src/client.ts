// Client of Zajil's Integration API that repeats requests safely.

import { openAsBlob } from "node:fs";
import { access } from "node:fs/promises";
import { basename, extname } from "node:path";
import {
	BatchesApi,
	type Changes,
	Configuration,
	ContactsApi,
	type Failure,
	GeneralApi,
	InstancesApi,
	type Media,
	MediaApi,
	MessagesApi,
	PeopleApi,
	type ResponseContext,
	SuppressionsApi,
	TemplatesApi,
	type UploadResult,
	WebhooksApi,
} from "./generated/index.js";
import { type RetryOptions, repeatingFetch, sleep } from "./retry.js";

/** Content types of recipient lists by file extension. Other extensions count as CSV. */
const LIST_TYPES: Record<string, string> = {
	".json": "application/x-ndjson",
	".jsonl": "application/x-ndjson",
	".ndjson": "application/x-ndjson",
	".ods": "application/vnd.oasis.opendocument.spreadsheet",
	".xls": "application/vnd.ms-excel",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
};

/** Maximum number of changes that one request reads. */
const MAX_CHANGES = 1000;

/** An error response of Zajil, or of a proxy in front of it. */
export class ApiError extends Error {
	override name = "ApiError";

	constructor(
		readonly status: number,
		/** Missing if the response came from a proxy. */
		readonly failure?: Failure,
	) {
		super(failure?.message ?? `Status ${status}`);
	}
}

export interface UploadOptions {
	/** For a second list of the same batch: the `rows_received` of the first one. */
	fromRow?: number;
	/** Name of the worksheet, if several have rows. */
	worksheet?: string;
	/** What to do with the rows that a worksheet hides. `skip` by default. */
	hiddenRows?: "skip" | "include";
}

export interface FollowOptions {
	/** The `next_cursor` of an earlier page. Without it, the changes begin seven days ago. */
	after?: string | null;
	/** Kinds of changes, with commas between them. Default: `message.status`. */
	types?: string;
	/** Seconds between two requests while little happens. Default: 10. */
	interval?: number;
}

/**
 * Client of the Integration API.
 *
 * Each POST gets an `Idempotency-Key`, so Zajil carries out a repeated request only once. An error
 * response is thrown as an `ApiError`. If Zajil cannot be reached, a `FetchError` is thrown.
 */
export class Client {
	readonly batches: BatchesApi;
	readonly contacts: ContactsApi;
	readonly general: GeneralApi;
	readonly instances: InstancesApi;
	readonly media: MediaApi;
	readonly messages: MessagesApi;
	readonly people: PeopleApi;
	readonly suppressions: SuppressionsApi;
	readonly templates: TemplatesApi;
	readonly webhooks: WebhooksApi;

	/**
	 * @param url address of the node, such as `https://zajil.example.com`
	 * @param apiKey begins with `sk_live_`
	 */
	constructor(url: string, apiKey: string, options: RetryOptions = {}) {
		const configuration = new Configuration({
			basePath: `${url.replace(/\/$/, "")}/integration/v1`,
			apiKey,
			fetchApi: repeatingFetch(options),
			middleware: [{ post: throwErrors }],
		});
		this.batches = new BatchesApi(configuration);
		this.contacts = new ContactsApi(configuration);
		this.general = new GeneralApi(configuration);
		this.instances = new InstancesApi(configuration);
		this.media = new MediaApi(configuration);
		this.messages = new MessagesApi(configuration);
		this.people = new PeopleApi(configuration);
		this.suppressions = new SuppressionsApi(configuration);
		this.templates = new TemplatesApi(configuration);
		this.webhooks = new WebhooksApi(configuration);
	}

	/**
	 * Uploads a picture, video, audio or document of at most 100 MB. Messages name it by its `id`.
	 *
	 * @param filename name that recipients of a document see
	 */
	async uploadMedia(file: string, filename = basename(file)): Promise<Media> {
		const body = await open(file);
		return (await this.media.uploadMedia({ body, filename })).data;
	}

	/**
	 * Uploads a list of recipients to a batch: CSV, JSON or a workbook, at most 64 MiB.
	 *
	 * If this fails, call it again with the same arguments: Zajil skips rows that it already has.
	 */
	async uploadList(
		batchId: number,
		file: string,
		{ fromRow = 0, worksheet, hiddenRows }: UploadOptions = {},
	): Promise<UploadResult> {
		const type = LIST_TYPES[extname(file).toLowerCase()] ?? "text/csv";
		const body = await open(file);
		const request = {
			id: batchId,
			body,
			from_row: fromRow,
			worksheet,
			hidden_rows: hiddenRows,
		};
		const waits = [1, 2, 4, 8, 15, 30, 30, 30];
		for (;;) {
			try {
				const response = await this.batches.uploadRecipients(
					request,
					async ({ init }) => ({
						headers: { ...init.headers, "Content-Type": type },
					}),
				);
				return response.data;
			} catch (error) {
				const wait = waits.shift();
				if (!wait || !isStillReading(error, fromRow)) {
					throw error;
				}
				await sleep(wait);
			}
		}
	}

	/**
	 * Yields pages of new changes, without an end. A page may be empty.
	 *
	 * Store the `next_cursor` of a page when you have processed its changes, and pass it as `after`
	 * when your program starts again. Then no change is lost, but some may arrive twice.
	 */
	async *followChanges({
		after,
		types,
		interval = 10,
	}: FollowOptions = {}): AsyncGenerator<Changes, never> {
		for (;;) {
			const { data: page } = await this.messages.listChanges({
				after: after ?? undefined,
				limit: MAX_CHANGES,
				types,
			});
			yield page;
			after = page.next_cursor ?? after;
			// After a page that is at least half full, request the next one at once: more changes
			// have probably arrived meanwhile.
			if (page.changes.length < MAX_CHANGES / 2) {
				await sleep(interval);
			}
		}
	}
}

/** Returns the content of a file, which is read while it is sent. */
async function open(file: string): Promise<Blob> {
	await access(file); // its error contains the name of a missing file
	return openAsBlob(file);
}

async function throwErrors({ response }: ResponseContext): Promise<void> {
	if (!response.ok) {
		const failure = await response.json().catch(() => undefined);
		throw new ApiError(response.status, failure);
	}
}

/** Whether Zajil is still reading an earlier upload whose connection broke. */
function isStillReading(error: unknown, fromRow: number): boolean {
	const failure = error instanceof ApiError ? error.failure : undefined;
	return (
		failure?.error_code === "row_gap" && (failure.expected_row ?? -1) >= fromRow
	);
}

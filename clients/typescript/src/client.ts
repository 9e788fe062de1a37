// Client of Zajil's Integration API that repeats requests safely.

import { ApiError } from "./errors.js";
import {
	type Changes,
	Configuration,
	type ImportContactsRequest,
	type Imported,
	type ImportSuppressionsRequest,
	type Media,
	type ResponseContext,
	type UploadResult,
} from "./generated/index.js";
import * as resources from "./generated/resources.js";
import { type RetryOptions, repeatingFetch, sleep } from "./retry.js";
import { type FileSource, nameOf, open, openList } from "./uploads.js";

/** Maximum number of changes that one request reads. */
const MAX_CHANGES = 1000;

export interface ClientOptions extends RetryOptions {
	/** Gets each warning about an upload or an import. By default, `console.warn` prints it. */
	onWarning?: (warning: string) => void;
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
 * Each POST gets an `Idempotency-Key`, so Zajil carries out a repeated request only once. A request
 * that fails throws a `ZajilError`.
 */
export class Client {
	readonly batches: resources.BatchesResource;
	readonly contacts: resources.ContactsResource;
	readonly general: resources.GeneralResource;
	readonly instances: resources.InstancesResource;
	readonly media: resources.MediaResource;
	readonly messages: resources.MessagesResource;
	readonly people: resources.PeopleResource;
	readonly suppressions: resources.SuppressionsResource;
	readonly templates: resources.TemplatesResource;
	readonly webhooks: resources.WebhooksResource;
	readonly campaigns: resources.BatchesResource;
	readonly numbers: resources.InstancesResource;
	readonly optOuts: resources.SuppressionsResource;
	readonly importOptOuts = this.importSuppressions;
	readonly #onWarning: (warning: string) => void;

	/**
	 * @param url address of the node, such as `https://zajil.example.com`
	 * @param apiKey begins with `sk_live_`
	 */
	constructor(url: string, apiKey: string, options: ClientOptions = {}) {
		this.#onWarning =
			options.onWarning ?? ((warning) => console.warn(`Zajil: ${warning}`));
		const configuration = new Configuration({
			basePath: `${url.replace(/(\/integration\/v1)?\/*$/, "")}/integration/v1`,
			apiKey,
			fetchApi: repeatingFetch(options),
			middleware: [{ post: throwErrors }],
		});
		this.batches = new resources.BatchesResource(configuration);
		this.contacts = new resources.ContactsResource(configuration);
		this.general = new resources.GeneralResource(configuration);
		this.instances = new resources.InstancesResource(configuration);
		this.media = new resources.MediaResource(configuration);
		this.messages = new resources.MessagesResource(configuration);
		this.people = new resources.PeopleResource(configuration);
		this.suppressions = new resources.SuppressionsResource(configuration);
		this.templates = new resources.TemplatesResource(configuration);
		this.webhooks = new resources.WebhooksResource(configuration);
		this.campaigns = this.batches;
		this.numbers = this.instances;
		this.optOuts = this.suppressions;
	}

	/**
	 * Uploads a picture, video, audio or document of at most 100 MB. Messages name it by its `id`.
	 *
	 * @param filename name that recipients of a document see
	 */
	async uploadMedia(file: FileSource, filename = nameOf(file)): Promise<Media> {
		const body = await open(file);
		const reply = await this.media.uploadMedia({ body, filename });
		return this.#dataOf(reply);
	}

	/**
	 * Uploads a list of recipients to a batch: CSV, JSON or a workbook, at most 64 MiB.
	 *
	 * If this fails, call it again with the whole list: Zajil skips rows that it already has.
	 */
	async uploadList(
		batchId: number,
		file: FileSource,
		{ fromRow = 0, worksheet, hiddenRows }: UploadOptions = {},
	): Promise<UploadResult> {
		const [body, setType] = await openList(file);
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
				const reply = await this.batches.uploadRecipients(request, setType);
				return this.#dataOf(reply);
			} catch (error) {
				const wait = waits.shift();
				if (!wait || !isStillReading(error, fromRow)) {
					throw error;
				}
				await sleep(wait);
			}
		}
	}

	/** Creates contacts from a list: CSV, JSON or a workbook, at most 64 MiB. */
	async importContacts(
		file: FileSource,
		options: Omit<ImportContactsRequest, "body"> = {},
	): Promise<Imported> {
		const [body, setType] = await openList(file);
		const request = { ...options, body };
		const reply = await this.contacts.importContacts(request, setType);
		return this.#dataOf(reply);
	}

	/** Creates opt-outs from a list: CSV, JSON or a workbook, at most 64 MiB. */
	async importSuppressions(
		file: FileSource,
		options: Omit<ImportSuppressionsRequest, "body"> = {},
	): Promise<Imported> {
		const [body, setType] = await openList(file);
		const request = { ...options, body };
		const reply = await this.suppressions.importSuppressions(request, setType);
		return this.#dataOf(reply);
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

	#dataOf<T>(reply: { data: T; warnings?: string[] | null }): T {
		for (const warning of reply.warnings ?? []) {
			this.#onWarning(warning);
		}
		return reply.data;
	}
}

async function throwErrors({ response }: ResponseContext): Promise<void> {
	if (!response.ok) {
		const failure = await response.json().catch(() => undefined);
		const requestId = response.headers.get("X-Request-Id") ?? undefined;
		throw new ApiError(response.status, failure, requestId);
	}
}

/** Whether Zajil is still reading an earlier upload whose connection broke. */
function isStillReading(error: unknown, fromRow: number): boolean {
	const failure = error instanceof ApiError ? error.failure : undefined;
	return (
		failure?.error_code === "row_gap" && (failure.expected_row ?? -1) >= fromRow
	);
}

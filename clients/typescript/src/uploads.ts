// Turns a path, bytes or a stream into content that can be sent more than once.

import { openAsBlob } from "node:fs";
import { access } from "node:fs/promises";
import { basename, extname } from "node:path";
import type { InitOverrideFunction } from "./generated/index.js";

/** A path, bytes or a stream. */
export type FileSource =
	| string
	| Blob
	| ArrayBuffer
	| Uint8Array
	| ReadableStream<Uint8Array>
	| AsyncIterable<Uint8Array | string>;

/** Content types of lists by file extension. */
const LIST_TYPES: Record<string, string> = {
	".csv": "text/csv",
	".json": "application/x-ndjson",
	".jsonl": "application/x-ndjson",
	".ndjson": "application/x-ndjson",
	".ods": "application/vnd.oasis.opendocument.spreadsheet",
	".xls": "application/vnd.ms-excel",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
};

/** Enough to pass the white space before the first object of a JSON list. */
const BEGINNING_BYTES = 1024;

/** Zajil takes no larger file, and an endless stream must not fill the memory. */
const MAX_STREAM_BYTES = 100 * 1024 * 1024;

/** Returns the content of a file. A stream is read to its end, because a retry needs all of it. */
export async function open(file: FileSource): Promise<Blob> {
	if (typeof file === "string") {
		await access(file); // its error contains the name of a missing file
		return openAsBlob(file);
	}
	if (file instanceof Blob) return file;
	if (Symbol.asyncIterator in file) return readAll(file);
	return new Blob([file as BlobPart]);
}

/** Returns the content of a list, and a function that sets its content type in a request. */
export async function openList(
	file: FileSource,
): Promise<[Blob, InitOverrideFunction]> {
	const body = await open(file);
	const type =
		LIST_TYPES[extname(nameOf(file) ?? "").toLowerCase()] ??
		LIST_TYPES[await guessExtension(body)];
	return [
		body,
		async ({ init }) => ({
			headers: { ...init.headers, "Content-Type": type },
		}),
	];
}

/** Returns the name of a path, a `File` or a stream that reads a file. */
export function nameOf(file: FileSource): string | undefined {
	if (typeof file === "string") return basename(file);
	const name = "name" in file ? file.name : "path" in file && file.path;
	return typeof name === "string" ? basename(name) : undefined;
}

async function guessExtension(list: Blob): Promise<string> {
	const bytes = await list.slice(0, BEGINNING_BYTES).arrayBuffer();
	const beginning = Buffer.from(bytes).toString("latin1");
	if (beginning.startsWith("PK\x03\x04")) return ".xlsx";
	if (beginning.startsWith("\xd0\xcf\x11\xe0")) return ".xls";
	// JSON may have a byte order mark, and the zeros of UTF-16.
	return /^[\xef\xbb\xbf\xfe\xff\0\s[]*[{\]]/.test(beginning)
		? ".json"
		: ".csv";
}

async function readAll(
	stream: AsyncIterable<Uint8Array | string>,
): Promise<Blob> {
	const pieces: BlobPart[] = [];
	let size = 0;
	for await (const piece of stream) {
		size += Buffer.byteLength(piece);
		if (size > MAX_STREAM_BYTES) {
			throw new RangeError(
				`The stream has more than ${MAX_STREAM_BYTES} bytes`,
			);
		}
		pieces.push(Buffer.from(piece)); // a copy, because a stream may reuse its buffer
	}
	return new Blob(pieces);
}

// Reads all pages of a list, for the generated iterators. An empty page is not the end.

/** Yields the entries of each page. Requests a page only when it is needed. */
export async function* entries<
	Page extends { next_cursor?: string | null },
	Entry,
>(
	read: (cursor: string | undefined) => Promise<{ data: Page }>,
	entriesOf: (page: Page) => Entry[],
	cursor?: string,
): AsyncGenerator<Entry, void> {
	do {
		const { data: page } = await read(cursor);
		yield* entriesOf(page);
		cursor = page.next_cursor ?? undefined;
	} while (cursor);
}

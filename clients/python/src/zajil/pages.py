"""Reads all pages of a list, for the generated iterators. An empty page is not the end."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any


def entries(read: Callable[..., Any], field: str, /, **query: Any) -> Iterator[Any]:
    """Yields the entries in `field` of each page. Requests a page only when it is needed."""
    while True:
        page = read(**query).data
        yield from getattr(page, field)
        if not page.next_cursor:
            return
        query["cursor"] = page.next_cursor


async def entries_async(
    read: Callable[..., Awaitable[Any]], field: str, /, **query: Any
) -> AsyncIterator[Any]:
    """Like `entries`, for `async for`."""
    while True:
        page = (await read(**query)).data
        for entry in getattr(page, field):
            yield entry
        if not page.next_cursor:
            return
        query["cursor"] = page.next_cursor

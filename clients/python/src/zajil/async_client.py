"""Client for asyncio. It runs a `Client` in threads, so that both behave alike."""

import asyncio
from collections.abc import AsyncIterator
from typing import Self

from zajil.client import MAX_CHANGES, Client, is_caught_up
from zajil.generated import models, resources
from zajil.threads import Threads

# Allows 640 requests a second at 50 ms each, with few enough threads for a small container.
DEFAULT_CONCURRENCY = 32


class AsyncClient:
    """Has the methods and options of `Client`, for `await` and `async for`.

    Cancelling a task does not stop a request that has begun, nor its retries.

    :param concurrency: maximum number of requests at a time; further ones wait
    """

    def __init__(
        self,
        url: str,
        api_key: str,
        *,
        retries: int = 5,
        max_wait: int = 60,
        timeout: float = 30.0,
        concurrency: int = DEFAULT_CONCURRENCY,
    ) -> None:
        client = Client(
            url, api_key, retries=retries, max_wait=max_wait, timeout=timeout
        )
        self._connections = client.rest_client.pool_manager
        self._connections.connection_pool_kw["maxsize"] = concurrency
        self._threads = threads = Threads(concurrency, thread_name_prefix="zajil")
        self.batches = resources.AsyncBatchesResource(client.batches, threads)
        self.contacts = resources.AsyncContactsResource(client.contacts, threads)
        self.general = resources.AsyncGeneralResource(client.general, threads)
        self.instances = resources.AsyncInstancesResource(client.instances, threads)
        self.media = resources.AsyncMediaResource(client.media, threads)
        self.messages = resources.AsyncMessagesResource(client.messages, threads)
        self.people = resources.AsyncPeopleResource(client.people, threads)
        self.suppressions = resources.AsyncSuppressionsResource(
            client.suppressions, threads
        )
        self.templates = resources.AsyncTemplatesResource(client.templates, threads)
        self.webhooks = resources.AsyncWebhooksResource(client.webhooks, threads)
        self.upload_media = threads.wrap(client.upload_media)
        self.upload_list = threads.wrap(client.upload_list)
        self.import_contacts = threads.wrap(client.import_contacts)
        self.import_suppressions = threads.wrap(client.import_suppressions)
        self.import_opt_outs = self.import_suppressions
        self.campaigns = self.batches
        self.numbers = self.instances
        self.opt_outs = self.suppressions

    async def follow_changes(
        self,
        after: str | None = None,
        *,
        types: str | None = None,
        interval: float = 10.0,
    ) -> AsyncIterator[models.Changes]:
        """Like `Client.follow_changes`. It holds no thread between two requests."""
        while True:
            response = await self.messages.list_changes(
                after=after, limit=MAX_CHANGES, types=types
            )
            yield response.data
            after = response.data.next_cursor or after
            if is_caught_up(response.data):
                await asyncio.sleep(interval)

    async def aclose(self) -> None:
        """Waits for the remaining requests, then releases threads and connections."""
        await asyncio.to_thread(self._threads.shutdown)
        self._connections.clear()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

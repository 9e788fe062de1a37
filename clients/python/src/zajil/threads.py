"""Runs blocking requests outside the event loop."""

import asyncio
import contextvars
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any


class Threads(ThreadPoolExecutor):
    """Threads of one client. In those of asyncio, long retries would hold up name look-ups."""

    def wrap[**Arguments, Result](
        self, function: Callable[Arguments, Result]
    ) -> Callable[Arguments, Coroutine[Any, Any, Result]]:
        """Returns `function` as a coroutine function. It sees the caller's context variables."""

        async def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
            context = contextvars.copy_context()
            future = self.submit(lambda: context.run(function, *args, **kwargs))
            return await asyncio.wrap_future(future)

        return call

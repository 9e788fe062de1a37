"""A client of Zajil's APIs that repeats its requests as docs/API.md says."""

import asyncio
import json
import secrets
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from balancer import REQUESTS, Balancer
from ledger import Recorder, Refused
from wire import Call, Json

# Seconds for which a request is repeated. The longest outage, that of all servers, is shorter.
PATIENCE = 300

# Seconds until a response. Zajil responds earlier, even without a database.
TIMEOUT = 65


class RefusedError(Exception):
    """The client has given up a request, and has recorded that in the ledger."""


class Client:
    def __init__(self, folder: Path, recorder: Recorder, balancer: Balancer) -> None:
        self.recorder, self.balancer = recorder, balancer
        self.key = {"X-API-Key": (folder / "api-key").read_text().strip()}
        self.token = {"Authorization": f"Bearer {(folder / 'operator-token').read_text()}"}
        self.open_requests = 0

    async def get(self, path: str) -> Json:
        return await self._repeat("read", Call("GET", f"/integration/v1{path}", b"", self.key))

    async def post(self, purpose: str, path: str, document: Json) -> Json:
        headers = {**self.key, "Idempotency-Key": secrets.token_hex(12)}
        body = json.dumps(document).encode()
        call = Call("POST", f"/integration/v1{path}", body, headers, TIMEOUT)
        return await self._repeat(purpose, call)

    async def control(self, path: str) -> Json:
        """Pauses or cancels a campaign. Repeating that is safe without an idempotency key."""
        call = Call("POST", f"/integration/v1{path}", b"{}", self.key)
        return await self._repeat("control", call)

    async def upload(self, path: str, rows: str) -> Json:
        headers = {**self.key, "Content-Type": "text/csv"}
        call = Call("POST", f"/integration/v1{path}", rows.encode(), headers, PATIENCE)
        return await self._repeat("campaign", call)

    async def change_contacts(self, call: Call, on_interruption: Callable[[], None]) -> None:
        """Imports or changes contacts. Repeating that is safe without an idempotency key."""
        path, headers = f"/integration/v1{call.path}", {**self.key, **call.headers}
        call = replace(call, path=path, headers=headers, timeout=TIMEOUT)
        await self._repeat("contacts", call, on_interruption)

    async def operate(self, method: str, path: str, document: Json) -> Json:
        """Calls the Dashboard API with the operator token."""
        body = json.dumps(document).encode()
        call = Call(method, f"/api/v1/dashboard{path}", body, self.token)
        return await self._repeat("operator", call)

    async def _repeat(
        self, purpose: str, call: Call, on_interruption: Callable[[], None] = lambda: None
    ) -> Json:
        """Returns the field `data` of the first successful response."""
        until = time.time() + PATIENCE
        self.open_requests += 1
        try:
            while True:
                response = await self.balancer.forward(REQUESTS, purpose, call)
                document = response.json()
                if 200 <= response.status < 300:
                    data: Json = document["data"]
                    return data
                if response.status in (0, 503):
                    on_interruption()
                is_in_flight = document.get("error_code") == "idempotency_in_flight"
                if time.time() > until or not (response.status in (0, 429, 503) or is_in_flight):
                    self.recorder.add(Refused(time.time(), call.path, response.text))
                    raise RefusedError(f"{call.path}: {response}")
                await asyncio.sleep(2)
        finally:
            self.open_requests -= 1

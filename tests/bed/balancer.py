"""A load balancer with the two pools of docs/CLUSTER.md."""

import asyncio
import itertools
import time

from ledger import Recorder, Request, Unready
from plan import NODES, address_of
from wire import Call, Response, send

# The pools, named after their health checks.
REQUESTS = "/readyz"
CALLBACKS = "/callbackz"

# A node leaves a pool after this many failed checks in a row, which are a second apart.
MAX_FAILURES = 2


class Balancer:
    def __init__(self, recorder: Recorder) -> None:
        self.recorder = recorder
        self.pools = {REQUESTS: set(NODES), CALLBACKS: set(NODES)}
        self.turns = itertools.count()

    async def forward(self, pool: str, purpose: str, call: Call) -> Response:
        """Passes a request to the next node that accepts a connection."""
        nodes = sorted(self.pools[pool] or NODES)
        first, began_at = next(self.turns) % len(nodes), time.time()
        for node in nodes[first:] + nodes[:first]:
            if response := await send(address_of(node), 8080, call):
                break
        response = response or Response(0)
        is_callback, took = pool == CALLBACKS, time.time() - began_at
        self.recorder.add(Request(began_at, purpose, is_callback, node, response.status, took))
        return response

    async def check_health(self, pool: str, node: int) -> None:
        failures = 0
        while True:
            response = await send(address_of(node), 8081, Call("GET", pool, timeout=2))
            failures = 0 if response and response.status == 200 else failures + 1
            if failures == 0:
                self.pools[pool].add(node)
            elif failures == MAX_FAILURES:
                self.pools[pool].discard(node)
                if pool == REQUESTS:
                    self.recorder.add(Unready(time.time(), node))
            await asyncio.sleep(1)

"""Records the counters of the nodes, and tells `bed` in a file whether the next fault may begin."""

import asyncio
import os
import time
from collections import Counter
from pathlib import Path

from balancer import REQUESTS
from customer import Customer
from ledger import Aside, Counted
from meta import Meta
from plan import NODES, NUMBERS, address_of
from wire import Call, send

# Seconds between two looks at the nodes.
INTERVAL = 2

# Seconds without a message after which a number or a campaign counts as silent.
MAX_SILENCE = 4

# Requests that a healthy cluster has in progress at most.
MAX_OPEN_REQUESTS = 10

SHARDS = 1024

# A node's fair share: 21 of the 64 groups.
MIN_SHARE = 336

COUNTERS = ("zajil_cql_requests_total", "zajil_lease_lost_total", "zajil_shard_takes_total")
OWNED, CUT_OFF = GAUGES = ("zajil_shards_owned", "zajil_cluster_cut_off")


class Monitor:
    def __init__(self, folder: Path, meta: Meta, customer: Customer) -> None:
        self.file, self.meta, self.customer = folder / "health", meta, customer
        self.client = customer.client
        # The metrics of each node, as it last showed them.
        self.last = {node: Counter[str]() for node in NODES}

    async def run(self) -> None:
        while True:
            pages = await asyncio.gather(*map(self._read_metrics, NODES))
            self._record_growth({node: page for node, page in zip(NODES, pages) if page})
            for node, page in zip(NODES, pages):
                if page[CUT_OFF]:
                    self.client.recorder.add(Aside(time.time(), node))
            shares = [page[OWNED] for page in pages]
            self.file.write_text(", ".join(self._problems(shares)) or "well")
            await asyncio.sleep(INTERVAL)

    async def _read_metrics(self, node: int) -> Counter[str]:
        """Returns each metric, summed over its labels."""
        call = Call("GET", "/metrics", headers=self.client.token, timeout=INTERVAL)
        response, sums = await send(address_of(node), 8081, call), Counter[str]()
        for line in response.text.splitlines() if response else []:
            if line.startswith(COUNTERS + GAUGES):
                name, _, value = line.rpartition(" ")
                sums[name.partition("{")[0]] += int(float(value))
        return sums

    def _record_growth(self, pages: dict[int, Counter[str]]) -> None:
        growth = Counter[str]()
        for node, page in pages.items():
            has_restarted = page[COUNTERS[0]] < self.last[node][COUNTERS[0]]
            growth += page if has_restarted else page - self.last[node]
            self.last[node] = page
        requests, leases, shards = (growth[name] for name in COUNTERS)
        self.client.recorder.add(Counted(time.time(), requests, leases, shards, os.getloadavg()[0]))

    def _problems(self, shares: list[int]) -> list[str]:
        targets = [campaign.tag for campaign in self.customer.targets.values()]
        recently = time.time() - MAX_SILENCE
        silent = [name for name in NUMBERS + targets if self.meta.last_sent.get(name, 0) < recently]
        ready, waiting = self.client.balancer.pools[REQUESTS], self.client.open_requests
        problems = {
            f"only the nodes {ready} are ready": len(ready) < len(NODES),
            f"the nodes own {shares} shards": sum(shares) != SHARDS or min(shares) < MIN_SHARE,
            f"{waiting} requests wait": waiting > MAX_OPEN_REQUESTS,
            "the campaigns for the next fault have not started": len(targets) < 2,
            f"{silent} send nothing": bool(silent),
        }
        return [text for text, applies in problems.items() if applies]

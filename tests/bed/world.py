"""Runs everything around the cluster, and writes what it sees to the ledger.

usage: world.py FOLDER ROWS, where ROWS is the size of the long campaign

SIGUSR2 says that a fault is in effect. SIGUSR1 ends the load, and lists all messages and contacts
in the ledger.
"""

import asyncio
import contextlib
import ctypes
import functools
import signal
import socket
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from balancer import Balancer
from client import Client, RefusedError
from contacts import Contacts
from customer import Customer
from ledger import Recorder
from meta import Meta
from monitor import Monitor
from plan import NODES, NUMBERS, WORLD
from receiver import WEBHOOK_PORT, Receiver
from wire import serve

# The port of `cloud.base_url`.
GRAPH_PORT = 9100

# The load waits while so many requests are open, so that a long outage does not use up the sockets.
MAX_OPEN_REQUESTS = 300

# Seconds until all messages are settled. One with an uncertain outcome takes two minutes.
SETTLING_LIMIT = 240

# Seconds without a post after which the webhook has got all events.
QUIET_TIME = 5

# Clients that change contacts at the same time. They share the count of the account.
CONTACT_CLIENTS = 2

Work = Callable[[], Awaitable[None]]


class World:
    def __init__(self, folder: Path, tasks: asyncio.TaskGroup) -> None:
        recorder, self.tasks = Recorder(folder), tasks
        self.balancer = Balancer(recorder)
        self.meta = Meta(recorder, self.balancer, tasks, NUMBERS)
        self.client = Client(folder, recorder, self.balancer)
        self.customer = Customer(recorder, self.client)
        self.contacts = Contacts(recorder, self.client)
        self.receiver = Receiver(recorder)
        self.monitor = Monitor(folder, self.meta, self.customer)
        self.ending = asyncio.Event()

    async def run(self, rows: int) -> None:
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGUSR1, self.ending.set)
        loop.add_signal_handler(signal.SIGUSR2, self._stop_campaigns)
        self._start_servers()
        await self.customer.set_up(rows)
        await asyncio.gather(
            self._every(1 / 3, self.customer.send_single),
            self._every(1, self.meta.write_stop),
            self._every(10, self.customer.send_short_campaign),
            *(self._change_contacts() for _ in range(CONTACT_CLIENTS)),
        )
        await self._finish()

    def _start_servers(self) -> None:
        listener = socket.create_server((WORLD, WEBHOOK_PORT))
        self.tasks.create_task(serve(listener, self.receiver.respond))
        for node in NODES:
            # A thread of its own enters the node's namespace, and ends afterwards.
            with ThreadPoolExecutor(1) as thread:
                listener = thread.submit(_listen_on_loopback_of, node).result()
            self.tasks.create_task(serve(listener, functools.partial(self.meta.respond, node)))
            for pool in self.balancer.pools:
                self.tasks.create_task(self.balancer.check_health(pool, node))
        self.tasks.create_task(self.monitor.run())

    def _stop_campaigns(self) -> None:
        for verb in list(self.customer.targets):
            self._start(functools.partial(self.customer.stop_target, verb))

    async def _every(self, seconds: float, work: Work) -> None:
        while not self.ending.is_set():
            if self.client.open_requests < MAX_OPEN_REQUESTS:
                self._start(work)
            await asyncio.sleep(seconds)

    async def _change_contacts(self) -> None:
        with contextlib.suppress(RefusedError):
            await self.contacts.change_in_rounds(self.ending)

    def _start(self, work: Work) -> None:
        async def attempt() -> None:
            # The ledger has the refusal, and the report will fail because of it.
            with contextlib.suppress(RefusedError):
                await work()

        self.tasks.create_task(attempt())

    async def _finish(self) -> None:
        while self.client.open_requests:
            await asyncio.sleep(1)
        await self.customer.cancel_all()
        until = time.time() + SETTLING_LIMIT
        while time.time() < until and not await self._is_at_rest():
            await asyncio.sleep(2)
        await self.customer.list_messages()
        await self.contacts.list_all()

    async def _is_at_rest(self) -> bool:
        is_quiet = time.time() - self.receiver.last_post_at > QUIET_TIME
        return is_quiet and not self.meta.open_callbacks and await self.customer.is_settled()


def _listen_on_loopback_of(node: int) -> socket.socket:
    with open(f"/run/netns/zb-node-{node}", "rb") as namespace:
        if ctypes.CDLL(None).setns(namespace.fileno(), 0):
            raise OSError(f"cannot enter the namespace of node {node}")
    return socket.create_server(("127.0.0.1", GRAPH_PORT))


async def main(folder: Path, rows: int) -> None:
    async with asyncio.TaskGroup() as tasks:
        await World(folder, tasks).run(rows)
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            if task:
                task.cancel()


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), int(sys.argv[2])))

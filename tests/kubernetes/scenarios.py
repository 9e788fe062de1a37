"""Scenarios with processes that start as the chart renders them. `./test kubernetes` runs them.

PROGRAM names the program, and ZAJIL_TEST_CQL a database server without a login.
"""

import atexit
import http.server
import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from chart import ROOT, Object, run, until
from pods import HTTP, Release

PROGRAM = Path(os.environ["PROGRAM"]).resolve()
SHARDS = 1024
GROUP_SHARDS = 16
NUMBERS = [f"shop-{index}" for index in range(6)]
# At their rate, the rows outlast all restarts even on a slow machine.
ROWS = [f"+96650{1_000_000 + index}" for index in range(2000)]
RATE = "4/s"


def post(url: str, body: bytes, headers: dict[str, str]) -> int:
    request = urllib.request.Request(url, body, {"content-type": "application/json"} | headers)
    try:
        with HTTP.open(request, timeout=70) as response:
            return int(response.status)
    except urllib.error.HTTPError as error:
        return error.code


class Scenarios(unittest.TestCase):
    def setUp(self) -> None:
        self.began = time.monotonic()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run(PROGRAM, "cluster", "init", "--dir", self.folder / "keys", "--shared")
        self.release = Release(self.folder, PROGRAM, {"zajil-keys": self.folder / "keys/shared"})
        # unittest does not clean up after Ctrl-C.
        atexit.register(self.release.kill_all)
        self.settings: Object = {"cloud": {"base_url": self.start_meta()}}

    def tearDown(self) -> None:
        self.release.kill_all()
        for log in sorted(self.folder.glob("zajil-*.log")):
            lines = [line for line in log.read_text().splitlines() if '"INFO"' not in line]
            print(f"--- last warnings of {log.stem}", *lines[-10:], sep="\n")

    def test_single_node_is_restored_in_maintenance(self) -> None:
        release, values = self.release, {"settings": self.settings}
        release.apply(values)
        self.create_account(NUMBERS[:1])
        self.zajil("backup /var/lib/zajil/backup")
        release.delete("zajil-1")

        release.apply(values | {"maintenance": True})
        release.exec("zajil-1", "mv", "/var/lib/zajil/data", "/var/lib/zajil/old")
        release.exec("zajil-1", "zajil", "restore", "/var/lib/zajil/backup")
        release.kill_all()
        release.apply(values)
        self.zajil("restore carry-over /var/lib/zajil/old")
        self.zajil("restore release")

        self.send(NUMBERS[0], ROWS[0])
        self.assert_sent_once(ROWS[:1])

    def test_campaign_survives_restarts_growth_and_an_empty_volume(self) -> None:
        release, values = self.release, self.cluster_values()
        release.apply(values)
        self.await_cluster("three nodes started at once, before their name existed")
        self.create_account(NUMBERS)
        batch = self.zajil(
            f"batch send - --template hello_world --rate {RATE} --no-follow"
            f" --instance {' '.join(NUMBERS)}",
            stdin="\n".join(["recipient", *ROWS]),
        )["id"]

        with ThreadPoolExecutor() as threads:
            ended = threading.Event()
            singles = threads.submit(self.send_until, ended)
            try:
                self.disturb(values)
            finally:
                ended.set()

        self.assertTrue(0 < len(set(ROWS) & set(self.sent())) < len(ROWS))
        self.zajil(f"batch set {batch} --rate none")
        self.assert_sent_once(ROWS + singles.result())
        until("all receipts are stored", 60, lambda: self.read_rows(batch) == len(ROWS))

        release.kill_all()
        shutil.rmtree(release.volume("zajil-1"))
        release.start_missing()
        self.await_cluster("all were killed, and started at once with outdated DNS")
        last = [f"+96656100000{index}" for index in range(len(NUMBERS))]
        for number, recipient in zip(NUMBERS, last):
            self.send(number, recipient)
        self.assert_sent_once(ROWS + singles.result() + last)

    def disturb(self, values: Object) -> None:
        release = self.release
        # Without a pause: some versions of Kubernetes ignore `minReadySeconds` for parallel pods.
        for name in sorted(release.pods, reverse=True):
            release.delete(name)
            if name == "zajil-2":
                shutil.rmtree(release.volume(name))
            release.start_missing()
            release.update_dns()
            self.report(f"{name} has a new address")
        release.apply(values | {"replicas": 4})
        self.await_cluster("fourth node")

    def cluster_values(self) -> Object:
        database, keyspace = os.environ["ZAJIL_TEST_CQL"], f"chart_{time.time_ns()}"
        drop = f"DROP KEYSPACE IF EXISTS {keyspace}"
        self.addCleanup(run, ROOT / "tests/cql/server", "query", "--at", database, "--text", drop)
        settings = self.settings | {"storage": {"keyspace": keyspace, "replication": 1}}
        return {
            "replicas": 3,
            "database": {"contactPoints": [database]},
            "settings": settings,
        }

    def await_cluster(self, step: str) -> None:
        """Waits until all nodes hear each other at their current addresses, and share the shards."""
        pods = self.release.pods

        def is_complete() -> bool:
            wanted = {name: pod.address for name, pod in pods.items()}
            return all(
                wanted == {f"zajil-{node['node']}": node["link"].split(":")[0] for node in view}
                for view in self.live_nodes()
            )

        def is_balanced() -> bool:
            own = [
                node["shards_owned"] for view in self.live_nodes() for node in view if node["here"]
            ]
            return sum(own) == SHARDS and max(own) - min(own) <= GROUP_SHARDS

        self.release.update_dns()
        until(f"the nodes hear each other: {step}", 20, is_complete)
        until(f"the shards are balanced: {step}", 90, is_balanced)
        self.report(step)

    def report(self, step: str) -> None:
        print(f"{time.monotonic() - self.began:.0f} s, {len(self.sent())} sent: {step}", flush=True)

    def live_nodes(self) -> list[list[Object]]:
        urls = [self.release.url(pod, "operations") for pod in self.release.pods.values()]
        views = [json.load(HTTP.open(f"{url}/cluster", timeout=10))["data"] for url in urls]
        return [[node for node in view["nodes"] if node["state"] == "live"] for view in views]

    def zajil(self, command: str, stdin: str = "") -> Any:
        output = self.release.exec("zajil-1", "zajil", *command.split(), "--json", stdin=stdin)
        return json.loads(output)

    def read_rows(self, batch: str) -> int:
        return int(self.zajil(f"batch show {batch}")["by_status"].get("read", 0))

    def create_account(self, numbers: list[str]) -> None:
        self.zajil("account create shop")
        self.key = self.zajil("key create shop --limit 1000000")["key"]
        # From outside, through the service, with the token of the secret.
        token = (self.folder / "keys/shared/operator.token").read_text()
        secrets = ("access_token", "app_secret", "verify_token")
        for index, name in enumerate(numbers):
            run(
                *(PROGRAM, "instance", "create", name, "--transport=cloud"),
                *(f"--url={self.release.service_url()}", f"--token={token}"),
                f"--option=phone_number_id={200000000000001 + index}",
                *("--option=waba_id=300000000000001", "--option=app_id=700000000000001"),
                *(f"--secret={secret}=@{self.folder / secret}" for secret in secrets),
            )

    def send(self, number: str, recipient: str) -> None:
        body = json.dumps({"instance": number, "recipient": recipient, "name": "hello_world"})
        headers = {"x-api-key": self.key, "idempotency-key": recipient}

        def is_accepted() -> bool:
            url = f"{self.release.service_url()}/integration/v1/messages/send-template"
            status = post(url, body.encode(), headers)
            self.assertIn(status, (200, 201, 202, 409, 503))
            return status < 300

        until(f"{number} accepts a message", 30, is_accepted)

    def send_until(self, ended: threading.Event) -> list[str]:
        recipients: list[str] = []
        numbers = itertools.cycle(NUMBERS)
        while not ended.wait(1):
            recipients.append(f"+96655{1_000_000 + len(recipients)}")
            self.send(next(numbers), recipients[-1])
        return recipients

    def sent(self) -> list[str]:
        lines = (self.folder / "ledger").read_text().split("\n")[:-1]
        return [line["recipient"] for line in map(json.loads, lines) if line["shown"]]

    def assert_sent_once(self, recipients: list[str]) -> None:
        until("everybody has the message", 90, lambda: set(self.sent()) >= set(recipients))
        self.assertEqual(Counter(self.sent()) - Counter(recipients), Counter())
        self.report("everybody has one message")

    def start_meta(self) -> str:
        """Starts the Graph API simulator, whose callbacks go to the service. Returns its URL."""
        release = self.release

        class Ingress(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"]))
                try:
                    status = post(release.service_url() + self.path, body, dict(self.headers))
                except OSError:
                    status = 502
                self.send_response_only(status)
                self.end_headers()

        ingress = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Ingress))
        threading.Thread(target=ingress.serve_forever, daemon=True).start()
        self.addCleanup(ingress.shutdown)
        command = (
            f"simulator --graph 127.0.0.1:0 --numbers {len(NUMBERS)} --ledger ledger"
            f" --webhook http://127.0.0.1:{ingress.server_port}"
        )
        log = self.folder / "simulator.log"
        with log.open("w") as file:
            meta = subprocess.Popen(
                [PROGRAM, *command.split()], cwd=self.folder, stdout=file, stderr=file
            )
        self.enterContext(meta)
        self.addCleanup(meta.kill)
        atexit.register(meta.kill)
        listens = re.compile(r"listens at (http://[0-9.]+:[0-9]+)\D")
        until("the simulator listens", 30, lambda: listens.search(log.read_text()))
        return str(listens.findall(log.read_text())[0])


if __name__ == "__main__":
    unittest.main()

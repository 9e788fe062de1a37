"""A disposable node with the Graph API simulator, and accounts on it, for check_openapi.py."""

import json
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

Json = dict[str, Any]

JSON = "application/json"
OPERATOR_TOKEN = "the operator of the examples of the OpenAPI documents"
# Nothing takes more than a few seconds, so only a fault reaches this limit.
TIMEOUT_SECONDS = 60
POLL_SECONDS = 0.05


class Failed(Exception):
    pass


@dataclass
class Client:
    url: str
    headers: dict[str, str]

    def call(
        self, method: str, path: str, body: Any = None, media_type: str = JSON
    ) -> Any:
        """Returns the JSON of a successful response, or `{}` if it has none."""
        url = urlsplit(self.url)
        content = body if body is None or isinstance(body, str) else json.dumps(body)
        headers = self.headers | {"Content-Type": media_type}
        connection = HTTPConnection(url.netloc, timeout=TIMEOUT_SECONDS)
        connection.request(
            method, url.path + path, content and content.encode(), headers
        )
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        if response.status >= 300:
            raise Failed(
                f"{method} {path} with {content} got {response.status}: {text}"
            )
        is_json = response.getheader("Content-Type", "").startswith(JSON)
        return json.loads(text) if is_json else {}

    def get(self, path: str) -> Any:
        return self.call("GET", path).get("data")

    def post(self, path: str, body: Any = None, media_type: str = JSON) -> Any:
        return self.call("POST", path, body, media_type).get("data")

    def with_header(self, name: str, value: str) -> Client:
        return replace(self, headers=self.headers | {name: value})


@dataclass
class Node:
    api: Client
    operations: Client
    # The control routes of the Graph API simulator, and the secrets that it expects.
    meta: Client
    secrets: dict[str, str]


@contextmanager
def running_node(program: str, folder: Path) -> Iterator[Node]:
    with ExitStack() as stack:
        api, operations, meta = (stack.enter_context(free_address()) for _ in range(3))

        def start(*arguments: str) -> None:
            log = stack.enter_context((folder / f"{arguments[0]}.log").open("w"))
            # A developer's variables must not change the settings.
            environment = {"ZAJIL__OPERATIONS__TOKEN": OPERATOR_TOKEN}
            process = subprocess.Popen(
                [program, *arguments],
                cwd=folder,
                env=environment,
                stdout=log,
                stderr=log,
            )
            stack.enter_context(process)
            stack.callback(process.kill)

        start("simulator", f"--graph={meta}", f"--webhook=http://{api}")
        start(
            "serve",
            f"--listen={api}",
            f"--operations-listen={operations}",
            f"--set=cloud.base_url=http://{meta}",
            "--set=storage.zero_fill=false",
            "--set=webhooks.allow_networks=127.0.0.0/8",
        )
        operator = {"Authorization": f"Bearer {OPERATOR_TOKEN}"}
        node = Node(
            Client(f"http://{api}", {}),
            Client(f"http://{operations}", operator),
            Client(f"http://{meta}/simulator", {}),
            {},
        )
        wait_for("the node", lambda: responds(node.operations, "/readyz"))
        wait_for("the simulator", lambda: responds(node.meta, "/script"))
        for name in "access_token", "app_secret", "verify_token":
            node.secrets[name] = (folder / name).read_text().strip()
        yield node


def wait_for(subject: str, read: Callable[[], Any]) -> Any:
    """Returns the first result of `read` that is not empty."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (result := read()):
        if time.monotonic() > deadline:
            raise Failed(f"waited {TIMEOUT_SECONDS} s for {subject}")
        time.sleep(POLL_SECONDS)
    return result


def responds(client: Client, path: str) -> bool:
    try:
        client.call("GET", path)
    except ConnectionError, Failed:
        return False
    return True


@contextmanager
def free_address() -> Iterator[str]:
    """Keeps a port away from other tests. A server with SO_REUSEADDR can still listen on it."""
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reservation.getsockname()[1]}"

"""A small HTTP client and server for asyncio, so that the bed needs no package."""

import asyncio
import json
import socket
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

# A load balancer tries the next node after this many seconds, as the supplied nginx file does.
CONNECT_TIMEOUT = 2

Json = dict[str, Any]

# Takes the target and the body of a request, and returns the body of a response with status 200.
Handler = Callable[[str, bytes], Awaitable[Json]]


@dataclass(frozen=True)
class Call:
    method: str
    path: str
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    timeout: float = 15


@dataclass(frozen=True)
class Response:
    # It is 0 if the connection broke or the time ran out.
    status: int
    text: str = ""

    def json(self) -> Json:
        document: Json = json.loads(self.text) if self.text.startswith("{") else {}
        return document


async def send(address: str, port: int, call: Call) -> Response | None:
    """Sends a request on a new connection. Returns None if there is no connection."""
    try:
        connecting = asyncio.open_connection(address, port)
        reader, writer = await asyncio.wait_for(connecting, CONNECT_TIMEOUT)
    except (OSError, asyncio.TimeoutError):
        return None
    headers = {"Host": f"{address}:{port}", "Content-Type": "application/json", **call.headers}
    writer.write(_encode(f"{call.method} {call.path} HTTP/1.1", headers, call.body))
    try:
        status, body = await asyncio.wait_for(_read(reader), call.timeout)
        return Response(int(status), body.decode())
    except (OSError, EOFError, asyncio.TimeoutError):
        return Response(0)
    finally:
        writer.close()


async def serve(listener: socket.socket, handle: Handler) -> None:
    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                body = json.dumps(await handle(*await _read(reader))).encode()
                writer.write(_encode("HTTP/1.1 200 OK", {"Content-Type": "application/json"}, body))
        except (OSError, EOFError, asyncio.CancelledError):
            pass
        finally:
            writer.close()

    server = await asyncio.start_server(respond, sock=listener)
    try:
        await asyncio.Event().wait()
    finally:
        # Unlike `serve_forever`, this does not wait until the nodes close their connections.
        server.close()


def _encode(first_line: str, headers: dict[str, str], body: bytes) -> bytes:
    lines = [first_line, *(f"{name}: {value}" for name, value in headers.items())]
    return "\r\n".join([*lines, f"Content-Length: {len(body)}", "", ""]).encode() + body


async def _read(reader: asyncio.StreamReader) -> tuple[str, bytes]:
    """Returns the target of a request or the status of a response, and the body."""
    first_line, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().split("\r\n")
    fields = (line.partition(":") for line in lines)
    headers = {name.lower(): value for name, _, value in fields}
    body = await reader.readexactly(int(headers.get("content-length", 0)))
    while "transfer-encoding" in headers:
        size = int(await reader.readuntil(b"\r\n"), 16)
        body += (await reader.readexactly(size + 2))[:size]
        if size == 0:
            break
    return first_line.split(" ")[1], body

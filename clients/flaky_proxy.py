"""HTTP proxy that makes requests to a node fail, to test the retries of clients.

The first three attempts of a request fail: with a quota error (429), with an overload (503), and
with a lost response. A GET request fails only once, with an overload.

    clients/flaky_proxy.py http://127.0.0.1:8080     prints the URL of the proxy
"""

import sys
from collections import Counter
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

NODE = urlsplit(sys.argv[1]).netloc

attempts: Counter[tuple[str, str, str | None]] = Counter()


class Proxy(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.split("?")[0]
        request = self.command, path, self.headers.get("Idempotency-Key")
        attempts[request] += 1
        failures = ["503"] if self.command == "GET" else ["429", "503", "lost"]
        failure = (failures + [""] * attempts[request])[attempts[request] - 1]
        if failure.isdigit():
            return self.answer(int(failure), {"Retry-After": "1"}, b"{}")
        node = HTTPConnection(NODE)
        node.request(self.command, self.path, body, dict(self.headers))
        response = node.getresponse()
        content = response.read()
        node.close()
        if failure == "lost":
            self.close_connection = True
            return None
        kept = ("Content-Type", "Idempotency-Replayed", "Retry-After", "X-Request-Id")
        headers = {name: response.headers[name] for name in kept}
        return self.answer(response.status, headers, content)

    def answer(self, status: int, headers: dict[str, Any], content: bytes) -> None:
        self.send_response(status)
        for name, value in headers.items():
            if value:
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_DELETE = do_GET = do_PATCH = do_POST = do_PUT = forward

    def log_message(self, *_: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()

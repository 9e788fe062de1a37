"""Fake Zajil server for tests: returns prepared responses, and records the requests."""

import json
from collections import namedtuple
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

Request = namedtuple("Request", "path headers body")

LOST = "lost"  # closes the connection without a response
CUT = "cut"  # closes the connection in the middle of the response
BROKEN_DOWNLOAD = "broken download"  # like CUT, in a response without a length

SENT = {
    "success": True,
    "data": {
        "message_id": 12345,
        "status": "pending",
        "recipient": "+966501234567",
        "message_type": "text",
        "instance": {"id": 1, "name": "my-instance"},
        "queued_at": "2026-01-15T08:00:00.000000Z",
    },
}
UPLOADED = {
    "success": True,
    "data": {
        "rows_received": 2,
        "taken": 2,
        "duplicates": 0,
        "suppressed": 0,
        "refused": 0,
        "first_refusals": [],
    },
}
CONTACT = {
    "id": 7,
    "phone_number": "+966501234567",
    "created_at": "2026-01-15T08:00:00.000000Z",
}


def contacts(ids, next_cursor=None):
    """Returns an answer with one page of contacts."""
    page = {
        "data": [{**CONTACT, "id": it} for it in ids],
        "next_cursor": next_cursor,
        "links": [],
        **dict.fromkeys(["current_page", "last_page", "per_page", "total"], 1),
        **dict.fromkeys(["first_page_url", "last_page_url", "path"], ""),
    }
    return 200, {"success": True, "data": page}


def failure(code, **fields):
    return {"success": False, "message": "No.", "error_code": code, **fields}


class FakeZajil:
    """Returns one of the `answers` to each request, in their order, and records the requests.

    An answer is `LOST`, `CUT`, `BROKEN_DOWNLOAD`, or a tuple of status, body and headers.
    """

    def __init__(self, *answers):
        self.answers = list(answers)
        self.requests = []
        fake = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def answer(self):
                length = int(self.headers.get("Content-Length", 0))
                body = self.rfile.read(length)
                fake.requests.append(Request(self.path, self.headers, body))
                answer = fake.answers.pop(0)
                if answer == BROKEN_DOWNLOAD:
                    self.send_response(200)
                    self.send_header("Transfer-Encoding", "chunked")
                    self.end_headers()
                if answer in (LOST, BROKEN_DOWNLOAD):
                    self.close_connection = True
                    return
                status, body, *headers = (201, SENT) if answer == CUT else answer
                content = json.dumps(body).encode()
                self.send_response(status)
                for name, value in dict(*headers).items():
                    self.send_header(name, value)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                if answer == CUT:
                    content = content[:10]
                    self.close_connection = True
                self.wfile.write(content)

            do_GET = do_POST = do_PATCH = do_DELETE = answer

            def log_message(self, *_):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        Thread(target=self.server.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def headers(self, name):
        """Returns the values of a header in all requests."""
        return [request.headers[name] for request in self.requests]

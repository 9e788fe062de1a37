"""Runs the code examples in the READMEs of the clients against a node. clients/check calls it.

    check_readmes.py LANGUAGE URL FOLDER

The examples of one README are joined into one program, which is written to FOLDER, type-checked and
run there. The package `zajil` must be installed: for Python in this interpreter, and for TypeScript
in FOLDER. The variable ZAJIL_API_KEY must contain an API key of the node.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

CLIENTS = Path(__file__).resolve().parent
GUIDE = CLIENTS.parent / "docs/how-to/part-of-your-customers.md"

# The examples print these lines only if their loops, error handlers and callbacks have run.
SENT_LINES = [r"\d+$", "The template is pending"]
PACKAGE_LINES = [
    *SENT_LINES,
    "422 validation",
    r"\d+ to \+966501234567",
    "2 messages, 0 rows refused",
    r"\d contacts added",
    r"\d+ is now \w+",
    "whsec_",
    r"Failed: \d+",
    "Responses: 204 401",
]

# The READMEs leave it to the reader to store the cursor, and to call `receive` from a web server.
PYTHON_PROGRAM = """
import json
from pathlib import Path

def load_cursor() -> str | None:
    return None

def save_cursor(cursor: str | None) -> None:
    pass

EXAMPLES

client.webhooks.test_webhook(webhook.data.id, event="message.failed")
client.webhooks.delete_webhook(webhook.data.id)
body, headers = Path("body").read_bytes(), json.loads(Path("headers").read_text())
secret = webhook.data.secret or ""
print("Responses:", receive(body, headers, secret), receive(b"{}", headers, secret))
"""
TYPESCRIPT_PROGRAM = """
import { readFileSync } from "node:fs";

const loadCursor = async (): Promise<string | undefined> => undefined;
const saveCursor = async (_cursor?: string | null) => {};

EXAMPLES

await client.webhooks.testWebhook({ id: webhook.id, body: { event: "message.failed" } });
await client.webhooks.deleteWebhook({ id: webhook.id });
const [body, headers] = [readFileSync("body"), JSON.parse(readFileSync("headers", "utf8"))];
const secret = webhook.secret ?? "";
console.log("Responses:", receive(body, headers, secret), receive(Buffer.from("{}"), headers, secret));
"""
# Provides as much of Laravel as the examples need.
PHP_PROGRAM = r"""<?php
use Illuminate\Support\Facades\Http;

require 'Illuminate/Http/autoload.php';
require 'GuzzleHttp/autoload.php';
Http::swap(new Illuminate\Http\Client\Factory());

function env(string $name, ?string $default = null): ?string
{
    return getenv($name) ?: $default;
}

function config(string $name): string
{
    return Illuminate\Support\Arr::get(['services' => [SETTINGS]], $name);
}

require $argv[1];

EXAMPLES
"""


def main() -> None:
    language, url, folder = sys.argv[1:]
    os.chdir(folder)
    os.environ["ZAJIL_URL"] = url
    Path("menu.pdf").write_bytes(b"%PDF-1.4\n")
    Path("guests.csv").write_text("Mobile,name\n+966504440001,Sara\n+966504440002,Omar")
    Path("customers.csv").write_text("Mobile,name\n0504440003,Layla")
    {"python": check_python, "typescript": check_typescript, "php": check_php}[
        language
    ]()
    print(f"The examples of the README for {language} passed")


def check_python() -> None:
    Path("overview.py").write_text(for_node(joined("README.md", "python")))
    with receiver() as hook:
        code = for_package(joined("python/README.md", "python"), "python", hook)
        code = replace(code, "(page.next_cursor)\n", "(page.next_cursor)\n    break\n")
        Path("readme.py").write_text(PYTHON_PROGRAM.replace("EXAMPLES", code))
        run(sys.executable, "-m", "mypy", "--strict", "overview.py", "readme.py")
        run(sys.executable, "overview.py")
        expect(run(sys.executable, "readme.py"), [*PACKAGE_LINES, "Contact: Layla"])
    check_guide()


def check_guide() -> None:
    """Runs the Python program of the how-to guide, whose last block is the expected output."""
    last = dict(code_blocks(GUIDE))
    code = replace(last["python"], "http://127.0.0.1:8080", os.environ["ZAJIL_URL"])
    Path("guide.py").write_text(replace(code, '"shop"', '"my-instance"'))
    Path("customers.csv").write_text(last["csv"])
    run(sys.executable, "-m", "mypy", "--strict", "guide.py")
    if (printed := run(sys.executable, "guide.py")) != last["text"]:
        sys.exit(f"{printed}\nThis is not the output that {GUIDE.name} shows")


def check_typescript() -> None:
    modules = CLIENTS / "typescript/node_modules"
    with receiver() as hook:
        code = for_package(joined("typescript/README.md", "ts"), "typescript", hook)
        code = replace(code, "(page.next_cursor);", "(page.next_cursor); break;")
        Path("readme.mts").write_text(TYPESCRIPT_PROGRAM.replace("EXAMPLES", code))
        options = ["--strict", "--target", "ES2022", "--module", "NodeNext"]
        types = ["--types", "node", "--typeRoots", str(modules / "@types")]
        run(str(modules / ".bin/tsc"), *options, *types, "readme.mts")
        expect(run("node", "readme.mjs"), PACKAGE_LINES)


def check_php() -> None:
    settings, *requests = examples("php/README.md", "php")
    program = PHP_PROGRAM.replace("SETTINGS", settings)
    Path("readme.php").write_text(program.replace("EXAMPLES", "\n".join(requests)))
    expect(run("php", "readme.php", str(CLIENTS / "php/zajil.php")), SENT_LINES)


def examples(readme: str, language: str) -> list[str]:
    """Returns the code blocks of a README, except for the shell commands that install a client."""
    blocks = code_blocks(CLIENTS / readme)
    if untested := {kind for kind, _ in blocks} - {language, "sh"}:
        sys.exit(f"{readme} has code blocks that nothing runs: {untested}")
    return [code for kind, code in blocks if kind == language]


def code_blocks(page: Path) -> list[tuple[str, str]]:
    """Returns the language and the code of each block."""
    text = page.read_text()
    return re.findall(r"^```(\w*)\n(.*?)^```$", text, re.DOTALL | re.MULTILINE)


def joined(readme: str, language: str) -> str:
    return "\n".join(examples(readme, language))


def for_node(code: str) -> str:
    code = replace(code, "http://127.0.0.1:8080", os.environ["ZAJIL_URL"])
    return replace(code, "sk_live_your_api_key_here", os.environ["ZAJIL_API_KEY"])


def for_package(code: str, language: str, hook: str) -> str:
    # The languages write different bytes for one request, so they cannot share an idempotency key.
    code = replace(for_node(code), "order-4711", f"order-4711-{language}")
    return replace(code, "https://example.com/hook", hook)


def replace(code: str, old: str, new: str) -> str:
    """Fails if `old` is missing, so that a changed example cannot reach a server of somebody else."""
    if old not in code:
        sys.exit(f"The examples no longer contain {old!r}")
    return code.replace(old, new)


def run(*command: str) -> str:
    result = subprocess.run(
        command, stdout=subprocess.PIPE, text=True, timeout=300, check=False
    )
    if result.returncode != 0:
        sys.exit(f"{result.stdout}\n{' '.join(command)} failed")
    return result.stdout


def expect(printed: str, lines: list[str]) -> None:
    for line in lines:
        if not re.search(f"^{line}", printed, re.MULTILINE):
            sys.exit(f"{printed}\nThe examples printed no line that matches {line!r}")


@contextmanager
def receiver() -> Iterator[str]:
    """Yields the URL of a webhook receiver, which saves a test event as `body` and `headers`."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if self.headers["webhook-id"].startswith("test-"):
                Path("body").write_bytes(body)
                Path("headers").write_text(json.dumps(dict(self.headers)))
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/hook"
        finally:
            server.shutdown()


if __name__ == "__main__":
    main()

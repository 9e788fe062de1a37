"""Runs the shell examples of the README, the tutorial and the how-to guides.

Usage: run_examples.py [--update] PROGRAM [PAGE ...]

Each page gets a temporary folder, free ports and one shell, which runs the `sh` blocks of the page
in their order. Every command must succeed. A `text` block directly below an `sh` block is the
expected output. Ids, times and secrets may differ, and a line `…` stands for any number of lines.
`--update` writes the actual outputs into the pages that differ. Read the changes before you commit.

An HTML comment directly above a block changes how the block is run:

    <!-- not run: REASON -->   The block cannot run in a test.
    <!-- repeat -->            The block is repeated until it prints the expected output. Use this
                               for results that arrive later. Repeating must be harmless.
    <!-- fails -->             A command of the block must fail.
    <!-- starts a node -->     The block does not end. The page continues when the node is ready.
    <!-- save as: FILE -->     The block is a file, in any language, that the reader has to save.

`<!-- setup: PAGE#SECTION -->` may stand anywhere, and runs the blocks of that section first.
"""

import argparse
import difflib
import os
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", ROOT / "docs/TUTORIAL.md", *sorted(ROOT.glob("docs/how-to/*.md"))]

# The ports in the manual: the API, operations, a webhook receiver and the Graph API simulator.
API_PORT, OPERATIONS_PORT = "8080", "8081"
DOCUMENTED_PORTS = [API_PORT, OPERATIONS_PORT, "9000", "9091"]

# No block needs more than a few seconds, so only a broken example reaches this limit.
TIMEOUT_SECONDS = 120
# An update cannot know which output to wait for. Simulated receipts arrive within two seconds.
UPDATE_TIMEOUT_SECONDS = 8
POLL_SECONDS = 0.2
# A page spends most of its time waiting for simulated receipts.
PARALLEL_PAGES = 2

ELLIPSIS = "…"
SETUP = re.compile(r"^<!-- setup: (.+)#(.+) -->$", re.MULTILINE)
BLOCK = re.compile(
    r"(?:^<!-- (?!setup:)(?P<comment>[^\n]*) -->\n+)?"
    r"^(?P<indent> *)```(?P<language>\w*)\n(?P<code>.*?)^ *```\n"
    r"(?:\n```text\n(?P<output>.*?)^```\n)?",
    re.MULTILINE | re.DOTALL,
)
DIRECTIVE = re.compile(r"|repeat|fails|starts a node|(not run|save as): .+")
END_OF_BLOCK = re.compile(rb"END_OF_BLOCK ([01])\r\n")
# Colours, movements of the cursor, and the carriage returns before a line feed.
TERMINAL_CODES = re.compile(r"\x1b\[[\d;?]*[A-Za-z]|\r+(?=\n)")

# The parts of an output that differ between runs.
VARIABLE_PARTS = [
    (re.compile(pattern), placeholder)
    for pattern, placeholder in [
        (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z| UTC)?", "TIME"),
        (r"TIME \((now|in [^)]+|[^)]+ ago)\)", "TIME"),
        (r"(?<=milliseconds) +\d+", " DURATION"),
        (r"wamid\.(?!zajil\.)[\w=+/]+|\b3EB0[0-9A-F]+", "WHATSAPP_ID"),
        # Phone numbers must match. Those of the manual have at most 12 digits.
        (r"\d{13,}", "ID"),
        (r"[\d.]+ a second", "RATE"),
        # From 13 April 2027, Zajil sends marketing by the route that Meta bills under this name.
        (r"marketing_lite", "marketing"),
        # The width of a column depends on the times in it.
        (r" +", " "),
    ]
]


class ExampleFailed(Exception):
    pass


@dataclass
class Block:
    page: Path
    line: int
    directive: str
    code: str
    # The output that the page shows, and its position in the text of the page.
    expected: str | None
    expected_span: tuple[int, int]

    def failure(self, reason: str) -> ExampleFailed:
        return ExampleFailed(f"{os.path.relpath(self.page)}:{self.line}: {reason}\n{self.code}")


@dataclass
class Result:
    succeeded: bool
    output: str


@dataclass
class Shell:
    """One bash process, which keeps variables and background jobs from one block to the next.

    The shell prints to a pseudo-terminal, because the manual shows what a reader sees, such as
    the secrets of a first start.
    """

    commands: IO[str]
    terminal: int
    folder: Path
    ports: dict[str, str]

    def __post_init__(self) -> None:
        # The second trap ends the background jobs even if this script is killed.
        self.commands.write("set -o pipefail; trap 'has_failed=1' ERR; trap 'kill -KILL 0' EXIT\n")
        # A page without blocks would write this line only after the shell has been killed.
        self.commands.flush()

    def run(self, code: str) -> Result:
        script = self.folder / "block.sh"
        script.write_text(self.adapt(code))
        source = f". {shlex.quote(str(script))} </dev/null"
        self.commands.write(f"has_failed=0; {source}; echo END_OF_BLOCK $has_failed\n")
        self.commands.flush()
        printed = b""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not (end := END_OF_BLOCK.search(printed)):
            if not select.select([self.terminal], [], [], max(0, deadline - time.monotonic()))[0]:
                raise TimeoutError(printed.decode(errors="replace"))
            printed += os.read(self.terminal, 65536)
        return Result(end[1] == b"0", self.as_in_manual(printed[: end.start()].decode()))

    def as_in_manual(self, printed: str) -> str:
        text = TERMINAL_CODES.sub("", printed)
        text = replace_ports(text, {new: old for old, new in self.ports.items()})
        text = re.sub(rf"{re.escape(str(self.folder))}/tmp\.\w+", "/tmp/practice", text)
        # A whole key in the manual would alarm the scanners that look for leaked secrets.
        text = re.sub(r"(sk_live_|whsec_)[\w=+/]+", rf"\1{ELLIPSIS}", text)
        return "".join(f"{line.rstrip()}\n" for line in text.splitlines())

    def adapt(self, code: str) -> str:
        """Fills in the API key, as a reader does, and uses the built program and free ports."""
        first_run = self.folder / "zajil-data/first-run.txt"
        if first_run.exists() and (key := re.search(r"sk_live_\w+", first_run.read_text())):
            code = code.replace(f"sk_live_{ELLIPSIS}", key[0])
        return replace_ports(code.replace("cargo zajil", "zajil"), self.ports)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--update", action="store_true")
    parser.add_argument("program", type=Path)
    parser.add_argument("pages", type=Path, nargs="*", default=PAGES)
    options = parser.parse_args()
    program = options.program.resolve(strict=True)

    failures = 0
    with ThreadPoolExecutor(PARALLEL_PAGES) as pool:
        reports = pool.map(lambda page: check_page(page, program, options.update), options.pages)
        for report in reports:
            print(report.output, flush=True)
            failures += not report.succeeded
    # `./test` reads the totals from a line in the format of Rust's tests.
    verdict, passed = "FAILED" if failures else "ok", len(options.pages) - failures
    print(f"test result: {verdict}. {passed} passed; {failures} failed; 0 ignored")
    sys.exit(1 if failures else 0)


def check_page(page: Path, program: Path, update: bool) -> Result:
    started = time.monotonic()
    text = page.read_text()
    try:
        blocks = read_blocks(page, text)
        runnable = [block for block in blocks if not block.directive.startswith("not run")]
        with open_shell(program) as shell:
            for block in setup_blocks(page, text):
                # The page of the setup checks these outputs.
                run_block(shell, block, update)
            outputs = [(block, check_block(shell, block, update)) for block in runnable]
    except ExampleFailed as failure:
        return Result(False, f"FAILED {failure}")

    is_outdated = not all(matches(block.expected, output) for block, output in outputs)
    if is_outdated:
        page.write_text(with_outputs(text, outputs))
    return Result(
        True,
        f"{'updated' if is_outdated else 'ok'} {os.path.relpath(page)}: {len(runnable)} of "
        f"{len(blocks)} blocks run in {time.monotonic() - started:.0f} s",
    )


def read_blocks(page: Path, text: str) -> list[Block]:
    blocks = []
    for found in BLOCK.finditer(text):
        line = text.count("\n", 0, found.start("code"))
        directive = found["comment"] or ""
        block = Block(page, line, directive, found["code"], found["output"], found.span("output"))
        if found["language"] in ("bash", "shell", "console"):
            raise block.failure("write shell examples as `sh` blocks, so that they are tested")
        if found["language"] != "sh" and not directive.startswith("save as"):
            continue
        if not DIRECTIVE.fullmatch(directive):
            raise block.failure(f"unknown comment `{directive}`")
        if found["indent"]:
            raise block.failure("move this block out of its list, and remove the indentation")
        blocks.append(block)
    return blocks


def setup_blocks(page: Path, text: str) -> Iterator[Block]:
    for name, anchor in SETUP.findall(text):
        source = page.parent / name
        source_text = source.read_text()
        heading = re.escape(anchor).replace(r"\-", "[ -]")
        section = re.search(rf"(?ims)^## {heading}\n.*?(?=^## |\Z)", source_text)
        if not section:
            raise ExampleFailed(f"{os.path.relpath(page)}: {name} has no section {anchor}")
        first, last = (source_text.count("\n", 0, offset) for offset in section.span())
        blocks = read_blocks(source, source_text)
        yield from (block for block in blocks if first < block.line < last)


@contextmanager
def open_shell(program: Path) -> Iterator[Shell]:
    with ExitStack() as stack:
        temporary = tempfile.TemporaryDirectory(prefix="zajil-manual-", ignore_cleanup_errors=True)
        folder = Path(stack.enter_context(temporary))
        (folder / "bin").mkdir()
        (folder / "bin/zajil").symlink_to(program)
        ports = {port: stack.enter_context(reserve_port()) for port in DOCUMENTED_PORTS}
        # Nothing else is inherited: a developer's ZAJIL_URL or proxy must not redirect an example.
        environment = {
            "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
            "HOME": str(folder),
            "TMPDIR": str(folder),
            # A dumb terminal gets no progress bars.
            "TERM": "dumb",
            "LC_ALL": "C.UTF-8",
            "ZAJIL__API__LISTEN": f"127.0.0.1:{ports[API_PORT]}",
            "ZAJIL__OPERATIONS__LISTEN": f"127.0.0.1:{ports[OPERATIONS_PORT]}",
            "ZAJIL__STORAGE__ZERO_FILL": "false",
            # With a real version, the check of a number would fail from three months before its end.
            "ZAJIL__CLOUD__API_VERSION": "v99.0",
        }
        terminal, shell_side = os.openpty()
        stack.callback(os.close, terminal)
        stack.callback(os.close, shell_side)
        process = subprocess.Popen(
            ["bash"],
            cwd=folder,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=shell_side,
            stderr=shell_side,
            text=True,
            start_new_session=True,
        )
        stack.enter_context(process)
        assert process.stdin
        try:
            yield Shell(process.stdin, terminal, folder, ports)
        finally:
            # The group contains the shell and every process that the page has started.
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@contextmanager
def reserve_port() -> Iterator[str]:
    """Keeps a free port away from other tests, also while an example restarts its node.

    Linux does not hand out a bound port as a free one. A server that asks for exactly this port can
    still listen on it, because both sockets set SO_REUSEADDR and this one never listens.
    """
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        yield str(reservation.getsockname()[1])


def replace_ports(text: str, ports: dict[str, str]) -> str:
    # The second form of an address is that of Python: ("127.0.0.1", 9000).
    address = r'(127\.0\.0\.1(?::|", ))(\d+)'
    return re.sub(address, lambda found: found[1] + ports.get(found[2], found[2]), text)


def check_block(shell: Shell, block: Block, update: bool) -> str:
    output = run_block(shell, block, update)
    if block.expected is None or update or matches(block.expected, output):
        return output
    difference = difflib.unified_diff(
        comparable_lines(block.expected), comparable_lines(output), "shown", "actual", lineterm=""
    )
    raise block.failure("the output differs\n" + "\n".join(difference))


def run_block(shell: Shell, block: Block, update: bool) -> str:
    code = block.code
    if block.directive == "starts a node":
        code = f"{{\n{code}}} >node.log 2>&1 &\nzajil ready --wait 100s\n"
    elif block.directive.startswith("save as"):
        code = f"cat >{block.directive.partition(': ')[2]} <<'END_OF_FILE'\n{code}END_OF_FILE\n"

    deadline = time.monotonic() + (UPDATE_TIMEOUT_SECONDS if update else TIMEOUT_SECONDS)
    try:
        result = shell.run(code)
        while block.directive == "repeat" and time.monotonic() < deadline:
            if result.succeeded and result.output and matches(block.expected, result.output):
                break
            time.sleep(POLL_SECONDS)
            result = shell.run(code)
    except TimeoutError as timeout:
        raise block.failure(f"still running after {TIMEOUT_SECONDS} s\n{timeout}") from None

    if result.succeeded == (block.directive == "fails"):
        reason = "no command failed" if result.succeeded else "a command failed"
        raise block.failure(f"{reason}\n{result.output}")
    return result.output


def comparable_lines(output: str) -> list[str]:
    for pattern, placeholder in VARIABLE_PARTS:
        output = pattern.sub(placeholder, output)
    return output.splitlines()


def matches(expected: str | None, output: str) -> bool:
    if expected is None:
        return True
    pattern = "".join(
        r"(?:.*\n)*" if line == ELLIPSIS else re.escape(line) + r"\n"
        for line in comparable_lines(expected)
    )
    actual = "".join(f"{line}\n" for line in comparable_lines(output))
    return re.fullmatch(pattern, actual) is not None


def with_outputs(text: str, outputs: list[tuple[Block, str]]) -> str:
    """Replaces all outputs of a page, so that an id is the same throughout the page."""
    for block, output in reversed(outputs):
        if block.expected is not None:
            start, end = block.expected_span
            is_excerpt = ELLIPSIS in block.expected.splitlines()
            shown = renew_excerpt(block.expected, output) if is_excerpt else output
            text = text[:start] + shown + text[end:]
    return text


def renew_excerpt(excerpt: str, output: str) -> str:
    """Replaces each line of an excerpt by the most similar line of the output."""
    originals = dict(zip(comparable_lines(output), output.splitlines()))
    renewed = ""
    for line in comparable_lines(excerpt):
        if line == ELLIPSIS:
            renewed += f"{ELLIPSIS}\n"
        elif not line:
            renewed += "\n"
        elif closest := difflib.get_close_matches(line, originals, n=1, cutoff=0.6):
            renewed += f"{originals[closest[0]]}\n"
    # After a large change, the page shows the whole output, and its author shortens it again.
    return renewed if matches(renewed, output) else output


if __name__ == "__main__":
    main()

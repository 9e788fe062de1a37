"""Finds declarations in the Rust sources by their names, so that their files can move.

A *place* says where to search. It is a top-level folder, such as `actors`. If a name occurs there
more than once, add folders or files that the path must contain, in their order: `actors/media`
covers `actors/records/src/media.rs` and all files in a folder `media`, and
`model/batch.rs` covers only files with that name. Tests are never searched.
"""

import ast
import operator
import re
from collections.abc import Callable
from functools import cache
from pathlib import Path

from . import ROOT, Mismatch

SKIPPED = {"tests", "tests.rs", "target", "node_modules"}

# A string literal. `text` returns its value.
STRING = r'"(?:[^"\\]|\\.)*"'

OPERATORS: dict[type[ast.operator], Callable[[int, int], int]] = {
    ast.Add: operator.add,
    ast.Mult: operator.mul,
    ast.LShift: operator.lshift,
}
DURATIONS = {"from_secs": 1, "from_mins": 60, "from_hours": 3_600}


@cache
def source(file: Path) -> str:
    """Returns the code of a file, without its comments and tests."""
    code = file.read_text(encoding="utf-8").split("#[cfg(test)]\nmod tests {")[0]
    return re.sub(r"^ *//.*\n", "", code, flags=re.MULTILINE)


@cache
def files(place: str) -> list[Path]:
    folder, *names = place.split("/")

    def is_covered(file: Path) -> bool:
        parts = file.relative_to(ROOT / folder).parts
        rest = iter([*parts, file.stem])
        return SKIPPED.isdisjoint(parts) and all(name in rest for name in names)

    return sorted(filter(is_covered, (ROOT / folder).rglob("*.rs")))


def find_all(place: str, pattern: str) -> list[tuple[Path, str]]:
    """Returns the group of each match of a pattern, with its file."""
    return [
        (file, found)
        for file in files(place)
        for found in re.findall(pattern, source(file), re.DOTALL)
    ]


def find_once(place: str, pattern: str, subject: str) -> tuple[Path, str]:
    found = find_all(place, pattern)
    if not found:
        raise Mismatch(f"{subject} is not in {place}")
    if len(found) > 1:
        names = ", ".join(str(file.relative_to(ROOT)) for file, _ in found)
        raise Mismatch(f"choose a narrower place than {place}, because {subject} is in {names}")
    return found[0]


def text(literal: str) -> str:
    return re.sub(r"\\\n\s*|\\(.)", r"\1", literal[1:-1])


def constant(place: str, name: str) -> int:
    """Returns the value of a constant, with a `Duration` in seconds.

    For a value without a name, `name` is the code around it, with `…` in place of the value.
    """
    if "…" in name:
        before, after = (r"\s*".join(map(re.escape, part.split())) for part in name.split("…"))
        pattern = rf"{before}([^,;]+){after}"
    else:
        pattern = rf"const {name}: \w+ =([^;]+);"
    return compute(*find_once(place, pattern, f"`{name}`"))


def compute(file: Path, code: str) -> int:
    """Returns the value of an expression, which may use the constants of its file."""
    code = re.sub(r"Duration::| as \w+", "", code).strip()
    try:
        return evaluate(file, ast.parse(code, mode="eval").body)
    except SyntaxError:
        raise Mismatch(f"cannot compute `{code}` in {file.relative_to(ROOT)}") from None


def evaluate(file: Path, node: ast.expr) -> int:
    match node:
        case ast.Constant(value=int(number) | float(number)) if number == int(number):
            return int(number)
        case ast.Name(id=name):
            return constant(str(file.relative_to(ROOT)), name)
        case ast.BinOp(left=left, op=sign, right=right) if type(sign) in OPERATORS:
            return OPERATORS[type(sign)](evaluate(file, left), evaluate(file, right))
        case ast.Call(func=ast.Name(id=function), args=[amount]) if function in DURATIONS:
            return DURATIONS[function] * evaluate(file, amount)
    raise Mismatch(f"cannot compute `{ast.unparse(node)}` in {file.relative_to(ROOT)}")

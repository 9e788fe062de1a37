"""Generates the reference pages of the manual from the code. Usage: reference.py [--check]

Each file docs/tools/reference/NAME.toml has the prose of the page docs/reference/NAME.md. The Rust
sources supply the facts: the values of enums, HTTP statuses, the catalogue of problems and the
values of limits. If an enum has a value that the prose does not explain, or the prose explains a
value that no longer exists, the script fails. With --check, the script changes no file, and fails
if a page is outdated. It needs no build and no running node.

A TOML file is a list of `[[section]]`. Each section has Markdown in `text`, and may have one table
with the headings in `columns`:

    enum, file, meanings   one row for each value of a Rust enum. A meaning is a cell, or a list of
                           cells. `http_status = true` adds the HTTP status of an error code
    catalogue              one row for each code in this file of the catalogue of problems
    limits                 rows of [sentence, file, constant, unit, page], or [topic]
"""

import ast
import json
import operator
import re
import sys
import tomllib
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PROSE = ROOT / "docs/tools/reference"
PAGES = ROOT / "docs/reference"
CATALOGUE = ROOT / "model/src/problem/catalogue"
CONSOLE_WORDS = "console/texts/words.json"
COMMAND = "python3 docs/tools/reference.py"

# Tables of the catalogue whose sentences have no code of their own.
WITHOUT_CODE = {"other", "frames"}

OPERATORS: dict[type[ast.operator], Callable[[int, int], int]] = {
    ast.Add: operator.add,
    ast.Mult: operator.mul,
    ast.LShift: operator.lshift,
}
DURATIONS = {"from_secs": 1, "from_mins": 60, "from_hours": 3_600}

# For each kind of value, its units with their size, from the largest to the smallest.
SCALES = {
    "size": [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("bytes", 1)],
    "time": [("days", 86_400), ("hours", 3_600), ("minutes", 60), ("seconds", 1)],
}

Section = dict[str, Any]
Row = list[str]


class Mismatch(Exception):
    """The prose and the code do not fit together."""


@cache
def source(file: str) -> str:
    """Returns a file of the repository, without the comments and the tests of a Rust file."""
    if not (ROOT / file).is_file():
        raise Mismatch(f"{file} does not exist")
    code = (ROOT / file).read_text(encoding="utf-8").split("#[cfg(test)]\nmod tests {")[0]
    return re.sub(r"^ *//.*\n", "", code, flags=re.MULTILINE)


def find_once(file: str, pattern: str, subject: str) -> str:
    found: list[str] = re.findall(pattern, source(file), re.DOTALL)
    if len(found) != 1:
        raise Mismatch(f"{file} has {subject} {len(found)} times instead of once")
    return found[0]


def enum_values(file: str, name: str) -> dict[str, str]:
    """Returns the cases of a `listed_enum!` or of `words!`, each with its value in the API."""
    body = find_once(file, rf"\n +(?:pub enum )?{name} \{{(.*?)\}}", f"the enum {name}")
    return dict(re.findall(r'(\w+)(?: = \d+)? =>? "([^"]+)"', body))


def http_statuses(file: str) -> dict[str, str]:
    """Returns the HTTP status for each case of `ErrorCode`."""
    body = find_once(file, r"fn http_status\(.*?\{(.*?)\n    \}", "the function http_status")
    arms = re.findall(r"(.*?)=> (\d+),", body, re.DOTALL)
    return {case: status for cases, status in arms for case in re.findall(r"Self::(\w+)", cases)}


def enum_rows(section: Section) -> Iterator[Row]:
    file, name, meanings = section["file"], section["enum"], section["meanings"]
    cases = {value: case for case, value in enum_values(file, name).items()}
    if missing := cases.keys() - meanings.keys():
        raise Mismatch(f"explain these values of {name}: {', '.join(sorted(missing))}")
    if removed := meanings.keys() - cases.keys():
        raise Mismatch(f"{name} does not have these values: {', '.join(sorted(removed))}")
    for value, meaning in meanings.items():
        status = [http_statuses(file)[cases[value]]] if section.get("http_status") else []
        yield [f"`{value}`", *status, *([meaning] if isinstance(meaning, str) else meaning)]


def value_names(entry: dict[str, Any]) -> set[str]:
    """Returns the parameters of all sentences of a code, such as `max` for `"too_long(max)"`."""
    names: set[str] = set()
    for key, value in entry.items():
        if isinstance(value, dict):
            names |= value_names(value)
        else:
            names |= set(re.findall(r"\w+", key.partition("(")[2]))
    return names


def sentence_as_markdown(sentence: str) -> str:
    """Formats the values of a sentence as code, and undoes the doubling of literal braces."""

    def replace(match: re.Match[str]) -> str:
        return f"`{match[0]}`" if match[1] else match[0][0]

    return re.sub(r"\{\{|\}\}|\{(\w+)\}", replace, sentence).replace("<", "&lt;")


def catalogue_rows(section: Section) -> Iterator[Row]:
    file = CATALOGUE / f"{section['catalogue']}.toml"
    states = json.loads(source(CONSOLE_WORDS))["cause"]
    for code, entry in sorted(tomllib.loads(file.read_text(encoding="utf-8")).items()):
        if code not in WITHOUT_CODE:
            sentence = entry["en"] if "en" in entry else states[code]["en"] + "."
            values = ", ".join(f"`{name}`" for name in sorted(value_names(entry)))
            yield [f"`{code}`", values, sentence_as_markdown(sentence)]


def constant(file: str, name: str) -> int:
    """Returns the value of a Rust constant, with a `Duration` in seconds.

    For a value without a name, `name` is the code around it, with `…` in place of the value.
    """
    if "…" in name:
        before, after = (r"\s*".join(map(re.escape, part.split())) for part in name.split("…"))
        pattern = rf"{before}([^,;]+){after}"
    else:
        pattern = rf"const {name}: \w+ =([^;]+);"
    code = re.sub(r"Duration::| as \w+", "", find_once(file, pattern, f"`{name}`")).strip()
    try:
        return evaluate(file, ast.parse(code, mode="eval").body)
    except SyntaxError:
        raise Mismatch(f"cannot compute `{code}` in {file}") from None


def evaluate(file: str, node: ast.expr) -> int:
    match node:
        case ast.Constant(value=int(number) | float(number)) if number == int(number):
            return int(number)
        case ast.Name(id=name):
            return constant(file, name)
        case ast.BinOp(left=left, op=sign, right=right) if type(sign) in OPERATORS:
            return OPERATORS[type(sign)](evaluate(file, left), evaluate(file, right))
        case ast.Call(func=ast.Name(id=function), args=[amount]) if function in DURATIONS:
            return DURATIONS[function] * evaluate(file, amount)
    raise Mismatch(f"cannot compute `{ast.unparse(node)}` in {file}")


def with_unit(value: int, unit: str) -> str:
    """Formats a value. The units `size` and `time` choose the largest unit that divides it."""
    if unit == "time" and value == 86_400:
        return "24 hours"
    if unit in SCALES:
        unit, size = next(scale for scale in SCALES[unit] if value % scale[1] == 0)
        value //= size
    return f"{value:,} {unit.removesuffix('s') if value == 1 else unit}".strip()


def limit_rows(section: Section) -> Iterator[Row]:
    for row in section["limits"]:
        if len(row) == 1:
            yield [f"**{row[0]}**", "", ""]
        else:
            sentence, file, name, unit, page = row
            link = f"[{section['pages'][page]}](../{page}.md)"
            yield [sentence, with_unit(constant(file, name), unit), link]


TABLES = {"enum": enum_rows, "catalogue": catalogue_rows, "limits": limit_rows}


def table(columns: Row, rows: Iterator[Row]) -> str:
    def line(cells: Row) -> str:
        if len(cells) != len(columns):
            raise Mismatch(f"the row {cells[0]} needs {len(columns)} cells")
        return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |"

    return "\n".join([line(columns), "|---" * len(columns) + "|", *map(line, rows)])


def page(prose: Path) -> str:
    sections = tomllib.loads(prose.read_text(encoding="utf-8"))["section"]
    listed = {section["catalogue"] for section in sections if "catalogue" in section}
    if listed and (missing := {file.stem for file in CATALOGUE.glob("*.toml")} - listed):
        raise Mismatch(f"add a section for these catalogue files: {', '.join(sorted(missing))}")
    parts: list[str] = []
    for section in sections:
        parts.append(section["text"].strip())
        kinds = (rows for key, rows in TABLES.items() if key in section)
        parts += [table(section["columns"], rows(section)) for rows in kinds]
    parts.append(f"<!-- Generated by docs/tools/reference.py from {prose.relative_to(ROOT)} -->")
    return "\n\n".join(parts) + "\n"


def main() -> None:
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit("Usage: reference.py [--check]")
    faults: list[str] = []
    for prose in sorted(PROSE.glob("*.toml")):
        file = PAGES / f"{prose.stem}.md"
        try:
            text = page(prose)
        except Mismatch as mismatch:
            faults.append(f"{prose.relative_to(ROOT)}: {mismatch}")
            continue
        if not sys.argv[1:]:
            file.write_text(text, encoding="utf-8")
        elif not file.is_file() or file.read_text(encoding="utf-8") != text:
            faults.append(f"{file.relative_to(ROOT)} is outdated: run {COMMAND}")
    if faults:
        sys.exit("\n".join(faults))


if __name__ == "__main__":
    main()

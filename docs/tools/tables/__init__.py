"""The kinds of tables in the reference pages. Each module describes its keys of a `[[section]]`."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]

Section = dict[str, Any]
Row = list[str]


class Mismatch(Exception):
    """The prose and the code do not fit together."""


def require_same(subject: str, declared: Iterable[object], explained: Iterable[object]) -> None:
    """Fails unless the prose explains exactly the things that the code declares."""
    in_code, in_prose = set(map(str, declared)), set(map(str, explained))
    if missing := in_code - in_prose:
        raise Mismatch(f"explain these {subject}: {', '.join(sorted(missing))}")
    if removed := in_prose - in_code:
        raise Mismatch(f"the code does not have these {subject}: {', '.join(sorted(removed))}")


def table(columns: Row, rows: Iterable[Row]) -> str:
    def line(cells: Row) -> str:
        if len(cells) != len(columns):
            raise Mismatch(f"the row {cells[0]} needs {len(columns)} cells")
        return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |"

    return "\n".join([line(columns), "|---" * len(columns) + "|", *map(line, rows)])

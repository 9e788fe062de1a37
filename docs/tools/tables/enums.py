"""One row for each value of a Rust enum.

enum, place   the name of the enum, and where rust.py finds it
meanings      for each value a cell, or a list of cells
http_status   `true` adds the HTTP status of an error code
"""

import re
from collections.abc import Iterator

from . import Row, Section, require_same
from .rust import find_once


def rows(section: Section) -> Iterator[Row]:
    place, name, meanings = section["place"], section["enum"], section["meanings"]
    cases = {value: case for case, value in enum_values(place, name).items()}
    require_same(f"values of {name}", cases, meanings)
    statuses = http_statuses(place) if section.get("http_status") else {}
    for value, meaning in meanings.items():
        status = [statuses[cases[value]]] if statuses else []
        yield [f"`{value}`", *status, *([meaning] if isinstance(meaning, str) else meaning)]


def enum_values(place: str, name: str) -> dict[str, str]:
    """Returns the cases of a `listed_enum!` or of `words!`, each with its value in the API."""
    pattern = rf"\n +(?:pub enum )?{name} \{{(\s*(?:#\[\w+\]\s*)?\w+(?: = \d+)? =>? \".*?)\}}"
    _, body = find_once(place, pattern, f"the enum {name}")
    return dict(re.findall(r'(\w+)(?: = \d+)? =>? "([^"]+)"', body))


def http_statuses(place: str) -> dict[str, str]:
    """Returns the HTTP status for each case of `ErrorCode`."""
    _, body = find_once(place, r"fn http_status\(.*?\{(.*?)\n    \}", "`http_status`")
    arms = re.findall(r"(.*?)=> (\d+),", body, re.DOTALL)
    return {case: status for cases, status in arms for case in re.findall(r"Self::(\w+)", cases)}

"""Rows with the values of constants.

limits   rows of [sentence, place, constant, unit, page], or [topic]
pages    the text of the link to each page
"""

from collections.abc import Iterator

from . import Row, Section
from .rust import constant

# For each kind of value, its units with their size, from the largest to the smallest.
SCALES = {
    "size": [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("bytes", 1)],
    "time": [("days", 86_400), ("hours", 3_600), ("minutes", 60), ("seconds", 1)],
}


def rows(section: Section) -> Iterator[Row]:
    for row in section["limits"]:
        if len(row) == 1:
            yield [f"**{row[0]}**", "", ""]
        else:
            sentence, place, name, unit, page = row
            link = f"[{section['pages'][page]}](../{page}.md)"
            yield [sentence, with_unit(constant(place, name), unit), link]


def with_unit(value: int, unit: str) -> str:
    """Formats a value. The units `size` and `time` choose the largest unit that divides it."""
    if unit == "time" and value == 86_400:
        return "24 hours"
    if unit in SCALES:
        unit, size = next(scale for scale in SCALES[unit] if value % scale[1] == 0)
        value //= size
    return f"{value:,} {unit.removesuffix('s') if value == 1 else unit}".strip()

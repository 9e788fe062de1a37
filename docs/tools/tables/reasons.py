"""Rows that explain the exceptions which the tables of the store declare, such as data that stays.

reasons_of   the case of an enum that carries a reason, such as `OnErasure::Stays`
rows         lists of cells. Each declared reason must stand in a cell, word for word and in
             braces. A row without a reason is about data outside the declared tables
"""

import re
from collections.abc import Iterator

from . import Row, Section, require_same
from .rust import STRING, find_all, text

QUOTED = re.compile(r"\{(.*?)\}")


def rows(section: Section) -> Iterator[Row]:
    case = section["reasons_of"]
    declared = (text(reason) for _, reason in find_all("actors", rf"{case}\(\s*({STRING})"))
    cells = (cell for row in section["rows"] for cell in row)
    require_same(f"reasons of {case}", declared, QUOTED.findall("\n".join(cells)))
    for row in section["rows"]:
        yield [QUOTED.sub(r"\1", cell) for cell in row]

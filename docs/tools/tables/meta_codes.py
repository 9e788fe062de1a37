"""Rows for Meta's error codes, which must cover exactly the codes of the function `known_refusal`.

    meta_codes   rows of [codes, cause, effect]. The codes are a list such as "3, 10, 200–299".
                 With any other words in that cell, the row describes a special case, and is not
                 compared with the function

All codes of a row must have the same refusal in the code. The effect gets its values from there:
`{scope}` and `{time}` of a hold, or the `{reason}` of a failure.
"""

import re
from collections.abc import Iterator
from pathlib import Path

from . import Mismatch, Row, Section, require_same
from .enums import enum_values
from .limits import with_unit
from .rust import compute, find_once

PLACE = "transport/cloud/src/errors"

# What a hold stops, for each case of `HoldScope`.
SCOPES = {
    "Account": "the account",
    "FirstContacts": "all of the number's template messages",
    "Instance": "the number",
    "Marketing": "marketing",
    "Recipient": "the messages to that person",
    "Template": "the template",
}

ARM = re.compile(r"\s*(.*?) => (?:\{\s*(.*?)\s*\}\n|([^\n]*),\n)", re.DOTALL)


def rows(section: Section) -> Iterator[Row]:
    file, refusals = known_refusals()
    explained: list[int] = []
    for cell, cause, effect in section["meta_codes"]:
        if re.fullmatch(r"[\d, –]+", cell):
            codes = [code for item in cell.split(",") for code in span(file, item.split("–"))]
            explained += codes
            require_same("codes", refusals.keys() & codes, codes)
            if len({refusals[code] for code in codes}) > 1:
                raise Mismatch(f"split the row {cell}, because its codes have different effects")
            effect = filled(effect, values(file, refusals[codes[0]]))
        yield [cell, cause, effect]
    require_same("codes", refusals, explained)


def known_refusals() -> tuple[Path, dict[int, str]]:
    """Returns the file of the function, and the expression that it returns for each code."""
    pattern = r"fn known_refusal.*?match \(code, subcode\) \{(.*?)_ => return None"
    file, arms = find_once(PLACE, pattern, "`known_refusal`")
    refusals: dict[int, str] = {}
    for condition, block, expression in ARM.findall(arms):
        for item in alternatives(condition):
            for code in span(file, item.split("..=")):
                refusals.setdefault(code, block or expression)
    return file, refusals


def alternatives(condition: str) -> list[str]:
    """Returns the codes and ranges that a match arm covers, whatever the subcode is."""
    if array := re.fullmatch(r"_ if (\w+)\.contains\(&code\)", condition):
        lists = [find_once(PLACE, rf"const {array[1]}: \[.*?\] = \[(.*?)\]", array[1])[1]]
    elif function := re.fullmatch(r"_ if (\w+)\(code\)", condition):
        lists = [find_once(PLACE, rf"fn {function[1]}.*?matches!\(code,(.*?)\)", function[1])[1]]
    elif not (lists := re.findall(r"\(([^()]*), _\)", condition)):
        raise Mismatch(f"cannot read the arm `{condition}` of `known_refusal`")
    return [item for items in lists for item in re.split("[|,]", items) if item.strip()]


def span(file: Path, ends: list[str]) -> range:
    return range(compute(file, ends[0]), compute(file, ends[-1]) + 1)


def values(file: Path, refusal: str) -> dict[str, str]:
    if hold := re.fullmatch(r"hold\((\w+), (.*)\)", refusal):
        return {"scope": SCOPES[hold[1]], "time": with_unit(compute(file, hold[2]), "time")}
    if failure := re.fullmatch(r"Refusal::Permanent\(Reason::(\w+)\)", refusal):
        return {"reason": f"`{enum_values('model/refusal', 'Reason')[failure[1]]}`"}
    return {}


def filled(effect: str, known: dict[str, str]) -> str:
    if set(re.findall(r"\{(\w+)\}", effect)) != known.keys():
        raise Mismatch(f"the code gives the values {sorted(known)} for this effect: {effect}")
    return effect.format_map(known)

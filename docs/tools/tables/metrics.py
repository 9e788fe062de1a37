"""One row for each metric, with the type and the help text that the code declares.

metrics   beginnings of names, without `zajil_`. A metric is in the section with the longest
          beginning that fits, and every metric needs a section
notes     for some metrics, sentences that follow the help text
"""

import re
from collections.abc import Iterator
from functools import cache

from . import ROOT, Mismatch, Row, Section
from .rust import STRING, files, source, text

FOLDERS = ["actors", "api", "cluster", "node", "storage", "transport"]

PREFIX = "zajil_"
NAME = rf'"(?P<name>{PREFIX}\w+)"'
KIND = r"(?P<kind>(?i:counter|gauge|histogram))"
# A string before `=>` is the name of a label.
HELP = rf"(?P<help>{STRING})(?! =>)"

# `metric_names!`, the pages for single numbers, campaigns and keys, and `describe_gauge!`.
DECLARATIONS = [
    rf"{KIND} \w+ = {NAME},\s*{HELP}",
    rf"{NAME},\s*Kind::{KIND},\s*{HELP}",
    rf"{KIND}!?\(\s*{NAME},\s*(?:metrics::Unit::\w+,\s*)?{HELP}",
]


def rows(section: Section) -> Iterator[Row]:
    notes = section.get("notes", {})
    if unknown := notes.keys() - section["names"]:
        raise Mismatch(f"these metrics are not in their section: {', '.join(sorted(unknown))}")
    for name in sorted(section["names"]):
        kind, help_text = declared()[name]
        yield [f"`{name}`", kind, f"{help_text} {notes.get(name, '')}".strip()]


def distribute(sections: list[Section]) -> None:
    """Puts the `names` of its metrics into each section."""
    by_start = {PREFIX + start: one for one in sections for start in one.get("metrics", [])}
    for name in declared() if by_start else []:
        if not (fitting := [start for start in by_start if name.startswith(start)]):
            raise Mismatch(f"add the metric {name} to a section")
        by_start[max(fitting, key=len)].setdefault("names", set()).add(name)
    if unused := [start for start in by_start if not any(n.startswith(start) for n in declared())]:
        raise Mismatch(f"no metric begins with {', '.join(unused)}")


@cache
def declared() -> dict[str, tuple[str, str]]:
    """Returns the type and the help text of each metric."""
    metrics: dict[str, tuple[str, str]] = {}
    for file in (file for folder in FOLDERS for file in files(folder)):
        code = with_literals(source(file))
        found = {
            match["name"]: (match["kind"].lower(), text(match["help"]))
            for pattern in DECLARATIONS
            for match in re.finditer(pattern, code, re.DOTALL)
        }
        is_about_metrics = found or "metrics" in file.name
        if is_about_metrics and (unread := set(re.findall(NAME, code)) - found.keys()):
            names = ", ".join(sorted(unread))
            raise Mismatch(f"declare {names} in {file.relative_to(ROOT)} with `metric_names!`")
        metrics |= found
    return metrics


def with_literals(code: str) -> str:
    """Replaces the constants with names of metrics, and the variable `help`, by their values."""
    for constant, name in re.findall(rf"const (\w+): &str = {NAME};", code):
        code = re.sub(rf"\b{constant},", f'"{name}",', code)
    pattern = rf"let help = ({STRING});(.*?)\bhelp\b"
    return re.sub(pattern, r"\2\1", code, flags=re.DOTALL)

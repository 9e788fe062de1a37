"""Makes the generated Python client load each model at its first use, so that it imports quickly.

clients/defer_python.py PACKAGE     run it after extend_python.py
"""

import ast
import re
import sys
from pathlib import Path

PACKAGE = Path(sys.argv[1])
IMPORT = re.compile(
    r"^from (zajil\.generated\.models\.\w+) import (\w+).*\n", re.MULTILINE
)
MODELS = {
    it[2]: it[1] for it in IMPORT.finditer((PACKAGE / "__init__.py").read_text("utf-8"))
}


def main() -> None:
    for file in PACKAGE / "__init__.py", PACKAGE / "models/__init__.py":
        file.write_text(deferred_exports(file.read_text("utf-8")), "utf-8")
    for file in PACKAGE.glob("api/*_api.py"):
        text = IMPORT.sub("", file.read_text("utf-8"))
        text = text.replace("import warnings\n", "from __future__ import annotations\n")
        text = text.replace(
            "from pydantic import validate_call, ",
            "from zajil.deferred import validate_call\n"
            "from zajil.generated import models\n"
            "from pydantic import ",
        )
        file.write_bytes(qualified(text))
    file = PACKAGE / "resources.py"
    file.write_bytes(qualified(file.read_text("utf-8")))


def deferred_exports(text: str) -> str:
    imports = "".join(
        f"    from {it} import {name} as {name}\n" for name, it in MODELS.items()
    )
    modules = "".join(f"    {name!r}: {it!r},\n" for name, it in MODELS.items())
    return (
        f"{IMPORT.sub('', text)}from typing import TYPE_CHECKING\n"
        "from zajil.deferred import import_on_use\n\n"
        f"if TYPE_CHECKING:\n{imports}\nimport_on_use(globals(), {{\n{modules}}})\n"
    )


def qualified(text: str) -> bytes:
    """Writes `models.Batch` for `Batch`, except in strings."""
    lines = text.encode().splitlines(keepends=True)
    names = (it for it in ast.walk(ast.parse(text)) if isinstance(it, ast.Name))
    places = ((it.lineno - 1, it.col_offset) for it in names if it.id in MODELS)
    for row, column in sorted(places, reverse=True):
        lines[row] = lines[row][:column] + b"models." + lines[row][column:]
    return b"".join(lines)


main()

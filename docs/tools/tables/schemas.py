"""Puts the JSON schemas of the API into words, for fields.py."""

import re
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

FORMATS = {"binary": "file", "date": "date", "date-time": "time"}

# The keywords for the smallest and the largest value, with their unit.
BOUNDS = [
    ("minimum", "maximum", ""),
    ("minLength", "maxLength", " characters"),
    ("minItems", "maxItems", " entries"),
]


def is_envelope(schema: Json) -> bool:
    """Whether a schema only wraps `data`, as a successful response and a page of a list do."""
    return is_page(schema) or {"success", "data"}.issubset(schema.get("properties", {}))


def is_page(schema: Json) -> bool:
    return {"current_page", "data"}.issubset(schema.get("properties", {}))


def object_parts(schema: Json) -> tuple[list[Json], Json]:
    """Returns the references to the objects that a schema extends, and its own part."""
    parts = schema.get("allOf", [schema])
    own = [part for part in parts if "$ref" not in part]
    return [part for part in parts if "$ref" in part], own[0] if own else {}


def type_of(schema: Json, known: Json) -> str:
    if "$ref" in schema:
        return named_type(schema["$ref"].split("/")[-1], known)
    if "oneOf" in schema:
        return " or ".join(type_of(one, known) for one in schema["oneOf"])
    if "allOf" in schema:
        return " and ".join(type_of(one, known) for one in schema["allOf"])
    if "enum" in schema:
        return " or ".join(f"`{value}`" for value in schema["enum"])
    kinds = schema.get("type", "any value")
    kinds = [kinds] if isinstance(kinds, str) else kinds
    return " or ".join(plain_type(kind, schema, known) for kind in kinds)


def named_type(name: str, known: Json) -> str:
    if not is_envelope(known[name]):
        return f"[{name}](#{name.lower()})"
    data = known[name]["properties"]["data"]
    if is_page(known[name]):
        return f"page of {type_of(data['items'], known)}"
    return f"`data`: {type_of(data, known)}"


def plain_type(kind: str, schema: Json, known: Json) -> str:
    if kind == "array":
        return f"list of {type_of(schema.get('items', {}), known)}"
    if kind == "object" and isinstance(values := schema.get("additionalProperties"), dict):
        return f"map of {type_of(values, known)}" if values else kind
    return FORMATS.get(schema.get("format", ""), kind) if kind == "string" else kind


def limits(schema: Json) -> Iterator[str]:
    for low, high, unit in BOUNDS:
        # Every count and id has the minimum 0.
        least, most = schema.get(low) or None, schema.get(high)
        if least and most:
            yield f"{least:,} to {most:,}{unit}"
        elif most:
            yield f"at most {most:,}{unit}"
        elif least:
            yield f"at least {least:,}{unit}"


def markdown(description: str) -> str:
    """Returns a description as one line, in which nothing outside of code is read as HTML."""
    line = " ".join(description.split())
    return re.sub(r"(`[^`]*`)|<", lambda found: found[1] or "&lt;", line)

"""Puts the JSON schemas of the API into words, for page.py."""

import re
from collections.abc import Callable, Iterator
from typing import Any

Json = dict[str, Any]
# Returns the text that stands for the schema with this name.
Link = Callable[[str], str]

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


def name_of(schema: Json) -> str:
    """Returns the name of the schema to which this one refers, or an empty text."""
    return str(schema.get("$ref", "")).split("/")[-1]


def payload(schema: Json, known: Json) -> Json:
    """Returns the schema of a body without its envelopes, or that of the entries of its list."""
    if name_of(schema) and is_envelope(known[name_of(schema)]):
        return payload(known[name_of(schema)]["properties"]["data"], known)
    return payload(schema["items"], known) if "items" in schema else schema


def type_of(schema: Json, link: Link) -> str:
    if "$ref" in schema:
        return link(name_of(schema))
    if "oneOf" in schema:
        return " or ".join(type_of(one, link) for one in schema["oneOf"])
    if "allOf" in schema:
        return " and ".join(type_of(one, link) for one in schema["allOf"])
    if "enum" in schema:
        return " or ".join(f"`{value}`" for value in schema["enum"])
    kinds = schema.get("type", "any value")
    kinds = [kinds] if isinstance(kinds, str) else kinds
    return " or ".join(plain_type(kind, schema, link) for kind in kinds)


def plain_type(kind: str, schema: Json, link: Link) -> str:
    if kind == "array":
        return f"list of {type_of(schema.get('items', {}), link)}"
    if kind == "object" and isinstance(values := schema.get("additionalProperties"), dict):
        return f"map of {type_of(values, link)}" if values else kind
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

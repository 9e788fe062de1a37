"""The routes and objects in the OpenAPI documents of a running node, each with a table.

openapi   "routes" or "objects"
notes     Markdown that follows a description. A key is the heading of a route or of an object,
          which may be followed by a space and the name of a parameter or a field
"""

import json
import textwrap
from collections.abc import Iterator
from functools import cache
from urllib.request import ProxyHandler, build_opener

from . import Mismatch, Row, Section, table
from .schemas import Json, is_envelope, limits, markdown, object_parts, type_of

APIS = {"integration": "Integration API", "dashboard": "Dashboard API"}
COLUMNS = ["type", "description"]
TIMEOUT_SECONDS = 60
WIDTH = 100

Notes = dict[str, str]


def parts(section: Section, node: str) -> Iterator[str]:
    """Yields the headings, paragraphs and tables."""
    # Each note is removed when it is used.
    notes = dict(section.get("notes", {}))
    yield from {"routes": routes, "objects": objects}[section["openapi"]](node, notes)
    if notes:
        raise Mismatch(f"the API does not have the subjects of these notes: {', '.join(notes)}")


@cache
def document(node: str, api: str) -> Json:
    opener = build_opener(ProxyHandler({}))
    with opener.open(f"{node}/openapi/{api}.json", timeout=TIMEOUT_SECONDS) as response:
        return dict(json.load(response))


@cache
def schemas(node: str) -> Json:
    found = (document(node, api)["components"]["schemas"] for api in APIS)
    return {name: schema for own in found for name, schema in own.items()}


def routes(node: str, notes: Notes) -> Iterator[str]:
    by_tag: dict[str, dict[str, dict[str, Json]]] = {}
    for api, title in APIS.items():
        by_tag |= {tag["name"]: by_tag.get(tag["name"], {}) for tag in document(node, api)["tags"]}
        for path, operations in document(node, api)["paths"].items():
            for method, operation in operations.items():
                by_api = by_tag[operation["tags"][0]].setdefault(f"{method.upper()} {path}", {})
                by_api[title] = operation
    for tag, by_name in by_tag.items():
        # The word keeps the anchor apart from that of an object with the same name.
        yield f"### Routes: {tag}"
        for name, by_api in by_name.items():
            yield from route(name, by_api, schemas(node), notes)


def route(name: str, by_api: dict[str, Json], known: Json, notes: Notes) -> Iterator[str]:
    api, operation = next(iter(by_api.items()))
    only = f"Only the {api} has this route." if len(by_api) == 1 else ""
    yield f"#### `{name}`"
    yield paragraph(operation["summary"], operation.get("description"), notes.pop(name, ""), only)
    rows = [
        field(name, one["name"], one["schema"] | one, one.get("required", False), known, notes)
        for one in operation.get("parameters", [])
        if one.get("in") in ("path", "query")
    ]
    if "requestBody" in operation:
        rows.append(content("Request body", operation["requestBody"], known))
    responses = operation["responses"].items()
    rows += [content(f"Response {code}", one, known) for code, one in responses if code < "300"]
    yield table(["parameter or body", *COLUMNS], rows)


def content(label: str, body: Json, known: Json) -> Row:
    kinds = [
        type_of(one["schema"], known) if "$ref" in one.get("schema", {}) else f"`{media_type}`"
        for media_type, one in body.get("content", {}).items()
    ]
    return [label, " or ".join(dict.fromkeys(kinds)), markdown(body.get("description", ""))]


def objects(node: str, notes: Notes) -> Iterator[str]:
    known = schemas(node)
    for name, schema in sorted(known.items()):
        if is_envelope(schema):
            continue
        yield f"### {name}"
        bases, own = object_parts(schema)
        inherited = [f"It also has all fields of {type_of(base, known)}." for base in bases]
        values = ", ".join(f"`{value}`" for value in schema.get("enum", []))
        summary = schema.get("description"), values and f"One of {values}.", *inherited
        if text := paragraph(*summary, notes.pop(name, "")):
            yield text
        if rows := list(fields(name, "", own, known, notes)):
            yield table(["field", *COLUMNS], rows)


def fields(owner: str, prefix: str, schema: Json, known: Json, notes: Notes) -> Iterator[Row]:
    """Yields the fields of an object, and those of the objects without a name inside it."""
    for name, one in schema.get("properties", {}).items():
        yield field(owner, prefix + name, one, name in schema.get("required", []), known, notes)
        yield from fields(owner, f"{prefix}{name}.", object_parts(one)[1], known, notes)


def field(owner: str, name: str, schema: Json, is_required: bool, known: Json, notes: Notes) -> Row:
    described = [schema, *schema.get("oneOf", [])]
    text = next((one["description"] for one in described if "description" in one), "")
    kind = [type_of(schema, known), *limits(schema), *(["required"] if is_required else [])]
    note = notes.pop(f"{owner} {name}", "")
    # The descriptions of parameters have no full stop.
    text = f"{text.removesuffix('.')}." if text else ""
    return [f"`{name}`", ", ".join(kind), f"{markdown(text)} {note}".strip()]


def paragraph(*sentences: str | None) -> str:
    text = " ".join(markdown(sentence) for sentence in sentences if sentence)
    return textwrap.fill(text, WIDTH, break_long_words=False, break_on_hyphens=False)

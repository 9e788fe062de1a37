"""The page of one group of routes. It has every object that its routes accept or return."""

import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass, field

from tables import Row, table

from .example import curl
from .groups import Group, Route
from .schemas import Json, is_envelope, is_page, limits, markdown, name_of, object_parts
from .schemas import payload, type_of

COLUMNS = ["type", "description"]
WIDTH = 100
# A response with more fields than this is shown once on a page, and linked after that.
MAX_REPEATED_FIELDS = 12


@dataclass
class Notes:
    texts: dict[str, str]
    used: set[str] = field(default_factory=set)

    def about(self, subject: str) -> str:
        self.used.add(subject)
        return self.texts.get(subject, "")


class Page:
    def __init__(self, group: Group, notes: Notes) -> None:
        self.group = group
        self.notes = notes
        self.known: Json = group.api.document["components"]["schemas"]
        # The objects whose fields are on the page so far, and those to which links lead.
        self.shown: set[str] = set()
        self.linked: set[str] = set()

    def parts(self) -> Iterator[str]:
        """Yields the headings, paragraphs and tables."""
        group = self.group
        yield f"# {group.title}"
        legend = "See also [all routes, and how to read them](../fields.md)."
        yield paragraph(group.tag.get("description"), group.api.text, legend)
        yield table(["route", "purpose", group.api.access], route_rows(group, ""))
        for route in group.routes:
            yield from self.route(route)
        yield from self.events()
        yield from self.objects()

    def route(self, route: Route) -> Iterator[str]:
        operation = route.operation
        # The last paragraph of a description says who may call the route.
        details, _, access = operation["description"].rpartition("\n\n")
        role = route.shared_role
        yield f"## `{route.name}`"
        yield paragraph(operation["summary"], details, self.notes.about(route.name))
        yield paragraph(access, role and f"In the Dashboard API, a user needs the role `{role}`.")
        yield curl(self.group.api, route, self.known)
        if rows := [
            self.row(route.name, one["name"], one["schema"] | one, one.get("required", False))
            for one in operation.get("parameters", [])
            if one.get("in") in ("path", "query")
        ]:
            yield table(["parameter", *COLUMNS], rows)
        if "requestBody" in operation:
            yield from self.request(operation["requestBody"])
        yield from self.responses(route)

    def request(self, body: Json) -> Iterator[str]:
        kinds = " or ".join(f"`{media_type}`" for media_type in body["content"])
        optional = "" if body.get("required") else ", optional"
        label = f"**Request** ({kinds}{optional})."
        schemas = [one["schema"] for one in body["content"].values()]
        objects = {name_of(one): self.known.get(name_of(one), one) for one in schemas}
        about = [self.about(name, schema) for name, schema in objects.items()]
        yield paragraph(label, sentence(body.get("description", "")) or " ".join(about))
        for name, schema in objects.items():
            yield self.anchor(name)
            yield self.fields(name, schema)

    def responses(self, route: Route) -> Iterator[str]:
        names: set[str] = set()
        for status, response in successes(route).items():
            for media_type, one in response["content"].items():
                name = name_of(payload(one["schema"], self.known))
                kind = (
                    type_of(one["schema"], self.link)
                    if "$ref" in one["schema"]
                    else f"`{media_type}`"
                )
                yield paragraph(f"**Response {status}** ({kind}).", response["description"])
                if not name or name in names:
                    continue
                names.add(name)
                rows = list(self.rows(name, "", self.known[name]))
                if name not in self.shown or len(rows) <= MAX_REPEATED_FIELDS:
                    yield self.anchor(name)
                    yield self.fields(name, self.known[name])

    def events(self) -> Iterator[str]:
        """The group with the routes that create webhooks also has the bodies that they get."""
        if self.group.tag["name"] != "Webhooks" or "webhooks" not in self.group.api.document:
            return
        yield "## Bodies of events"
        yield "[Events](../events.md) says when Zajil posts each event to your URL."
        bodies = (
            (kind, item["post"]["requestBody"]["content"]["application/json"]["schema"])
            for kind, item in self.group.api.document["webhooks"].items()
        )
        yield table(
            ["`type`", "body"], ([f"`{kind}`", type_of(one, self.link)] for kind, one in bodies)
        )

    def objects(self) -> Iterator[str]:
        """Yields the objects that are linked but stand below no route, and those inside them."""
        found: dict[str, list[str]] = {}
        while missing := self.linked - self.shown:
            self.shown |= missing
            for name in missing:
                schema = self.known[name]
                found[name] = [paragraph(self.about(name, schema)), self.fields(name, schema)]
        if found:
            yield "## Objects"
        for name in sorted(found):
            yield f"### {name}"
            yield from found[name]

    def anchor(self, name: str) -> str:
        """Links to an object lead to the first table of its fields."""
        is_first = name and name not in self.shown
        self.shown |= {name} - {""}
        return f'<a id="{name.lower()}"></a>' if is_first else ""

    def about(self, name: str, schema: Json) -> str:
        values = ", ".join(f"`{value}`" for value in schema.get("enum", []))
        if "oneOf" in schema:
            values = type_of(schema, self.link)
        note = self.notes.about(name)
        return f"{schema.get('description', '')} {values and f'One of {values}.'} {note}"

    def fields(self, name: str, schema: Json) -> str:
        rows = list(self.rows(name, "", schema))
        return table(["field", *COLUMNS], rows) if rows else ""

    def rows(self, owner: str, prefix: str, schema: Json) -> Iterator[Row]:
        """Yields the fields of an object, of its bases, and of the nameless objects inside it."""
        bases, own = object_parts(schema)
        for base in map(name_of, bases):
            yield from self.rows(base, prefix, self.known[base])
        required = own.get("required", [])
        for name, one in sorted(
            own.get("properties", {}).items(), key=lambda field: field[0] not in required
        ):
            yield self.row(owner, prefix + name, one, name in required)
            yield from self.rows(owner, f"{prefix}{name}.", object_parts(one)[1])

    def row(self, owner: str, name: str, schema: Json, is_required: bool) -> Row:
        described = [schema, *schema.get("oneOf", [])]
        text = next((one["description"] for one in described if "description" in one), "")
        kind = [type_of(schema, self.link), *limits(schema), *(["required"] if is_required else [])]
        note = self.notes.about(f"{owner} {name}")
        return [f"`{name}`", ", ".join(kind), f"{sentence(text)} {note}".strip()]

    def link(self, name: str) -> str:
        schema = self.known[name]
        if is_page(schema):
            return f"page of {type_of(schema['properties']['data']['items'], self.link)}"
        if is_envelope(schema):
            return f"`data`: {type_of(schema['properties']['data'], self.link)}"
        self.linked.add(name)
        return f"[{name}](#{name.lower()})"


def route_rows(group: Group, file: str) -> Iterator[Row]:
    """Yields a link to each route in this file, its purpose, and who may call it."""
    for route in group.routes:
        access = route.operation["x-access"]
        permission = re.sub(r"\w+_\w+", r"`\g<0>`", access.get("permission", ""))
        role = f"`{access['role']}`" if "role" in access else ""
        operator = "the operator" if access.get("operator") else ""
        anybody = "any key" if group.api.name == "integration" else "anybody"
        link = f"[`{route.name}`]({file}#{route.anchor})"
        summary = markdown(route.operation["summary"])
        yield [link, summary, permission or role or operator or anybody]


def successes(route: Route) -> Json:
    return {status: one for status, one in route.operation["responses"].items() if status < "300"}


def sentence(description: str) -> str:
    """The descriptions of parameters and files have no full stop."""
    return f"{markdown(description).removesuffix('.')}." if description else ""


def paragraph(*sentences: str | None) -> str:
    text = " ".join(markdown(sentence) for sentence in sentences if sentence)
    return textwrap.fill(text, WIDTH, break_long_words=False, break_on_hyphens=False)

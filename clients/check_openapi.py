"""Checks the examples in the OpenAPI documents. clients/check calls it.

    check_openapi.py PROGRAM

Starts a node of this program. Every example must match its schema, and every example of a request
must succeed in each API that has it. example_data.py creates the data that the examples name.
"""

import copy
import itertools
import json
import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, chdir
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

from check_readmes import receiver
from example_data import NUMBER, Example, Scene
from example_node import JSON, Client, Failed, Json, Node, running_node
from jsonschema import Draft202012Validator, FormatChecker

# These need the test server for linked phones, so tests/tests/web/examples.rs sends them.
FOR_LINKED_PHONES = {"check_numbers", "send_typing"}

# Only an identity provider can issue its code. tests/console/sso.test.js sends this request.
FOR_SINGLE_SIGN_ON = {"finish_sso"}

ACCOUNT_NUMBERS = itertools.count(1)


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    with (
        tempfile.TemporaryDirectory() as folder,
        chdir(folder),
        running_node(program, Path(folder)) as node,
        receiver() as url,
    ):
        documents = {
            "integration": node.api.call("GET", "/openapi/integration.json"),
            "dashboard": node.api.call("GET", "/openapi/dashboard.json"),
            "operations": node.operations.call("GET", "/openapi/operations.json"),
        }
        faults = [
            fault
            for document in documents.values()
            for fault in invalid_examples(document)
        ]
        sent = [
            (api, example)
            for api, document in documents.items()
            for example in requests(document)
            if example.operation not in FOR_LINKED_PHONES | FOR_SINGLE_SIGN_ON
        ]
        for api, example in sent:
            try:
                send(node, documents, api, example, url)
            except Failed as failure:
                faults.append(f"{api}, {example.operation}: {failure}")
    if faults or not sent:
        sys.exit("\n".join(faults) or "The documents have no examples")
    print(f"The examples of the OpenAPI documents passed: {len(sent)} requests")


def invalid_examples(document: Json) -> Iterator[str]:
    validator = Draft202012Validator(document, format_checker=FormatChecker())
    found = examples(document, "#")
    # Most operations have the same examples of errors.
    distinct = {
        json.dumps([schema, value]): (at, schema, value) for at, schema, value in found
    }
    for at, schema, value in distinct.values():
        for error in validator.evolve(schema=schema).iter_errors(value):
            yield f"{at}: {error.json_path}: {error.message}"


def examples(part: Any, at: str) -> Iterator[tuple[str, Json, Any]]:
    """Yields the place, the schema and the value of each example in a part of a document."""
    if isinstance(part, list):
        part = dict(enumerate(part))
    if not isinstance(part, dict):
        return
    for key, value in part.items():
        if key == "example" and not at.endswith("/properties"):
            yield at, part.get("schema", part), value
        else:
            yield from examples(value, f"{at}/{key}")


def requests(document: Json) -> Iterator[Example]:
    """Yields a request for each example of a body, and for the examples of other parameters."""
    for path, item in document["paths"].items():
        for method, operation in item.items():
            shown = [one for one in operation.get("parameters", []) if "example" in one]
            bodies = list(example_bodies(document, operation))
            for media_type, body in bodies or ([(JSON, None)] if shown else []):
                values, query = (
                    {one["name"]: one["example"] for one in shown if one["in"] == place}
                    for place in ("path", "query")
                )
                name = operation["operationId"]
                yield Example(
                    name, method.upper(), path, values, query, media_type, body
                )


def example_bodies(document: Json, operation: Json) -> Iterator[tuple[str, Any]]:
    contents = operation.get("requestBody", {}).get("content", {})
    for media_type, content in contents.items():
        name = content["schema"].get("$ref", "").split("/")[-1]
        schema = document["components"]["schemas"].get(name, content["schema"])
        if (body := content.get("example", schema.get("example"))) is not None:
            yield media_type, copy.deepcopy(body)


def send(node: Node, documents: Json, api: str, example: Example, url: str) -> None:
    name = f"account-{next(ACCOUNT_NUMBERS)}"
    node.operations.post("/accounts", {"name": name})
    urls = {api: document["servers"][0]["url"] for api, document in documents.items()}
    account = Client(urls["dashboard"], node.operations.headers | {"X-Account": name})
    sender = Client(urls[api], account.headers)
    if api == "integration":
        permissions = documents["dashboard"]["components"]["schemas"]["Permission"][
            "enum"
        ]
        key = account.post("/api-keys", {"name": name, "permissions": permissions})
        sender.headers = {"X-API-Key": key["key"]}
    posts = {
        one.path: one
        for one in requests(documents["dashboard"])
        if one.method == "POST"
    }

    with ExitStack() as cleanup:
        scene = Scene(example, node, account, sender, posts, url, cleanup)
        scene.prepare()
        values = {"instance": NUMBER} | example.values
        path = example.path.format_map(
            {key: quote(str(one)) for key, one in values.items()}
        )
        target = f"{path}?{urlencode(example.query)}".rstrip("?")
        response = scene.sender.call(
            example.method, target, example.body, example.media_type
        )
    # A request also succeeds if Zajil ignores a field of it.
    for cause in response.get("causes", []):
        if cause["code"] == "ignored":
            raise Failed(cause["message"])


main()

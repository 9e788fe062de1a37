"""Checks the examples in the OpenAPI documents of a node. clients/check calls it.

    check_openapi.py URL PASSWORD FOLDER

Every example must match its schema. `every_example_request_works` in api/tests sends most example
bodies. This script sends the others, and the examples of parameters. It changes the PASSWORD of the
first user and erases people, so the node must be a disposable one. The variable ZAJIL_API_KEY must
contain an API key of the node.
"""

import json
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from http.client import HTTPConnection
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from check_readmes import receiver
from jsonschema import Draft202012Validator, FormatChecker

Json = dict[str, Any]

NODE, PASSWORD, FOLDER = sys.argv[1:]


@dataclass
class Api:
    document: Json
    headers: dict[str, str]

    def send(
        self, method: str, path: str, body: Json | None = None
    ) -> tuple[int, Json]:
        base = urlsplit(self.document["servers"][0]["url"]).path
        return request(method, base + path, self.headers, body)

    def post(self, path: str, body: Json) -> Any:
        status, response = self.send("POST", path, body)
        if status >= 300:
            sys.exit(f"POST {path} with {body}: {status} {response}")
        return response.get("data")

    def example_body(self, path: str) -> Json:
        content = self.document["paths"][path]["post"]["requestBody"]["content"]
        name = content["application/json"]["schema"]["$ref"].split("/")[-1]
        return dict(self.document["components"]["schemas"][name]["example"])


def main() -> None:
    os.chdir(FOLDER)
    paths = "/openapi/integration.json", "/openapi/dashboard.json", "/openapi.json"
    documents = [request("GET", path, {})[1] for path in paths]
    if mismatches := [
        line for document in documents for line in invalid_examples(document)
    ]:
        sys.exit("\n".join(mismatches))

    integration = Api(documents[0], {"X-API-Key": os.environ["ZAJIL_API_KEY"]})
    dashboard = Api(documents[1], {})
    login = dashboard.example_body("/auth/login") | {"password": PASSWORD}
    token = dashboard.post("/auth/login", login)["token"]
    dashboard.headers["Authorization"] = f"Bearer {token}"
    for api in integration, dashboard:
        send_webhook_examples(api)
        send_parameter_examples(api)
    change = dashboard.example_body("/auth/password") | {"current_password": PASSWORD}
    dashboard.post("/auth/password", change)
    print("The examples of the OpenAPI documents passed")


def invalid_examples(document: Json) -> Iterator[str]:
    validator = Draft202012Validator(document, format_checker=FormatChecker())
    found = list(examples(document, "#"))
    if not found:
        yield "A document has no examples"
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


def send_webhook_examples(api: Api) -> None:
    with receiver() as url:
        webhook = api.post("/webhooks", {"url": url})["id"]
        for action in "test", "resend":
            body = api.example_body(f"/webhooks/{{id}}/{action}")
            api.post(f"/webhooks/{webhook}/{action}", body)
        api.send("DELETE", f"/webhooks/{webhook}")


def send_parameter_examples(api: Api) -> None:
    for path, operations in api.document["paths"].items():
        for method, operation in operations.items():
            shown = [it for it in operation.get("parameters", []) if "example" in it]
            if not shown or operation.get("requestBody", {}).get("required"):
                continue
            query = {it["name"]: it["example"] for it in shown if it["in"] == "query"}
            values = {it["name"]: quote(str(it["example"])) for it in shown}
            target = f"{path.format_map(values)}?{urlencode(query)}".rstrip("?")
            create_example_data(api)
            status, response = api.send(method.upper(), target)
            # Some routes of a number work only on the Cloud API.
            if status >= 300 and response["error_code"] != "unsupported_by_channel":
                sys.exit(f"{method.upper()} {target}: {status} {response}")


def create_example_data(api: Api) -> None:
    """Creates the group and the opt-out that the examples mention, which some of them delete."""
    api.send("PUT", "/contact-groups/5", {"name": "Guests"})
    api.post("/suppressions", {"phone_number": "+966507654321"})


def request(
    method: str, path: str, headers: dict[str, str], body: Json | None = None
) -> tuple[int, Json]:
    connection = HTTPConnection(urlsplit(NODE).netloc, timeout=60)
    content = None if body is None else json.dumps(body)
    connection.request(
        method, path, content, headers | {"Content-Type": "application/json"}
    )
    response = connection.getresponse()
    result = response.status, json.loads(response.read() or "{}")
    connection.close()
    return result


main()

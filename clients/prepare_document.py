"""Adapts the OpenAPI document for the Python and TypeScript clients: reads it from standard input,
and writes it to standard output. A client that users generate needs none of this.

- The parameter for each request body gets the name `body`.
- Each body is required, so that Python takes it by position. Only a start usually has no body.
- If a request accepts either a plain file or a form with the file, the form is removed.
- Each paged list gets `x-iterator`: the name of its iterator, and the field and type of its entries.
- Webhook events are removed: event_types.py writes their types.
- The version becomes that of the API, so that a release of Zajil alone does not change the clients.
"""

import json
import sys
from typing import Any

document: dict[str, Any] = json.load(sys.stdin)


def properties(schema: dict[str, Any]) -> Any:
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].split("/")[-1]]
    return schema.get("properties", {})


def mark_paged_list(operation: dict[str, Any]) -> None:
    if all(it.get("name") != "cursor" for it in operation.get("parameters", [])):
        return
    response = operation["responses"]["200"]["content"]["application/json"]
    page = properties(properties(response["schema"])["data"])
    if "next_cursor" not in page:
        return
    name, field = operation["operationId"].removeprefix("list_"), "data"
    if name == "get_person":
        name, field = "person_messages", "messages"
    entry = page[field]["items"]["$ref"].split("/")[-1]
    operation["x-iterator"] = {"name": f"iter_{name}", "field": field, "entry": entry}


document["info"]["version"] = "1"
for event in document.pop("webhooks").values():
    body = event["post"]["requestBody"]["content"]["application/json"]
    document["components"]["schemas"].pop(body["schema"]["$ref"].split("/")[-1], None)
form = "multipart/form-data"
for path in document["paths"].values():
    for operation in path.values():
        mark_paged_list(operation)
        if "requestBody" not in operation:
            continue
        operation["x-codegen-request-body-name"] = "body"
        operation["requestBody"]["required"] = operation["operationId"] != "start_batch"
        kinds = operation["requestBody"]["content"]
        if form in kinds and len(kinds) > 1:
            schema = kinds.pop(form)["schema"]["$ref"]
            del document["components"]["schemas"][schema.split("/")[-1]]
json.dump(document, sys.stdout, ensure_ascii=False)

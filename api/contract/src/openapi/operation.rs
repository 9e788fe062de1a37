//! Describes one route of the contract as an operation of OpenAPI.

use serde_json::{Value, json};

use super::access;
use crate::envelope::Failure;
use crate::route::{Access, BodyKind, Content, Description, Parameter, RouteInfo, Schemas};

/// Errors of every operation.
const REFUSALS: [(u16, &str); 8] = [
    (400, "`malformed`: no valid JSON, or a wrong header."),
    (
        401,
        "`invalid_key`: key or token is missing, unknown, revoked or expired.",
    ),
    (
        403,
        "`missing_permission`, `ip_not_allowed` or `recipient_suppressed`.",
    ),
    (404, "`not_found`: the account has nothing with this id."),
    (
        409,
        "`idempotency_in_flight`, `instance_unavailable`, `row_gap` or `wrong_state`.",
    ),
    (
        422,
        "`validation` (`errors` lists all wrong fields), `idempotency_mismatch`, \
         `no_open_window` or `unsupported_by_channel`.",
    ),
    (429, "`rate_limited`: wait for `Retry-After` seconds."),
    (
        503,
        "`unavailable`: nothing was accepted, try again. `outcome_unknown`: the request may have \
         been carried out.",
    ),
];

/// Further errors of operations with a body.
const BODY_REFUSALS: [(u16, &str); 3] = [
    (408, "`request_timeout`: the body did not arrive in time."),
    (413, "`too_large`: the body exceeds the size limit."),
    (
        415,
        "`unsupported_media_type`: `message` gives the right `Content-Type`.",
    ),
];

const FAILURE: Content = Content::json::<Failure>();

/// Returns the operation of a route in the API at `root`, and adds the schemas that it refers to.
pub(super) fn describe(
    route: &RouteInfo,
    about: &Description,
    root: &str,
    schemas: &mut Schemas,
) -> Value {
    let mut operation = json!({
        "tags": [about.tag],
        "operationId": route.name,
    });
    add_texts(&mut operation, about);
    access::add(&mut operation, route.access, root);
    let in_path = about.path.iter().map(|segment| parameter(segment, "path"));
    let paging = Parameter::PAGING.iter().filter(|_| about.is_paged);
    let in_query = paging
        .chain(about.query)
        .map(|filter| parameter(filter, "query"));
    let parameters: Vec<Value> = in_path.chain(in_query).collect();
    if !parameters.is_empty() {
        operation["parameters"] = parameters.into();
    }
    for body in about.body {
        operation["requestBody"]["required"] = (route.body != BodyKind::OptionalJson).into();
        operation["requestBody"]["content"][body.media_type] = content(body, schemas);
    }
    if let Some(about_body) = about.about_body {
        operation["requestBody"]["description"] = about_body.into();
    }
    add_responses(&mut operation["responses"], route.access, about, schemas);
    operation
}

fn add_texts(operation: &mut Value, about: &Description) {
    let comment = Vec::from_iter(about.lines.iter().map(|line| line.trim())).join("\n");
    let (summary, details) = comment.split_once("\n\n").unwrap_or((&comment, ""));
    operation["summary"] = summary.into();
    operation["description"] = details.into();
}

fn add_responses(
    responses: &mut Value,
    access: Access,
    about: &Description,
    schemas: &mut Schemas,
) {
    let mut add = |status: u16, description: &str, body: &Content| {
        let content = json!({ body.media_type: content(body, schemas) });
        responses[status.to_string()] = json!({ "description": description, "content": content });
    };
    for success in about.successes {
        add(success.status, success.about, &success.content);
    }
    // Health checks and metrics have no caller or state that could be refused.
    if access == Access::Probe {
        return;
    }
    let of_body = BODY_REFUSALS.into_iter().filter(|_| !about.body.is_empty());
    for (status, description) in REFUSALS.into_iter().chain(of_body) {
        // The operator has every permission.
        if access != Access::Operator || status != 403 {
            add(status, description, &FAILURE);
        }
    }
}

fn parameter(parameter: &Parameter, place: &str) -> Value {
    let mut described = json!({
        "name": parameter.name,
        "in": place,
        "description": parameter.about,
        "required": parameter.is_required || place == "path",
        "schema": (parameter.schema)(),
    });
    if let Some(example) = parameter.example {
        described["example"] = example_value(example, described["schema"]["type"] != "string");
    }
    described
}

fn content(body: &Content, schemas: &mut Schemas) -> Value {
    let mut content = json!({ "schema": (body.schema)(schemas) });
    if let Some(example) = body.example {
        content["example"] = example_value(example, body.media_type == Content::JSON);
    }
    content
}

fn example_value(example: &str, is_json: bool) -> Value {
    if is_json {
        serde_json::from_str(example).expect("the example is JSON")
    } else {
        example.into()
    }
}

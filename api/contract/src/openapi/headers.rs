//! Adds the headers of requests and responses to the OpenAPI documents.
//!
//! Many operations have the same headers, so routes do not declare them.

use serde_json::{Value, json};

pub(super) fn add_components(components: &mut Value) {
    components["parameters"] = json!({ "IdempotencyKey": {
        "name": "Idempotency-Key",
        "in": "header",
        "required": false,
        "description": "If the response is lost or has status 503, repeat the request with the \
                        same key and body: it is carried out only once. Use a new key for each \
                        new request.",
        "schema": { "type": "string", "minLength": 1, "maxLength": 255 },
    }});
    components["headers"] = responses();
}

/// `has_key` says whether the operation takes an `Idempotency-Key`.
pub(super) fn add(operation: &mut Value, is_integration: bool, has_key: bool) {
    if has_key {
        let parameters = &mut operation["parameters"];
        let mut all = parameters.as_array().cloned().unwrap_or_default();
        all.push(json!({ "$ref": "#/components/parameters/IdempotencyKey" }));
        *parameters = all.into();
    }
    for (status, response) in operation["responses"].as_object_mut().into_iter().flatten() {
        for header in names(status, is_integration, has_key) {
            let link = format!("#/components/headers/{header}");
            response["headers"][header] = json!({ "$ref": link });
        }
    }
}

/// Returns the headers of a response with this status.
fn names(status: &str, is_integration: bool, has_key: bool) -> Vec<&'static str> {
    let is_success = status.starts_with('2');
    let mut names = Vec::new();
    if is_success {
        names.push("X-Request-Id");
    }
    if is_success && has_key {
        names.push("Idempotency-Replayed");
    }
    if is_integration && (is_success || status == "429") {
        names.extend([
            "X-RateLimit-Limit",
            "X-RateLimit-Remaining",
            "X-RateLimit-Reset",
        ]);
    }
    if ["429", "503"].contains(&status) {
        names.push("Retry-After");
    }
    names
}

fn responses() -> Value {
    let header = |kind: &str, description: &str| {
        let schema = json!({ "type": kind });
        json!({ "description": description, "schema": schema })
    };
    json!({
        "Idempotency-Replayed": header(
            "boolean",
            "`true` if this is the response to an earlier request with the same `Idempotency-Key`.",
        ),
        "Retry-After": header("integer", "Seconds to wait before the next attempt."),
        "X-RateLimit-Limit": header("integer", "Requests per hour."),
        "X-RateLimit-Remaining": header("integer", "Requests left in this hour."),
        "X-RateLimit-Reset": header("integer", "End of the hour, in Unix seconds."),
        "X-Request-Id": header("string", "Identifies the request in the logs of the node."),
    })
}

//! Describes the routes of the contract in one OpenAPI document, from which the others are derived.

use http::Method;
use serde_json::{Value, json};
use utoipa::OpenApi as _;
use utoipa::openapi::OpenApi;
use utoipa::openapi::security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme};
use zajil_model::webhooks::EventKind;

use crate::envelope::Failure;
use crate::route::{self, Access, RouteInfo};

mod access;
mod documents;
mod events;
mod generators;
mod headers;
mod operation;

pub use documents::{DASHBOARD, INTEGRATION, OPERATIONS, ORIGIN, PATHS, documents, operations};

/// Security scheme of the Integration API.
const KEY: &str = "api_key";

/// Security scheme of the Dashboard API.
const SESSION: &str = "session";

/// Security scheme of the operations API.
const OPERATOR: &str = "operator";

/// Makes the examples in the documents, with the code that makes real responses and events.
pub trait Examples {
    /// Returns errors of a route in the API at `root`, with their statuses. `required` is a field
    /// that the body of its request needs.
    fn errors(&self, access: Access, root: &str, required: Option<&str>) -> Vec<(u16, Failure)>;

    fn event(&self, kind: EventKind) -> Value;
}

#[derive(utoipa::OpenApi)]
#[openapi(
    info(
        title = "Zajil",
        description = "API for sending WhatsApp messages. A 2xx response to a send request means \
                       the message is stored durably.",
    ),
    tags(
        (name = "Session", description = "Sign in and out."),
        (name = "Messages", description = "Send messages, follow them, and read replies."),
        (name = "Media", description = "Files of messages."),
        (name = "Batches", description = "Send a message to all recipients of a list."),
        (name = "Contacts", description = "People whom you can name by an id of yours."),
        (name = "Suppressions", description = "Recipients who opted out."),
        (name = "People", description = "Everything about one person."),
        (name = "Templates", description = "Templates that Meta approves (`/channel-templates`), and saved texts that only Zajil stores (`/templates`)."),
        (name = "Instances", description = "Your WhatsApp numbers."),
        (name = "Webhooks", description = "URLs of yours that get events."),
        (name = "API keys", description = "Keys for the Integration API."),
        (name = "Users", description = "People who sign in, and their roles."),
        (name = "Account", description = "Default rules for campaigns, and your prices."),
        (name = "All accounts", description = "Manage the businesses of an installation, and bill them."),
        (name = "Audit", description = "Who did what."),
        (name = "General", description = "Test the API key, and count messages."),
        (name = "Health", description = "Checks for load balancers and supervisors."),
        (name = "Metrics", description = "Metrics for Prometheus."),
        (name = "Node", description = "The cluster, the log, and stopping a node."),
        (name = "Accounts", description = "The businesses of an installation, and their users."),
        (name = "Backups", description = "Write a backup, and send again after a restore."),
    )
)]
struct Document;

/// Returns the document of these routes. The `format` of a string names its enum or date format.
fn describe(routes: &[&RouteInfo], examples: &dyn Examples) -> Value {
    let mut document = serde_json::to_value(empty()).expect("the keys of all maps are texts");
    headers::add_components(&mut document["components"]);
    for route in routes {
        let Some(about) = &route.description else {
            continue;
        };
        for root in route.access.roots() {
            let mut schemas = Vec::new();
            let mut operation = operation::describe(route, about, root, &mut schemas);
            let known = &mut document["components"]["schemas"];
            for (name, schema) in schemas {
                if known.get(&name).is_none() {
                    known[name] = json!(schema);
                }
            }
            let is_integration = *root == route::INTEGRATION;
            let has_key = is_integration && route.method == Method::POST && !about.is_repeatable;
            headers::add(&mut operation, is_integration, has_key);
            let errors = examples.errors(route.access, root, required_field(&operation, known));
            add_examples(&mut operation, errors);
            let (path, method) = (format!("{root}{}", route.path), route.method.as_str());
            document["paths"][path][method.to_lowercase()] = operation;
        }
    }
    document
}

/// Returns the first field that the body of an operation needs.
fn required_field<'a>(operation: &Value, schemas: &'a Value) -> Option<&'a str> {
    let link =
        operation["requestBody"]["content"]["application/json"]["schema"]["$ref"].as_str()?;
    let schema = &schemas[link.rsplit('/').next()?];
    let mut parts = std::iter::once(schema).chain(schema["allOf"].as_array().into_iter().flatten());
    parts.find_map(|part| part["required"][0].as_str())
}

fn add_examples(operation: &mut Value, errors: Vec<(u16, Failure)>) {
    for (status, error) in errors {
        let at = format!("/responses/{status}/content/application~1json");
        if let Some(content) = operation.pointer_mut(&at) {
            content["example"] = json!(error);
        }
    }
}

fn empty() -> OpenApi {
    let mut document = Document::openapi();
    let components = document.components.get_or_insert_default();
    let about = "An API key. The first start of a node shows one.";
    let key = ApiKey::Header(ApiKeyValue::with_description("X-API-Key", about));
    components.add_security_scheme(KEY, SecurityScheme::ApiKey(key));
    let bearer = HttpBuilder::new()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some(
            "The token from `POST /auth/login`, or that of the operator.",
        ));
    components.add_security_scheme(SESSION, SecurityScheme::Http(bearer.build()));
    let operator = HttpBuilder::new()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some("The operator token."));
    components.add_security_scheme(OPERATOR, SecurityScheme::Http(operator.build()));
    document
}

//! Common parts of the OpenAPI documents: title, tags, authentication, and the errors of all
//! operations.

use utoipa::OpenApi as _;
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{
    ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityRequirement, SecurityScheme,
};
use utoipa::openapi::{ContentBuilder, OpenApi, PathItem, Ref, ResponseBuilder};

use crate::error::Failure;

mod documents;
mod events;
mod examples;
mod headers;
mod words;

pub(crate) use documents::{DASHBOARD, INTEGRATION, ORIGIN, documents};

/// Security scheme of the Integration API.
const KEY: &str = "api_key";

/// Security scheme of the Dashboard API.
const SESSION: &str = "session";

/// Errors of every operation, unless its handler describes the status itself.
const REFUSALS: [(&str, &str); 8] = [
    ("400", "`malformed`: no valid JSON, or a wrong header."),
    (
        "401",
        "`invalid_key`: key or token is missing, unknown, revoked or expired.",
    ),
    (
        "403",
        "`missing_permission`, `ip_not_allowed` or `recipient_suppressed`.",
    ),
    ("404", "`not_found`: the account has nothing with this id."),
    (
        "409",
        "`idempotency_in_flight`, `instance_unavailable`, `row_gap` or `wrong_state`.",
    ),
    (
        "422",
        "`validation` (`errors` lists all wrong fields), `idempotency_mismatch`, \
         `no_open_window` or `unsupported_by_channel`.",
    ),
    ("429", "`rate_limited`: wait for `Retry-After` seconds."),
    (
        "503",
        "`unavailable`: nothing was accepted, try again. `outcome_unknown`: the request may have \
         been carried out.",
    ),
];

/// Further errors of operations with a body.
const BODY_REFUSALS: [(&str, &str); 3] = [
    ("408", "`request_timeout`: the body did not arrive in time."),
    ("413", "`too_large`: the body exceeds the size limit."),
    (
        "415",
        "`unsupported_media_type`: `message` gives the right `Content-Type`.",
    ),
];

/// Id or name of an instance.
#[derive(serde::Serialize, utoipa::ToSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "fields refer to this schema by their `format`")]
enum InstanceIdOrName {
    /// Id of the instance.
    Id(u64),
    /// Name of the instance, or the digits of its id.
    Name(String),
}

#[derive(utoipa::OpenApi)]
#[openapi(
    info(
        title = "Zajil",
        description = "API for sending WhatsApp messages. A 2xx response to a send request means \
                       the message is stored durably.",
    ),
    components(schemas(Failure<'static>, InstanceIdOrName)),
    tags(
        (name = "Session", description = "Sign in and out."),
        (name = "Messages", description = "Send messages, follow them, and read replies."),
        (name = "Media", description = "Files of messages."),
        (name = "Batches", description = "Send a message to all recipients of a list."),
        (name = "Contacts", description = "People whom you can name by an id of yours."),
        (name = "Suppressions", description = "Recipients who opted out."),
        (name = "People", description = "Everything about one person."),
        (name = "Templates", description = "Texts with variables, and templates of WhatsApp."),
        (name = "Instances", description = "Your WhatsApp numbers."),
        (name = "Webhooks", description = "URLs of yours that get events."),
        (name = "API keys", description = "Keys for the Integration API."),
        (name = "Users", description = "People who sign in, and their roles."),
        (name = "Account", description = "Default rules for batches, and your prices."),
        (name = "Audit", description = "Who did what."),
        (name = "General", description = "Test the API key, and count messages."),
    )
)]
struct Document;

pub(crate) fn empty() -> OpenApi {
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
    document
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ApiSide {
    Integration,
    Dashboard,
}

/// Adds authentication and common errors to all operations. With `prefix_names`, their ids begin
/// with `dashboard_`: both APIs share these handlers, but the ids must be unique.
pub(crate) fn finish(document: &mut OpenApi, side: ApiSide, prefix_names: bool) {
    let scheme = if side == ApiSide::Integration {
        KEY
    } else {
        SESSION
    };
    for operation in document.paths.paths.values_mut().flat_map(operations) {
        if prefix_names && let Some(name) = &mut operation.operation_id {
            name.insert_str(0, "dashboard_");
        }
        if operation.security.is_none() {
            operation.security = Some(vec![SecurityRequirement::new(scheme, Vec::<String>::new())]);
        }
        let of_body = operation.request_body.iter().flat_map(|_| BODY_REFUSALS);
        for (status, description) in REFUSALS.into_iter().chain(of_body) {
            let body = ContentBuilder::new()
                .schema(Some(Ref::from_schema_name("Failure")))
                .build();
            let response = ResponseBuilder::new()
                .description(description)
                .content("application/json", body)
                .build();
            operation
                .responses
                .responses
                .entry(status.to_owned())
                .or_insert(response.into());
        }
    }
}

pub(crate) fn operations(item: &mut PathItem) -> impl Iterator<Item = &mut Operation> {
    let PathItem {
        get,
        put,
        post,
        delete,
        patch,
        ..
    } = item;
    [get, put, post, delete, patch].into_iter().flatten()
}

//! Route that lists the audit log of an account: who changed what, and when.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::audit;
use zajil_model::address::Address;
use zajil_model::time::{Day, Timestamp};

use crate::api_time::{self, ApiTime};
use crate::auth::{AnyKeyGrant, Authorized};
use crate::envelope::{self, Data, HandlerResult};
use crate::json::JsonValue;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, FieldError, field};

/// Maximum number of entries in a response.
const MAX_LINES: i64 = 200;

/// Default number of entries in a response.
const DEFAULT_LINES: i64 = 50;

const MAX_CURSOR: usize = 200;

/// The longest subject is the name of a channel template.
const MAX_FILTER: usize = 512;

/// An entry of the audit log.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AuditLine {
    /// Time of the action.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
    /// Who acted: `user:ID`, `key:ID`, `operator`, `system`, or `anonymous` for a failed login.
    actor: String,
    /// Email address of the user or name of the key at that time.
    actor_name: Option<String>,
    /// Name of the action, such as `key.created`.
    action: String,
    /// Id or name of what was changed.
    subject: String,
    /// IP address of the client.
    address: Option<String>,
    /// Further information about the action.
    detail: Option<String>,
}

impl From<audit::AuditLine> for AuditLine {
    fn from(line: audit::AuditLine) -> Self {
        Self {
            at: ApiTime(line.at),
            actor: line.actor,
            actor_name: line.actor_name,
            action: line.action,
            subject: line.subject,
            address: line.address.map(|address| address.to_string()),
            detail: line.detail,
        }
    }
}

/// Entries of the audit log.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AuditLines {
    /// The entries, newest first.
    lines: Vec<AuditLine>,
    /// Pass this as `cursor` to get older entries.
    next_cursor: Option<String>,
}

/// Lists the audit log of the account, newest first.
///
/// With a filter, a page may be short or empty. Read on until `next_cursor` is `null`.
#[utoipa::path(
    get, path = "/audit", operation_id = "list_audit", tag = "Audit",
    params(
        ("action" = Option<String>, Query, description = "Only this action, such as user.login, or this kind, such as user"),
        ("actor" = Option<String>, Query, description = "Only this actor or actor_name"),
        ("subject" = Option<String>, Query, description = "Only this subject"),
        ("from" = Option<String>, Query, description = "From this UTC day or time (RFC 3339) on"),
        ("to" = Option<String>, Query, description = "Before this UTC day or time (RFC 3339)"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous response"),
        ("per_page" = Option<u64>, Query, description = "Maximum number of entries: 50 by default, at most 200"),
    ),
    responses((status = 200, body = Data<AuditLines>, description = "Entries of the audit log."))
)]
pub(crate) async fn list_audit(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (filter, cursor, limit) = validate::query(url.uri(), |form| {
        let limit = form.optional("per_page", field::whole(1, MAX_LINES));
        let filter = audit::AuditFilter {
            action: form.optional("action", field::text(1, MAX_FILTER)),
            actor: form.optional("actor", field::text(1, MAX_FILTER)),
            subject: form
                .optional("subject", field::text(1, MAX_FILTER))
                .map(as_logged),
            from: form.optional("from", day_or_time),
            to: form.optional("to", day_or_time),
        };
        (
            filter,
            form.optional("cursor", field::text(1, MAX_CURSOR)),
            limit.unwrap_or(DEFAULT_LINES),
        )
    })?;
    let limit = usize::try_from(limit).unwrap_or(1);
    let page = api
        .engine
        .audit_log()
        .page(caller.account, &filter, cursor.as_deref(), limit);
    let (lines, next_cursor) = page.await?;
    let lines = lines.into_iter().map(AuditLine::from).collect();
    envelope::data(AuditLines { lines, next_cursor }).answer()
}

fn day_or_time(value: JsonValue<'_>) -> Result<Timestamp, FieldError> {
    let text = field::any_text(value)?;
    let time = api_time::parse_day(&text)
        .map(Day::start)
        .or_else(|| api_time::parse(&text));
    time.ok_or_else(|| "must be like 2025-12-23 or 2025-12-23T16:05:00Z.".into())
}

/// The log has phone numbers only in their masked form.
fn as_logged(subject: String) -> String {
    match Address::read_chat(&subject, None) {
        Ok(address) if subject.starts_with('+') => address.masked(),
        _ => subject,
    }
}

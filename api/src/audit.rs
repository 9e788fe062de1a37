//! Route that lists the audit log of an account: who changed what, and when.

use axum::extract::State;
use zajil_actors::audit;
use zajil_contract::audit::{AuditLine, AuditLines, ListAudit};
use zajil_contract::json::JsonValue;
use zajil_contract::time::{self, ApiTime, parse_day};
use zajil_contract::validate::field;
use zajil_model::address::Address;
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Day, Timestamp};

use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::request::RequestUrl;
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;

/// Maximum number of entries in a response.
const MAX_LINES: i64 = 200;

/// Default number of entries in a response.
const DEFAULT_LINES: i64 = 50;

const MAX_CURSOR: usize = 200;

/// The longest subject is the name of a channel template.
const MAX_FILTER: usize = 512;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_audit);
}

fn show_audit_line(line: audit::AuditLine) -> AuditLine {
    AuditLine {
        at: ApiTime(line.at),
        actor: line.actor,
        actor_name: line.actor_name,
        action: line.action.as_str().into(),
        subject: line.subject,
        address: line.address.map(|address| address.to_string()),
        detail: line.detail,
    }
}

async fn list_audit(
    State(api): State<ApiState>,
    caller: Authorized<ListAudit>,
    url: RequestUrl,
) -> HandlerResult<AuditLines> {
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
    let lines = lines.into_iter().map(show_audit_line).collect();
    envelope::data(AuditLines { lines, next_cursor }).answer()
}

fn day_or_time(value: JsonValue<'_>) -> Result<Timestamp, Problem> {
    let text = field::any_text(value)?;
    let time = parse_day(&text)
        .map(Day::start)
        .or_else(|| time::parse(&text));
    time.ok_or(problem::not_a_day_or_time())
}

/// The log has phone numbers only in their masked form.
fn as_logged(subject: String) -> String {
    match Address::read_chat(&subject, None) {
        Ok(address) if subject.starts_with('+') => address.masked(),
        _ => subject,
    }
}

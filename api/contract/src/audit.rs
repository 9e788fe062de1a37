//! The audit log of an account: who changed what, and when.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Admin;
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Day, Timestamp};

use crate::json::JsonValue;
use crate::page::PageSize;
use crate::route::Access::User;
use crate::route::routes;
use crate::time::{self, ApiTime};
use crate::validate::field;
use crate::validate::typed::FromValue;
use crate::validate::values::Text;
use crate::words::AuditAction;

/// Longer than any cursor that the audit log writes.
const MAX_CURSOR: usize = 200;

/// The longest subject is the name of a channel template.
type Filter = Text<1, 512>;

routes! {
    /// Lists the audit log of the account, newest first.
    ///
    /// With a filter, a page may be short or empty. Read on until `next_cursor` is `null`.
    ListAudit {
        list_audit: GET "/audit",
        access: User(Admin),
        query: [
            action: Filter = "Only this action, such as user.login, or this kind, such as user",
            actor: Filter = "Only this actor or actor_name",
            subject: Filter = "Only this subject",
            from: DayOrTime = "From this UTC day or time (RFC 3339) on",
            to: DayOrTime = "Before this UTC day or time (RFC 3339)",
            cursor: Text<1, MAX_CURSOR> = "The next_cursor of the previous response",
            per_page: PageSize = "Maximum number of entries: 50 by default, at most 200",
        ],
        returns: AuditLines,
        reference: "Audit" [200 = "Entries of the audit log."],
    }
}

/// An entry of the audit log.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditLine {
    /// Time of the action.
    pub at: ApiTime,
    /// Who acted: `user:ID`, `key:ID`, `operator`, `system`, or `anonymous` for a failed login.
    pub actor: String,
    /// Email address of the user or name of the key at that time.
    pub actor_name: Option<String>,
    /// Name of the action, such as `key.created`. It ends in `.unconfirmed` while the request runs,
    /// and afterwards if its outcome is unknown.
    #[schema(value_type = String)]
    pub action: AuditAction,
    /// Id or name of what was changed.
    pub subject: String,
    /// IP address of the client.
    pub address: Option<String>,
    /// Further information about the action.
    pub detail: Option<String>,
}

/// Entries of the audit log.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditLines {
    /// The entries, newest first.
    pub lines: Vec<AuditLine>,
    /// Pass this as `cursor` to get older entries.
    pub next_cursor: Option<String>,
}

impl crate::page::PageOf for AuditLines {
    type Entry = AuditLine;

    const ENTRIES: &'static str = "lines";

    fn into_entries(self) -> (Vec<AuditLine>, Option<String>) {
        (self.lines, self.next_cursor)
    }
}

/// A time in RFC 3339, or the start of a UTC day.
#[derive(Clone, Copy, Debug)]
pub struct DayOrTime(pub Timestamp);

impl FromValue for DayOrTime {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let text = field::any_text(value)?;
        let time = time::parse_day(&text)
            .map(Day::start)
            .or_else(|| time::parse(&text));
        time.map(Self).ok_or(problem::not_a_day_or_time())
    }
}

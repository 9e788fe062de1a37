//! The audit log of an account: who changed what, and when.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Admin;

use crate::route::Access::User;
use crate::route::routes;
use crate::time::ApiTime;
use crate::words::AuditAction;

routes! {
    /// Lists the audit log of the account, newest first.
    ///
    /// With a filter, a page may be short or empty. Read on until `next_cursor` is `null`.
    ListAudit {
        list_audit: GET "/audit",
        access: User(Admin),
        query: [
            action: String = "Only this action, such as user.login, or this kind, such as user",
            actor: String = "Only this actor or actor_name",
            subject: String = "Only this subject",
            from: String = "From this UTC day or time (RFC 3339) on",
            to: String = "Before this UTC day or time (RFC 3339)",
            cursor: String = "The next_cursor of the previous response",
            per_page: u64 = "Maximum number of entries: 50 by default, at most 200",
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

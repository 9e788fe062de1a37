//! Stored record of an opt-out.

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::suppression::OptOutScope;
use zajil_model::time::Timestamp;

/// A recipient who opted out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suppression {
    #[serde(rename = "phone")]
    pub recipient: Address,
    #[serde(default, skip_serializing_if = "OptOutScope::is_default")]
    pub scope: OptOutScope,
    /// Free text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// `api`, `dashboard`, `operator` or one of [`BY_RECIPIENT`].
    pub source: String,
    pub created_at: Timestamp,
}

/// Sources of opt-outs by the recipient: a reply, or the settings of the channel. Only the
/// recipient can lift such an opt-out.
pub const BY_RECIPIENT: [&str; 2] = ["reply", "channel"];

impl Suppression {
    pub fn is_by_recipient(&self) -> bool {
        BY_RECIPIENT.contains(&self.source.as_str())
    }

    /// Merges a newer opt-out of the same recipient into this one. The result has the wider scope
    /// of the two. Its other fields are those of the latest opt-out by the recipient, or those of
    /// `self` if the account entered both.
    #[must_use]
    pub fn merged(self, newer: Self) -> Self {
        let scope = self.scope.max(newer.scope);
        let is_latest = !self.is_by_recipient() || self.created_at < newer.created_at;
        let replaces = newer.is_by_recipient() && is_latest;
        let base = if replaces { newer } else { self };
        Self { scope, ..base }
    }
}

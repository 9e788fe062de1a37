//! What holds a batch up: its pause, its waits and its failures.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::causes::Cause;
use crate::instances::{DeliveryFault, InstanceName, Wait};
use crate::time::ApiTime;
use crate::words::{FailureReason, PauseRule, PausedBy};

/// Why a campaign is paused.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchPause {
    /// `client`, or `rule` if the campaign has paused by itself. Only a client resumes it.
    pub by: PausedBy,
    /// Start of the pause.
    pub since: ApiTime,
    /// The rule that has paused the campaign: `same_failure`, `template_edited`, `audience_gone`,
    /// `invalid_values`, `values_changed`, or a field of `auto_pause`.
    pub rule: Option<PauseRule>,
    /// Reason of the most frequent failure that the rule counted, or of the restriction.
    pub reason: Option<FailureReason>,
    /// Error code of the channel for that reason.
    pub channel_code: Option<u32>,
    /// Number of failures or opt-outs that the rule counted.
    pub count: Option<u64>,
    /// Number of rows among which it counted them.
    pub of: Option<u64>,
    /// The cause as a sentence for people.
    pub message: String,
    /// `message` with its code.
    pub cause: Option<Cause>,
    /// What to do before you resume the campaign.
    pub remedy: Option<String>,
}

/// An edit of the template since the campaign was created. The campaign sends nothing until you
/// accept it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TemplateChange {
    /// The translation that was edited, if the campaign has a `language_column`.
    pub language: Option<String>,
    /// The text that was reviewed, with a line for each part and each button.
    pub before: String,
    /// The text that the template has now.
    pub after: String,
    /// Identifies the new text in `POST /batches/{id}/accept-template`.
    pub version: String,
    /// Whether the values in the rows still fit the variables. If not, the edit cannot be accepted.
    pub fits: bool,
    /// Whether the campaign starts or resumes when the edit is accepted.
    pub continues: bool,
    /// What to do.
    pub cause: Cause,
}

/// What the unsettled rows of one number wait for.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchWait {
    /// The number.
    pub instance: InstanceName,
    /// Set if only the rows in this language wait, because WhatsApp has paused their translation.
    pub language: Option<String>,
    /// Number of its rows without a final status.
    pub rows: u64,
    /// The number of new people in 24 hours, if this limit causes the wait.
    pub daily_limit: Option<u32>,
    /// Faults in the delivery of the number.
    #[serde(default)]
    pub faults: Vec<DeliveryFault>,
    /// Their wait.
    #[serde(flatten)]
    pub wait: Wait,
}

impl BatchWait {
    /// Whether the rows wait until somebody repairs their contacts, or the access to them.
    pub const fn is_for_contacts(&self) -> bool {
        use crate::words::WaitCause::{ContactsUnread, RecipientsMissing, ValuesInvalid};
        matches!(
            self.wait.cause,
            Some(RecipientsMissing | ValuesInvalid | ContactsUnread)
        )
    }
}

/// Rows that have failed with one reason and error code.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FailedRows {
    /// Stable code of the reason.
    pub reason: FailureReason,
    /// Error code of the channel, if it gave one.
    pub channel_code: Option<u32>,
    /// Number of rows.
    pub count: u64,
    /// The reason as a sentence for people.
    pub message: String,
    /// The channel's own explanation for one of the rows.
    pub detail: Option<Box<str>>,
    /// The id of that row's request, which the channel's support asks for.
    pub trace_id: Option<Box<str>>,
    /// What you can do.
    pub remedy: String,
    /// Whether a retry without `reasons` takes such rows.
    pub retryable: bool,
    /// Whether a retry takes such rows only if `reasons` names them.
    #[serde(default)]
    pub retryable_on_request: bool,
    /// Seconds for which WhatsApp asks you to wait between such a failure and its retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_wait_seconds: Option<u64>,
}

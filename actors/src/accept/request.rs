//! A request to accept messages, and the reasons for which it is refused.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::RequestId;
use zajil_model::instance::{CloseReason, Instance};
use zajil_model::message::{Lane, Message};
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;

use crate::runtime::shard_router::OwnerError;

/// Maximum time for which the API waits until accepted messages are durable. Commits take far less.
/// After this time, the outcome is reported as unknown, so that a hanging disk does not block
/// connections.
pub const ACCEPT_DEADLINE: Duration = Duration::from_secs(10);

/// Validated messages of one request for one instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AcceptRequest {
    pub instance: Arc<Instance>,
    /// `High` or `Normal`. Rows of batches use `Bulk`, and are not appended with this request.
    pub lane: Lane,
    /// At least one.
    pub messages: Vec<Message>,
    /// Identifies the request if it is repeated after a lost response.
    pub request: RequestId,
    /// Size of the request body, for admission control.
    pub bytes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum AcceptError {
    /// The instance is logged out or banned, and does not queue messages while disconnected.
    #[error("the number is {}", .0.label())]
    InstanceUnavailable(CloseReason),
    #[error("too many requests of this account are being accepted")]
    AccountOverloaded,
    /// The node is overloaded or draining, or the owner cannot be reached.
    #[error("{0}")]
    Unavailable(Problem),
    /// The shard has moved, and nothing was accepted.
    #[error("the number is moving to another node")]
    Moved,
    /// The ids were reserved by an earlier owner or too long ago. Nothing was or will be accepted
    /// under them: reserve new ones.
    #[error("the reserved ids have expired")]
    Sealed,
    #[error("the disk is full")]
    Full,
    /// The messages may have been accepted.
    #[error("the outcome is unknown: the messages may have been accepted")]
    OutcomeUnknown,
}

impl AcceptError {
    /// Whether it is certain that nothing was accepted.
    pub fn is_certain(&self) -> bool {
        *self != Self::OutcomeUnknown
    }
}

impl From<StoreError> for AcceptError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Full => Self::Full,
            StoreError::Overloaded => Self::Unavailable(problem::writes_waiting()),
            StoreError::Fenced { .. } | StoreError::NotOpen(_) => Self::Moved,
            StoreError::Closed
            | StoreError::Io { .. }
            | StoreError::Corrupt { .. }
            | StoreError::Invalid(_) => Self::OutcomeUnknown,
        }
    }
}

impl From<AcceptError> for Problem {
    fn from(error: AcceptError) -> Self {
        match error {
            AcceptError::InstanceUnavailable(reason) => reason.into(),
            AcceptError::AccountOverloaded => problem::account_overloaded(),
            AcceptError::Unavailable(reason) => reason,
            AcceptError::Moved | AcceptError::Sealed => problem::instance_moving(),
            AcceptError::Full => problem::disk_full(),
            AcceptError::OutcomeUnknown => problem::outcome_unknown(),
        }
    }
}

impl From<OwnerError> for AcceptError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable => Self::Unavailable(problem::owner_unreachable()),
            OwnerError::Unknown => Self::OutcomeUnknown,
        }
    }
}

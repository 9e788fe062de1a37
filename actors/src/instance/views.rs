//! Types of requests about messages and instances (WhatsApp numbers), with responses and errors.

use serde::{Deserialize, Serialize};
use std::sync::Arc;

use tokio::time::Duration;
use zajil_model::hold::Hold;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::instance::{CloseReason, Instance, SessionState};
use zajil_model::lifecycle::Status;
use zajil_model::message::{Lane, Message};
use zajil_model::pace::CapUsage;
use zajil_model::phone::Phone;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::StoreError;
use zajil_transport::Quality;

use crate::shard_router::OwnerError;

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

/// Message ids that are issued before the messages are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReservedIds {
    pub first: MessageId,
    pub count: u32,
    /// The `batch_id` of a bulk request: the id directly before `first`.
    pub batch: Option<BatchId>,
    /// By the wall clock.
    pub created_at: Timestamp,
    /// Epoch that issued the ids. Messages that are not accepted in this epoch never will be,
    /// because the next owner ignores later records of this epoch.
    pub epoch: Epoch,
    /// Time of the reservation, by the monotonic clock of the owner in `epoch`.
    #[serde(default, rename = "given_at")]
    pub reserved_at: Mono,
}

impl ReservedIds {
    pub fn ids(&self) -> impl Iterator<Item = MessageId> + use<> {
        let first = self.first;
        (0..u64::from(self.count)).map(move |n| first.plus(n))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum AcceptError {
    /// The instance is logged out or banned, and does not queue messages while disconnected.
    #[error("the instance is {}", .0.label())]
    InstanceUnavailable(CloseReason),
    #[error("too many requests of this account are being accepted")]
    AccountOverloaded,
    /// The node is overloaded or draining, or the owner cannot be reached.
    #[error("{0}")]
    Unavailable(#[serde(deserialize_with = "deserialize_static")] StaticText),
    /// The shard has moved, and nothing was accepted.
    #[error("the instance is moving to another node")]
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

/// A separate type name keeps serde from borrowing the text from its input.
pub(crate) type StaticText = &'static str;

/// Replaces the error text of another node, because a received text is not static. That node has
/// the details in its log.
pub(crate) fn deserialize_static<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<&'static str, D::Error> {
    String::deserialize(deserializer).map(|_| "the owning node cannot do that now")
}

impl From<StoreError> for AcceptError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Full => Self::Full,
            StoreError::Overloaded => Self::Unavailable("too many writes are waiting"),
            StoreError::Fenced { .. } | StoreError::NotOpen(_) => Self::Moved,
            StoreError::Closed
            | StoreError::Io { .. }
            | StoreError::Corrupt { .. }
            | StoreError::Invalid(_) => Self::OutcomeUnknown,
        }
    }
}

/// Result of a pause, cancel or opt-out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Barrier {
    /// Instances and nodes that have not confirmed yet, by name.
    pub missing: Vec<String>,
}

impl Barrier {
    pub const fn confirmed() -> Self {
        Self {
            missing: Vec::new(),
        }
    }

    pub const fn is_confirmed(&self) -> bool {
        self.missing.is_empty()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum EngineError {
    /// The node is draining, or the owner did not respond in time.
    #[error("{0}")]
    Unavailable(#[serde(deserialize_with = "deserialize_static")] StaticText),
    /// The owner may have executed the request.
    #[error("the outcome is unknown: the owning node did not respond")]
    OutcomeUnknown,
    #[error("the store failed")]
    Store(#[from] StoreError),
}

const OWNER_UNREACHABLE: &str = "the owning node cannot be reached";

impl From<OwnerError> for AcceptError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable | OwnerError::EarlierRelease => {
                Self::Unavailable(OWNER_UNREACHABLE)
            }
            OwnerError::Unknown => Self::OutcomeUnknown,
        }
    }
}

impl From<OwnerError> for EngineError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable | OwnerError::EarlierRelease => {
                Self::Unavailable(OWNER_UNREACHABLE)
            }
            OwnerError::Unknown => Self::OutcomeUnknown,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum CancelError {
    #[error("no such message")]
    NotFound,
    /// The message is in flight or settled.
    #[error("the message is {}", .0.label())]
    TooLate(Status),
    #[error(transparent)]
    Engine(#[from] EngineError),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InstanceView {
    pub session: SessionState,
    /// Start of the current session state.
    pub since: Timestamp,
    pub restricted_until: Option<Timestamp>,
    #[serde(default)]
    pub holds: Vec<Hold>,
    #[serde(default)]
    pub quality: Quality,
    /// `None` until the channel reports it.
    pub phone: Option<Phone>,
    /// Unsettled messages by lane: high, normal, bulk.
    pub depth: [u64; 3],
    pub in_flight: u32,
    /// Messages per second that pacing allows now. Throttling lowers it.
    pub rate: f64,
}

/// Reason why an unsettled message has not been sent yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitReason {
    Pace,
    /// An earlier message to the same recipient.
    Order,
    /// The instance has no session, or its channel reports no outcomes.
    Offline,
    /// The daily cap of the instance.
    Cap,
    /// The message is not due yet.
    Schedule,
    /// The instance or batch is paused, or sending is on hold after a restore.
    Paused,
    /// The channel does not accept such messages now.
    Restricted,
}

impl WaitReason {
    pub const ALL: [Self; 7] = [
        Self::Pace,
        Self::Order,
        Self::Offline,
        Self::Cap,
        Self::Schedule,
        Self::Paused,
        Self::Restricted,
    ];

    /// Value in API responses.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Pace => "pace",
            Self::Order => "order",
            Self::Offline => "offline",
            Self::Cap => "cap",
            Self::Schedule => "schedule",
            Self::Paused => "paused",
            Self::Restricted => "restricted",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitStatus {
    pub reason: WaitReason,
    /// The earliest time of the next attempt, if known.
    pub next_attempt_at: Option<Timestamp>,
}

/// Figures of an instance for the metrics.
#[derive(Clone, Debug)]
pub struct InstanceFigures {
    pub instance: InstanceId,
    pub name: String,
    /// Session state. If no actor runs, this is the last known state.
    pub session: SessionState,
    /// Whether the actor was stopped because the instance had nothing to do for a while.
    pub is_asleep: bool,
    /// Messages per second that pacing allows.
    pub rate: f64,
    pub in_flight: u32,
    /// Number of unsettled messages.
    pub depth: u64,
    /// Waiting time of the oldest message that is due, not counting batches that were not started.
    /// Only set for the instances whose messages have waited longest.
    pub oldest_age: Option<Duration>,
    /// Acked messages since the node started.
    pub sent: u64,
    /// Messages that failed, expired or settled as unknown since the node started.
    pub failed: u64,
    /// `None` for an instance without a daily cap.
    pub daily_cap: Option<CapUsage>,
}

impl InstanceFigures {
    /// Returns `asleep`, or the label of the session state.
    pub const fn state(&self) -> &'static str {
        if self.is_asleep {
            "asleep"
        } else {
            self.session.label()
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DrainReport {
    /// Instances that stopped gracefully.
    pub stopped: usize,
    /// Instances that were still running at the deadline.
    pub interrupted: usize,
}

/// Maximum time for which the API waits until accepted messages are durable. Commits take far less.
/// After this time, the outcome is reported as unknown, so that a hanging disk does not block
/// connections.
pub const ACCEPT_DEADLINE: Duration = Duration::from_secs(10);

//! Decides which rows of an ended batch a retry sends again, and when it may start.
//!
//! A retry is one kind of [attempt](super::attempts).

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::id::BatchId;
use crate::message::advice::Resend;
use crate::message::lifecycle::{MessageState, Status};
use crate::message::refusal::{Failure, Reason};
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Time from the creation of a batch in which its retries may start. Their rows then end before the
/// files of the batch are deleted.
pub const RETRY_WITHIN: Duration = Duration::from_secs(30 * 86_400);

/// Maximum number of retries of one batch: more than it has kinds of failures.
pub const MAX_RETRIES: usize = 20;

/// How often a row is sent again that failed by the channel's limit for its person. The channel
/// blocks the person for longer after repeated attempts.
pub(super) const MAX_LIMITED_GENERATION: u8 = 2;

/// Due time of a row that need not wait. No clock that is set back can delay it.
pub const AT_ONCE: Timestamp = Timestamp::from_micros(0);

/// A way in which rows have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    Expired,
    Cancelled,
    Reason(Reason),
    /// An error code of the channel.
    Code(u32),
    /// The person may have the message.
    Unknown,
}

impl Ending {
    /// Reads `expired`, `cancelled`, `unknown`, a reason or an error code.
    pub fn parse(word: &str) -> Option<Self> {
        match Status::of_label(word) {
            Some(Status::Expired) => Some(Self::Expired),
            Some(Status::Cancelled) => Some(Self::Cancelled),
            Some(Status::Unknown) => Some(Self::Unknown),
            _ => Reason::of_label(word)
                .map(Self::Reason)
                .or(word.parse().ok().map(Self::Code)),
        }
    }
}

/// Writes what [`Ending::parse`] reads.
impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Expired => f.write_str(Status::Expired.label()),
            Self::Cancelled => f.write_str(Status::Cancelled.label()),
            Self::Unknown => f.write_str(Status::Unknown.label()),
            Self::Reason(reason) => f.write_str(reason.label()),
            Self::Code(code) => write!(f, "{code}"),
        }
    }
}

/// The rows that a retry asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// If empty: expired rows, and those whose failure can pass.
    pub endings: Vec<Ending>,
    /// No copied row has ended later. An interrupted copy continues with no row that ended since.
    pub ended_by: Timestamp,
    /// 1 for the retry of a batch that is no retry itself.
    pub generation: u8,
    /// An [automatic retry](super::auto_retry) takes only the rows that had to wait, and moves none
    /// to another instance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_automatic: bool,
}

impl Selection {
    /// Returns the statuses among which rows are searched.
    pub fn statuses(&self) -> impl Iterator<Item = Status> {
        let cancelled = self.endings.contains(&Ending::Cancelled);
        let cancelled = cancelled.then_some(Status::Cancelled);
        [Status::Failed, Status::Expired]
            .into_iter()
            .chain(cancelled)
            .chain(self.takes_unknown().then_some(Status::Unknown))
    }

    pub fn takes_unknown(&self) -> bool {
        self.endings.contains(&Ending::Unknown)
    }

    /// Returns from when on a row may be sent again. `None` if it is not selected.
    pub fn due_at(
        &self,
        state: &MessageState,
        resend: impl Fn(Failure) -> Resend,
    ) -> Option<Timestamp> {
        let ended_at = state.ended_at?;
        let names = |ending| self.endings.contains(&ending);
        let is_default = self.endings.is_empty() && !self.is_automatic;
        Some(match (state.status, state.failure) {
            (Status::Unknown, _) if self.takes_unknown() => AT_ONCE,
            _ if state.doubtful => return None,
            (Status::Expired, _) if is_default || names(Ending::Expired) => AT_ONCE,
            (Status::Cancelled, _) if names(Ending::Cancelled) => AT_ONCE,
            (Status::Failed, Some(failure)) => {
                let is_named =
                    names(Ending::Reason(failure.reason)) || names(Ending::Code(failure.code));
                let resend = resend(failure);
                let is_named =
                    is_named || (self.is_automatic && matches!(resend, Resend::After(_)));
                match resend {
                    _ if !is_default && !is_named => return None,
                    Resend::OnRequest if is_named => AT_ONCE,
                    Resend::Yes => AT_ONCE,
                    Resend::After(wait) if self.generation <= MAX_LIMITED_GENERATION => {
                        ended_at + wait
                    }
                    Resend::Never | Resend::OnRequest | Resend::After(_) => return None,
                }
            }
            _ => return None,
        })
    }
}

/// What a retry knows of the batch whose rows it sends again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryOf {
    pub batch: BatchId,
    pub generation: u8,
    /// The retry may start from this time on.
    pub not_before: Timestamp,
    /// The retry may start until this time. See [`RETRY_WITHIN`].
    pub not_after: Timestamp,
    /// Set if the retry takes the rows that had become `unknown` by this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_until: Option<Timestamp>,
    /// How many of its rows had been cancelled or skipped. Stored from format 8 on.
    #[serde(default)]
    pub once_left_out: u64,
    /// How many of its rows had been `unknown`. Stored from format 8 on.
    #[serde(default)]
    pub once_unknown: u64,
    /// Whether Zajil has made the retry by itself. Set when its rows are copied.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_automatic: bool,
}

/// Returns the refusal of a retry after [`RETRY_WITHIN`].
pub fn too_old() -> Problem {
    problem::retry_too_old(RETRY_WITHIN.as_secs() / 86_400)
}

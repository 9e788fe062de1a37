//! What a message, a batch or an instance waits for, and until when.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::hold::Hold;
use crate::time::Timestamp;

/// Time after which an instance counts as stalled if it has due messages, sends none, and knows no
/// reason. Every read or write that a send needs has failed or succeeded long before.
pub const STALLED_AFTER: Duration = Duration::from_secs(60);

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
    /// The local time of a row is outside the sending hours of its batch.
    SendingHours,
}

impl WaitReason {
    pub const ALL: [Self; 8] = [
        Self::Pace,
        Self::Order,
        Self::Offline,
        Self::Cap,
        Self::Schedule,
        Self::Paused,
        Self::Restricted,
        Self::SendingHours,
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
            Self::SendingHours => "sending_hours",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitStatus {
    pub reason: WaitReason,
    /// The earliest time of the next attempt, if known.
    pub next_attempt_at: Option<Timestamp>,
    #[serde(default)]
    pub detail: Option<WaitDetail>,
}

/// Tells waits with the same reason apart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitDetail {
    /// The pace is lower than that of the instance, because callbacks back up.
    Slowed,
    /// The pace is that of the batch.
    BatchRate,
    /// Attempts end without an outcome, so the instance probes the channel.
    Outage,
    /// Attempts are in flight, and none has got an answer for seconds.
    Unanswered,
    /// The message was submitted, and the channel may still report what became of it.
    AnswerLost,
    Hold(Hold),
    /// See [`STALLED_AFTER`].
    Stalled,
    /// The counts of the marketing cap or daily limit cannot be read. Known from format 4 on.
    CapUnread,
    /// Marketing waits until callbacks arrive again. Known from format 4 on.
    CallbacksStopped,
}

impl WaitStatus {
    pub const fn new(reason: WaitReason, next_attempt_at: Option<Timestamp>) -> Self {
        Self {
            reason,
            next_attempt_at,
            detail: None,
        }
    }

    pub fn held(hold: &Hold) -> Self {
        Self::new(WaitReason::Restricted, Some(hold.until)).with(WaitDetail::Hold(hold.clone()))
    }

    pub fn answer_lost(until: Timestamp) -> Self {
        Self::new(WaitReason::Offline, Some(until)).with(WaitDetail::AnswerLost)
    }

    #[must_use]
    pub fn with(self, detail: WaitDetail) -> Self {
        Self {
            detail: Some(detail),
            ..self
        }
    }

    pub const fn hold(&self) -> Option<&Hold> {
        match &self.detail {
            Some(WaitDetail::Hold(hold)) => Some(hold),
            _ => None,
        }
    }

    /// Whether the wait ends at a known time. The end of a channel's hold is only the next try.
    pub fn has_known_end(&self) -> bool {
        match (self.reason, &self.detail) {
            (_, Some(WaitDetail::Hold(hold))) => hold.is_own_limit(),
            (_, Some(WaitDetail::AnswerLost)) => true,
            (_, Some(WaitDetail::Stalled | WaitDetail::CapUnread))
            | (WaitReason::Offline | WaitReason::Paused, _) => false,
            _ => true,
        }
    }
}

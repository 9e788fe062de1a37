//! What a message, a batch or an instance waits for, and until when. This is the form in which
//! a [verdict](crate::instance::verdict) is sent between nodes and shown.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::batch::turn::brake::BrakeCause;
use crate::instance::hold::Hold;
use crate::message::refusal::Reason;
use crate::time::Timestamp;

pub mod history;

/// Time after which an instance counts as stalled if it has due messages, sends none, and knows no
/// reason. Every read or write that a send needs has failed or succeeded long before.
pub const STALLED_AFTER: Duration = Duration::from_secs(60);

/// Time without any answer after which the channel or the database counts as the reason of a wait.
/// Both answer within two seconds as a rule.
pub const SLOW_AFTER: Duration = Duration::from_secs(5);

crate::listed_enum! {
    /// Reason why an unsettled message has not been sent yet.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum WaitReason {
        Pace => "pace",
        /// An earlier message to the same recipient.
        Order => "order",
        /// Something that sending needs does not respond: the channel, the database or a node.
        Offline => "offline",
        /// The daily cap of the instance.
        Cap => "cap",
        /// The message is not due yet.
        Schedule => "schedule",
        /// The instance or batch is paused, or sending is on hold after a restore.
        Paused => "paused",
        /// The channel does not accept such messages now.
        Restricted => "restricted",
        /// The local time of a row is outside the sending hours of its batch.
        SendingHours => "sending_hours",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitStatus {
    pub reason: WaitReason,
    /// The earliest time of the next attempt, if known.
    pub next_attempt_at: Option<Timestamp>,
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
    /// A [count](crate::instance::verdict::Count) cannot be read.
    CapUnread,
    /// Marketing waits until callbacks arrive again.
    CallbacksStopped,
    /// Marketing waits for the callbacks that the channel has to repeat.
    Repeats,
    /// The rest of the disk is kept for outcomes and opt-outs. Never occurs in a cluster.
    DiskFull,
    /// The batch of the row checks who still belongs to its audience.
    AudienceCheck,
    /// A read or a write of Zajil's own database.
    Database {
        /// Whether the instance has waited for [`STALLED_AFTER`].
        is_stalled: bool,
    },
    /// The node of the instance starts, stops or does not respond.
    Node,
    /// The channel refused the last attempt, and the next one is not due.
    Retry,
    /// Batches wait until the node believes its clock again.
    Clock,
    Brake(BrakeCause),
    /// Marketing waits until the marks of stored contacts are entered.
    Migration,
}

impl WaitStatus {
    pub const fn new(reason: WaitReason, next_attempt_at: Option<Timestamp>) -> Self {
        Self {
            reason,
            next_attempt_at,
            detail: None,
        }
    }

    pub fn for_node() -> Self {
        Self::new(WaitReason::Offline, None).with(WaitDetail::Node)
    }

    pub fn for_repeats(until: Timestamp) -> Self {
        Self::new(WaitReason::Offline, Some(until)).with(WaitDetail::Repeats)
    }

    /// Nobody knows when somebody will pay, so that wait has no time.
    pub fn held(hold: &Hold) -> Self {
        let until = (hold.failure.reason != Reason::PaymentRequired).then_some(hold.until);
        Self::new(WaitReason::Restricted, until).with(WaitDetail::Hold(hold.clone()))
    }

    #[must_use]
    pub fn with(self, detail: WaitDetail) -> Self {
        Self {
            detail: Some(detail),
            ..self
        }
    }

    /// Whether the wait is part of normal sending, so that an instance or a batch need not show it.
    pub fn is_routine(&self) -> bool {
        self.reason == WaitReason::Pace
            && matches!(self.detail, None | Some(WaitDetail::Database { .. }))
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
            (
                _,
                Some(
                    WaitDetail::Stalled
                    | WaitDetail::DiskFull
                    | WaitDetail::CapUnread
                    | WaitDetail::Brake(_)
                    | WaitDetail::Migration,
                ),
            )
            | (WaitReason::Offline | WaitReason::Paused, _) => false,
            _ => true,
        }
    }
}

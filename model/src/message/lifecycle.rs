//! State machine of one message: its statuses, its events, and how late or repeated events are
//! merged.
//!
//! `scheduled → pending → processing → sent → delivered → read`, or `failed`, `expired`,
//! `cancelled`, `suppressed`, `unknown`. With any status except `scheduled`, `pending` and
//! `processing`, a message is *settled*: Zajil does not send it again.
//!
//! Events can arrive late, repeatedly and in any order. The events of the channel (the messaging
//! service) lead to the same status in any order, because the strongest event determines it: read >
//! delivered > failed by the channel > sent > unknown > failed by Zajil itself, cancelled,
//! suppressed, expired.

mod calendar;

use serde::{Deserialize, Serialize};

use crate::id::MessageId;
use crate::message::refusal::{Failure, Reason};
use crate::reports::results::{MessageResult, MessageResults};
use crate::time::Timestamp;
pub use calendar::{CountedDays, DaysLater};

crate::listed_enum! {
    /// Status of a message, as clients see it.
    #[derive(
        Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
    )]
    #[serde(rename_all = "snake_case")]
    #[repr(u8)]
    pub enum Status {
        /// Waits for `send_at`, or for a retry that is far ahead.
        Scheduled = 0 => "scheduled",
        /// Waits in its queue.
        #[default]
        Pending = 1 => "pending",
        /// An attempt is recorded and has no outcome yet.
        Processing = 2 => "processing",
        /// The WhatsApp server acknowledged the message.
        Sent = 3 => "sent",
        /// The message reached the recipient's phone.
        Delivered = 4 => "delivered",
        /// The recipient opened the message.
        Read = 5 => "read",
        Failed = 6 => "failed",
        /// The time to live ended before the message was sent.
        Expired = 7 => "expired",
        /// The sender cancelled the message before it was sent.
        Cancelled = 8 => "cancelled",
        /// The recipient had opted out.
        Suppressed = 9 => "suppressed",
        /// The outcome of an attempt cannot be known, and the message is not sent again.
        Unknown = 10 => "unknown",
    }
}

impl Status {
    pub const COUNT: usize = 11;

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }

    /// Returns whether the message was sent, may have been sent, or has failed.
    pub const fn has_left(self) -> bool {
        matches!(
            self,
            Self::Sent | Self::Delivered | Self::Read | Self::Failed | Self::Unknown
        )
    }

    /// Returns whether the status is final, so that Zajil does not send the message again.
    pub const fn is_settled(self) -> bool {
        !matches!(self, Self::Scheduled | Self::Pending | Self::Processing)
    }
}

/// An event of a message, as stored in the outcome log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub id: MessageId,
    /// When the event became known, by the wall clock.
    pub at: Timestamp,
    pub event: MessageEvent,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageEvent {
    /// An attempt (numbered from 1) is recorded. The message may now be sent.
    Attempt(u8),
    /// The attempt was refused. The message waits for the next one.
    Refused {
        failure: Failure,
        /// Earliest time of the next attempt.
        retry_at: Timestamp,
    },
    /// The message left its queue and waits in the schedule until this time.
    Scheduled(Timestamp),
    /// The message is ready: its scheduled time came, or its recorded attempt was certainly never
    /// submitted.
    Due,
    /// The WhatsApp server acknowledged the message.
    Acked,
    /// Receipt: the message reached the phone.
    Delivered,
    /// Receipt: the recipient opened the message.
    Read,
    /// The channel refused the message permanently.
    Rejected(Failure),
    /// Zajil gave up sending the message.
    Failed(Failure),
    Expired,
    Cancelled,
    /// The recipient had opted out when the message was due.
    Suppressed,
    /// The outcome of an attempt cannot be known.
    Unknown,
    /// The channel accepted the message, but decides only later whether to send it.
    HeldBack,
    /// Leaves the status as it is.
    Result(MessageResult),
    /// Version 0.8 has replaced a row by one with the current values of its contact. The old row
    /// becomes [discarded](MessageState::discarded).
    Discarded,
    /// The next attempt has a [changed text](crate::batch::turn::ChangedText).
    TextChanged,
    /// A carry-over brings the [days](CountedDays) on which the old store has counted the message.
    /// Stored from format 8 on.
    Dated {
        sent: Option<DaysLater>,
        billed: Option<DaysLater>,
    },
}

impl MessageEvent {
    /// Replaces events that mean "not sent" by `Unknown`. Use this if an attempt to send the
    /// message may have succeeded.
    #[must_use]
    pub const fn or_unknown(self) -> Self {
        match self {
            Self::Failed(_) | Self::Expired | Self::Cancelled | Self::Suppressed => Self::Unknown,
            other => other,
        }
    }
}

/// Current state of one message. The default is that of a new message: `pending`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageState {
    pub status: Status,
    /// Number of recorded attempts.
    pub attempts: u8,
    /// Number of attempts that do not count towards the maximum. They were refused because of the
    /// instance (the WhatsApp number), or recorded but never submitted.
    #[serde(default)]
    pub forgiven: u8,
    /// Whether an attempt without an outcome was followed by another attempt. Then the message may
    /// have been sent, even if all later attempts were refused.
    #[serde(default)]
    pub doubtful: bool,
    /// Whether the message failed because the channel reported a failure. Only such a failure
    /// replaces the status `sent`.
    pub by_channel: bool,
    /// Whether the channel holds a `sent` message back. Its next report ends that.
    #[serde(default)]
    pub held_back: bool,
    /// Whether a cancelled row was replaced, by itself or with its whole draft. Such a row causes no
    /// event, and is neither counted nor listed.
    #[serde(default)]
    pub discarded: bool,
    /// Whether a [changed text](crate::batch::turn::ChangedText) is stored for the message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_changed_text: bool,
    /// Why the message failed, or why its last attempt was refused.
    pub failure: Option<Failure>,
    pub first_attempt_at: Option<Timestamp>,
    /// Earliest time of the next attempt: a retry, or the scheduled time.
    pub next_at: Option<Timestamp>,
    /// When the WhatsApp server acknowledged the message.
    pub sent_at: Option<Timestamp>,
    pub delivered_at: Option<Timestamp>,
    pub read_at: Option<Timestamp>,
    /// When the message ended as failed, expired, cancelled, suppressed or unknown.
    pub ended_at: Option<Timestamp>,
    #[serde(default)]
    pub results: MessageResults,
    #[serde(default, skip_serializing_if = "CountedDays::is_day_of_acceptance")]
    pub days: CountedDays,
}

/// Returns the strength of a status: a status replaces those with a lower rank. Unsettled statuses
/// have rank 0.
const fn rank(status: Status, by_channel: bool) -> u8 {
    match status {
        Status::Scheduled | Status::Pending | Status::Processing => 0,
        Status::Expired | Status::Cancelled | Status::Suppressed => 1,
        Status::Failed if !by_channel => 1,
        Status::Unknown => 2,
        Status::Sent => 3,
        Status::Failed => 4,
        Status::Delivered => 5,
        Status::Read => 6,
    }
}

fn earliest(time: &mut Option<Timestamp>, at: Timestamp) {
    *time = Some(time.map_or(at, |before| before.min(at)));
}

impl MessageState {
    /// Creates the state of a message that is scheduled when it is accepted.
    pub fn scheduled(due: Timestamp) -> Self {
        Self {
            status: Status::Scheduled,
            next_at: Some(due),
            ..Self::default()
        }
    }

    /// Applies an event. Returns the new status if it changed.
    pub fn apply(&mut self, event: MessageEvent, at: Timestamp) -> Option<Status> {
        let before = self.status;
        match event {
            MessageEvent::Attempt(n) => {
                self.doubtful |= self.skips_outcome(n);
                self.attempts = self.attempts.max(n);
                earliest(&mut self.first_attempt_at, at);
                self.unsettled(Status::Processing, None);
            }
            MessageEvent::Refused { failure, retry_at } => {
                if !self.status.is_settled() {
                    self.failure = Some(failure);
                    self.forgiven += u8::from(self.is_instance_failure(failure));
                }
                self.unsettled(Status::Pending, Some(retry_at));
            }
            MessageEvent::Scheduled(due) => self.unsettled(Status::Scheduled, Some(due)),
            MessageEvent::Due => {
                let was_prepared =
                    self.status == Status::Processing && self.forgiven < self.attempts;
                self.forgiven += u8::from(was_prepared);
                self.unsettled(Status::Pending, None);
            }
            MessageEvent::Result(result) => self.results.add(result, at),
            MessageEvent::HeldBack => {
                let is_first = self.seq(self.status) < rank(Status::Sent, false);
                earliest(&mut self.sent_at, at);
                self.settle(Status::Sent, false, None, at);
                self.held_back |= is_first;
            }
            MessageEvent::Acked => {
                self.held_back = false;
                earliest(&mut self.sent_at, at);
                self.settle(Status::Sent, false, None, at);
            }
            MessageEvent::Delivered => {
                earliest(&mut self.delivered_at, at);
                self.settle(Status::Delivered, false, None, at);
            }
            MessageEvent::Read => {
                earliest(&mut self.read_at, at);
                self.settle(Status::Read, false, None, at);
            }
            MessageEvent::Rejected(failure) => self.settle(Status::Failed, true, Some(failure), at),
            MessageEvent::Failed(failure) => self.settle(Status::Failed, false, Some(failure), at),
            // An earlier attempt may have succeeded, but the component that reported this event did
            // not know that. So the outcome is unknown.
            MessageEvent::Expired | MessageEvent::Cancelled | MessageEvent::Suppressed
                if self.doubtful =>
            {
                self.settle(Status::Unknown, false, None, at);
            }
            MessageEvent::Expired => self.settle(Status::Expired, false, None, at),
            MessageEvent::Cancelled => self.settle(Status::Cancelled, false, None, at),
            MessageEvent::Suppressed => self.settle(Status::Suppressed, false, None, at),
            MessageEvent::Unknown => self.settle(Status::Unknown, false, None, at),
            MessageEvent::Dated { sent, billed } => {
                self.days.sent = sent.unwrap_or(self.days.sent);
                self.days.billed = billed.unwrap_or(self.days.billed);
            }
            MessageEvent::TextChanged => self.has_changed_text = true,
            MessageEvent::Discarded if before.is_settled() => {}
            MessageEvent::Discarded => {
                self.settle(Status::Cancelled, false, None, at);
                self.discarded = true;
            }
        }
        (self.status != before).then_some(self.status)
    }

    /// Returns whether attempt `n` follows an attempt without an outcome. The attempt without an
    /// outcome is either the last recorded one, or a later one of which no event was recorded.
    fn skips_outcome(&self, n: u8) -> bool {
        let open = self.status == Status::Processing && n > self.attempts;
        let skipped = n > self.attempts.saturating_add(1);
        !self.status.is_settled() && (open || skipped)
    }

    /// Returns true if the refusal was caused by the instance and its attempt can still be
    /// forgiven. Each attempt is forgiven only once.
    const fn is_instance_failure(&self, failure: Failure) -> bool {
        matches!(failure.reason, Reason::Session) && self.forgiven < self.attempts
    }

    /// Returns when the message was sent, or else when it failed. A receipt stands in for a lost ack.
    pub fn left_at(&self) -> Option<Timestamp> {
        let sent = self.sent_at.or(self.delivered_at).or(self.read_at);
        sent.or(self.ended_at).filter(|_| self.status.has_left())
    }

    /// Returns why the message has the status `failed`.
    pub fn final_failure(&self) -> Option<Failure> {
        self.failure.filter(|_| self.status == Status::Failed)
    }

    /// Whether the message has the status `failed` only because it was left out on purpose.
    pub fn is_skipped(&self) -> bool {
        self.final_failure()
            .is_some_and(|failure| failure.reason.is_skip())
    }

    /// Whether the message has failed or expired, or its outcome is unknown.
    pub fn is_lost(&self) -> bool {
        matches!(
            self.status,
            Status::Failed | Status::Expired | Status::Unknown
        ) && !self.is_skipped()
    }

    /// Returns the number of attempts that count towards the maximum.
    pub const fn counted_attempts(&self) -> u8 {
        self.attempts.saturating_sub(self.forgiven)
    }

    /// Returns whether an attempt without an outcome may have succeeded. If so, Zajil must end the
    /// message as `unknown`. The statuses expired, cancelled and failed would mean that the message
    /// was not sent.
    pub const fn may_have_been_sent(&self) -> bool {
        self.doubtful || matches!(self.status, Status::Processing)
    }

    /// Returns the `seq` of a status that this message has or had. Receivers of events use this
    /// number to recognize which status is newer: the current status has the highest.
    pub const fn seq(&self, status: Status) -> u8 {
        // `by_channel` describes only the current status. An earlier `failed` therefore gets the
        // lower rank, which is correct for an outdated status.
        rank(status, self.by_channel)
    }

    fn unsettled(&mut self, status: Status, next_at: Option<Timestamp>) {
        if !self.status.is_settled() {
            self.status = status;
            self.next_at = next_at;
        }
    }

    fn settle(
        &mut self,
        status: Status,
        by_channel: bool,
        failure: Option<Failure>,
        at: Timestamp,
    ) {
        let (old, new) = (rank(self.status, self.by_channel), rank(status, by_channel));
        let same_failure = old == new && status == Status::Failed && by_channel;
        if same_failure
            && self
                .ended_at
                .is_some_and(|ended| (at, failure) >= (ended, self.failure))
        {
            return;
        }
        if new < old || (new == old && !same_failure) {
            return;
        }
        self.status = status;
        self.by_channel = by_channel;
        self.discarded = false;
        self.held_back = false;
        self.next_at = None;
        self.failure = failure;
        let ended = matches!(
            status,
            Status::Failed
                | Status::Expired
                | Status::Cancelled
                | Status::Suppressed
                | Status::Unknown
        );
        self.ended_at = ended.then_some(at);
    }
}

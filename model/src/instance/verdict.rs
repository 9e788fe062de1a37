//! The one answer to "may this message leave?": send it, settle it, or wait for a reason.
//!
//! The actor of an instance collects the facts about its number and a message, and acts on the
//! [`Verdict`]. Routes, commands and pages show [`explain()`], which is the same verdict in the form
//! that is sent between nodes. So the reason that is shown is the one that keeps a message back.
//!
//! To add a reason for waiting, add a fact, a [`Cause`], and a line in [`verdict()`].

use crate::batch::turn::brake::BrakeCause;
use crate::instance::pace::CapWait;
use crate::instance::wait::STALLED_AFTER;
use crate::message::lifecycle::MessageEvent;
use crate::message::refusal::{Failure, Reason};
use crate::opt_outs::suppression::Obstacle;
use crate::time::Timestamp;

mod explain;
mod facts;
mod obstacle;

pub use explain::explain;
pub use facts::{Count, Delays, MessageFacts, NodeFacts, NumberFacts, Place, Position};
pub use obstacle::Deadline;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing keeps the message back.
    Send,
    /// The message is never sent, and ends with this event.
    Settle(MessageEvent),
    Wait(Wait),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wait {
    pub cause: Cause,
    /// When the wait ends or sending is tried again, if that is known.
    pub until: Option<Timestamp>,
}

/// What keeps a message back. Of several causes, the verdict names the first in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The channel may still report the outcome of the last attempt.
    AnswerLost,
    Schedule,
    BatchPaused,
    AudienceCheck,
    SendingHours,
    Paused,
    DiskFull,
    Lease,
    Offline,
    Moving,
    OptOutsUnread,
    /// A hold of all messages of the number.
    NumberHold,
    Outage,
    DailyCap,
    /// The next share of the daily cap is being stored.
    CapReservation,
    /// A hold that affects this message.
    Hold,
    Migration,
    /// The clock has jumped, so a batch may be outside its hours or past its end.
    Clock,
    /// Most receipts are missing, so STOPs probably are, too.
    Callbacks,
    /// The channel has yet to repeat the callbacks that were missed.
    Repeats,
    DailyLimit,
    Brake(BrakeCause),
    /// The message has yet to learn whether a count has a place for it.
    Asking(Count),
    Unreadable(Count),
    SlowDatabase,
    Unanswered,
    Order,
    Retry,
    Stalled,
    BatchRate,
    Slowed,
    Pace,
}

/// Decides what happens to a message now.
pub fn verdict(number: &NumberFacts, message: &MessageFacts<'_>) -> Verdict {
    if message.position == Position::Submitted {
        let hangs = number.delays.hangs;
        let wait = channel_or_database(number).filter(|_| hangs);
        return wait.map_or(Verdict::Send, Verdict::Wait);
    }
    let stop = outside_queue(message.position)
        .or_else(|| number.stop())
        // A prepared message has been counted towards the cap.
        .or_else(|| daily_cap(number).filter(|_| !message.is_prepared));
    if let Some(wait) = stop {
        return Verdict::Wait(wait);
    }
    // Until its turn, a recipient may still take an opt-out back.
    let is_next = message.position == Position::Next;
    if is_next && let Some(event) = ending(message) {
        return Verdict::Settle(event);
    }
    // A copy that loses its row must use up no limit, so its original comes first.
    let in_count = |count, place, denial| match place {
        Place::Denied if is_next => Some(Verdict::Settle(MessageEvent::Failed(denial))),
        Place::Unasked if is_next => Some(Verdict::Wait(Cause::Asking(count).into())),
        Place::Unreadable => Some(Verdict::Wait(Cause::Unreadable(count).into())),
        _ => None,
    };
    let capped = |until| Cause::DailyCap.until(Some(until));
    hold(message)
        .or_else(|| message.capped_until.map(capped))
        .map(Verdict::Wait)
        .or_else(|| in_count(Count::Original, message.original, Failure::ALREADY_SENT))
        .or_else(|| daily_limit(message).map(Verdict::Wait))
        .or_else(|| contact(message))
        .or_else(|| in_count(Count::MarketingCap, message.marketing_cap, Failure::CAPPED))
        .or_else(|| is_next.then_some(Verdict::Send))
        .unwrap_or_else(|| Verdict::Wait(turn(number, message)))
}

impl NumberFacts {
    /// Returns what keeps every message back, so that the actor need not look at any.
    pub fn stop(&self) -> Option<Wait> {
        let stops = [
            (self.is_paused, Cause::Paused),
            (self.node.is_disk_full, Cause::DiskFull),
            (self.node.lacks_lease, Cause::Lease),
            (self.is_offline, Cause::Offline),
            (self.is_moving, Cause::Moving),
            (self.lacks_opt_outs, Cause::OptOutsUnread),
        ];
        if let Some((_, cause)) = stops.into_iter().find(|(applies, _)| *applies) {
            return Some(cause.into());
        }
        match &self.hold {
            Some(hold) if !(self.seeks_trial && hold.is_reviewed()) => {
                Some(Cause::NumberHold.until(Some(hold.until)))
            }
            _ => self.is_probing.then(|| Cause::Outage.until(self.probes_at)),
        }
    }

    /// Whether due messages should be leaving. A number that sends none of them is stalled. Zajil's
    /// own reads and writes are no excuse, because they end within seconds.
    pub fn should_send(&self) -> bool {
        self.stop()
            .is_none_or(|wait| wait.cause == Cause::OptOutsUnread)
            && self.hold.is_none()
            && !self.has_outage
            && !matches!(self.cap, Some(CapWait::Until(_)))
    }
}

impl Cause {
    const fn until(self, until: Option<Timestamp>) -> Wait {
        Wait { cause: self, until }
    }
}

impl From<Cause> for Wait {
    fn from(cause: Cause) -> Self {
        cause.until(None)
    }
}

/// Returns the wait of a message that no sender would take now, whatever the state of its number.
fn outside_queue(position: Position) -> Option<Wait> {
    match position {
        Position::AwaitsReport(until) => Some(Cause::AnswerLost.until(Some(until))),
        Position::NotDue(at) => Some(Cause::Schedule.until(at)),
        Position::BatchPaused => Some(Cause::BatchPaused.into()),
        Position::AwaitsCheck => Some(Cause::AudienceCheck.into()),
        Position::OutsideHours(until) => Some(Cause::SendingHours.until(Some(until))),
        _ => None,
    }
}

fn daily_cap(number: &NumberFacts) -> Option<Wait> {
    Some(match number.cap? {
        CapWait::Until(until) => Cause::DailyCap.until(Some(until)),
        CapWait::Reservation => Cause::CapReservation.into(),
    })
}

fn ending(message: &MessageFacts<'_>) -> Option<MessageEvent> {
    let stopped = match message.obstacle {
        Some(Obstacle::Mark(_)) => MessageEvent::Failed(Failure::of(Reason::NoConsent)),
        _ => MessageEvent::Suppressed,
    };
    let endings = [
        (message.is_too_old_to_resend, MessageEvent::Unknown),
        (message.is_erased, MessageEvent::Cancelled),
        (message.obstacle.is_some(), stopped),
        (message.has_left, MessageEvent::Failed(Failure::MOVED)),
        (message.is_poison, MessageEvent::Failed(Failure::POISON)),
    ];
    endings
        .into_iter()
        .find_map(|(applies, event)| applies.then_some(event))
}

fn hold(message: &MessageFacts<'_>) -> Option<Wait> {
    if let Some(hold) = message.hold {
        return Some(Cause::Hold.until(Some(hold.until)));
    }
    if message.awaits_marks {
        return Some(Cause::Migration.into());
    }
    if message.awaits_clock {
        return Some(Cause::Clock.into());
    }
    if message.awaits_callbacks {
        return Some(Cause::Callbacks.into());
    }
    Some(Cause::Repeats.until(Some(message.repeats_until?)))
}

fn daily_limit(message: &MessageFacts<'_>) -> Option<Wait> {
    let is_next = message.position == Position::Next;
    let full_until = message.full_limit.as_ref().map(|hold| hold.until);
    match message.daily_limit {
        Place::Granted => None,
        Place::Denied if is_next => Some(Cause::DailyLimit.until(full_until)),
        // At its turn, a message asks even a full limit, because its recipient may be counted.
        Place::Unasked if is_next => Some(Cause::Asking(Count::DailyLimit).into()),
        _ if !is_next && full_until.is_some() => Some(Cause::DailyLimit.until(full_until)),
        Place::Unreadable => Some(Cause::Unreadable(Count::DailyLimit).into()),
        Place::Denied | Place::Unasked => None,
    }
}

/// Only a row that could leave is judged, so a group that is refilled at night loses nobody.
fn contact(message: &MessageFacts<'_>) -> Option<Verdict> {
    let is_next = message.position == Position::Next;
    let wait = match (message.contact, message.skip, message.brake) {
        (_, _, Some(cause)) if !is_next => Cause::Brake(cause).into(),
        (Place::Unreadable, ..) => Cause::Unreadable(Count::Contact).into(),
        (Place::Unasked, ..) if is_next => Cause::Asking(Count::Contact).into(),
        (_, Some(reason), _) if is_next => {
            return Some(Verdict::Settle(MessageEvent::Failed(Failure::of(reason))));
        }
        _ => Cause::SendingHours.until(Some(message.closed_until?)),
    };
    Some(Verdict::Wait(wait))
}

/// The database comes first, because a channel that needs it hangs with it.
fn channel_or_database(number: &NumberFacts) -> Option<Wait> {
    if number.delays.is_database_slow {
        Some(Cause::SlowDatabase.into())
    } else if number.has_outage {
        Some(Cause::Outage.until(number.probes_at))
    } else {
        number.delays.hangs.then(|| Cause::Unanswered.into())
    }
}

/// Returns why the turn of a message has not come.
fn turn(number: &NumberFacts, message: &MessageFacts<'_>) -> Wait {
    let delays = number.delays;
    channel_or_database(number).unwrap_or_else(|| match message.position {
        Position::BehindEarlier => Cause::Order.into(),
        Position::RetryAt(at) => Cause::Retry.until(Some(at)),
        Position::DelayedUntil(at) => Cause::Schedule.until(at),
        _ if delays.stuck_for >= STALLED_AFTER => Cause::Stalled.into(),
        _ if message.has_batch_rate => Cause::BatchRate.into(),
        _ if delays.is_slowed => Cause::Slowed.until(message.paced_at),
        _ => Cause::Pace.until(message.paced_at),
    })
}

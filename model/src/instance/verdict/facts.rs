//! What a verdict needs to know about a number and a message. The default of each fact is the value
//! that keeps nothing back. Collecting the facts allocates nothing, because every send needs them.

use std::time::Duration;

use crate::batch::turn::brake::BrakeCause;
use crate::instance::hold::Hold;
use crate::instance::pace::CapWait;
use crate::message::refusal::Reason;
use crate::opt_outs::suppression::Obstacle;
use crate::time::Timestamp;

/// Facts that concern all messages of a number.
#[derive(Clone, Debug, Default)]
pub struct NumberFacts {
    pub node: NodeFacts,
    /// Paused by its account, suspended by the operator, or held after a restore.
    pub is_paused: bool,
    /// The number has no session, or its channel has just reported that it cannot send.
    pub is_offline: bool,
    /// The actor of the number is about to stop, or has not started yet.
    pub is_moving: bool,
    /// The opt-outs of the account have not been read yet.
    pub lacks_opt_outs: bool,
    /// The hold of the whole number or its business account.
    pub hold: Option<Hold>,
    /// Whether one message may pass a reviewed hold as a [trial](crate::instance::trial).
    pub seeks_trial: bool,
    /// Attempts end without an outcome, so at most one message is in flight.
    pub has_outage: bool,
    /// During an outage: nothing is sent until a probe succeeds.
    pub is_probing: bool,
    pub probes_at: Option<Timestamp>,
    pub cap: Option<CapWait>,
    pub delays: Delays,
}

/// Facts that nobody reports to an actor, so that it reads them once in each turn.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeFacts {
    pub is_disk_full: bool,
    /// The database has not confirmed lately that this node still owns the number, and that it
    /// knows all [barriers](crate::cluster::barrier::log).
    pub lacks_lease: bool,
}

impl NodeFacts {
    pub const fn may_send(self) -> bool {
        !self.is_disk_full && !self.lacks_lease
    }
}

/// Why turns come more slowly than the rate allows. These facts never stop a message whose turn has
/// come, so sending leaves them at their default.
#[derive(Clone, Copy, Debug, Default)]
pub struct Delays {
    /// The database has confirmed no attempt or outcome for seconds.
    pub is_database_slow: bool,
    /// Attempts are in flight, and the channel has answered none for seconds.
    pub hangs: bool,
    /// How long messages have been due without any of them leaving.
    pub stuck_for: Duration,
    /// Sending pauses now and then, because callbacks back up.
    pub is_slowed: bool,
}

/// Facts about one message, or about all rows of a batch.
#[derive(Clone, Debug, Default)]
pub struct MessageFacts<'a> {
    pub position: Position,
    /// Whether its attempt is recorded, so that only the submission is left.
    pub is_prepared: bool,
    /// An earlier attempt has no outcome, and the channel would no longer detect a repetition.
    pub is_too_old_to_resend: bool,
    pub is_erased: bool,
    /// The person for whom the message was meant has left its phone number.
    pub has_left: bool,
    pub obstacle: Option<Obstacle>,
    /// The message has crashed the actor repeatedly.
    pub is_poison: bool,
    /// The hold that affects the message, unless it is the trial.
    pub hold: Option<&'a Hold>,
    /// The message is marketing, callbacks have stopped, and it is not the trial.
    pub awaits_callbacks: bool,
    /// The message is marketing, and the migration has still to enter the marks of contacts.
    pub awaits_marks: bool,
    /// It is a row of a batch, and the clock is in doubt.
    pub awaits_clock: bool,
    /// The message is marketing, and missed STOPs may be repeated until this time.
    pub repeats_until: Option<Timestamp>,
    /// It is a row of a batch, and the rest of the daily cap is kept for single messages until then.
    pub capped_until: Option<Timestamp>,
    pub original: Place,
    pub daily_limit: Place,
    /// The hold that shows the daily limit, if no further person may be added.
    pub full_limit: Option<Hold>,
    /// Whether the row has its [verdict](crate::batch::turn). Never `Denied`.
    pub contact: Place,
    /// Why that verdict skips the row.
    pub skip: Option<Reason>,
    /// The row's queue is open, but its own time zone opens only at this time.
    pub closed_until: Option<Timestamp>,
    pub brake: Option<BrakeCause>,
    pub marketing_cap: Place,
    /// Whether the batch of the message has a rate of its own.
    pub has_batch_rate: bool,
    /// When the rate of the number allows the message, if that is known.
    pub paced_at: Option<Timestamp>,
}

/// Where a message is on its way to the channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Position {
    /// Its `send_at` has not come.
    NotDue(Option<Timestamp>),
    /// Its batch does not run.
    BatchPaused,
    /// Its batch has to check its audience first.
    AwaitsCheck,
    OutsideHours(Timestamp),
    /// An earlier message to the same recipient comes first.
    BehindEarlier,
    /// The channel refused the last attempt.
    RetryAt(Timestamp),
    /// The message is looked at again at this time.
    DelayedUntil(Option<Timestamp>),
    /// Other messages come first, or the rate does not allow it yet.
    Queued,
    /// Its turn has come.
    #[default]
    Next,
    Submitted,
    /// The answer to its last attempt was lost. The channel may report the outcome until this time.
    AwaitsReport(Timestamp),
}

/// A count of messages in which each needs a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Count {
    /// The copies of one row in the [attempts](crate::batch::attempts) of a campaign. They share a
    /// single place.
    Original,
    DailyLimit,
    /// Counts nothing, but is asked in the same way: the [verdict](crate::batch::turn) on a row.
    Contact,
    MarketingCap,
}

/// What is known about the place of a message in a [`Count`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Place {
    /// The message has a place, or needs none.
    #[default]
    Granted,
    /// The message has not asked yet, or the answer is on its way.
    Unasked,
    /// Requests to the count fail, or are slow.
    Unreadable,
    Denied,
}

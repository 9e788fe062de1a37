//! Decides what a restored store may still send.
//!
//! The installation went on after its backup. What was *due* before the restore may have left. A
//! batch may also have been started or retried by hand, so each is *unconfirmed* until the operator
//! or the old store says what has happened to it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::batch::hours::LocalHours;
use crate::batch::{Batch, BatchState};
use crate::id::{BatchId, MessageId};
use crate::message::lifecycle::{MessageEvent, MessageState, Outcome, Status};
use crate::message::{Chunk, Message};
use crate::time::Timestamp;

pub mod earlier;
pub mod missing;

/// The source of a carry-over that is complete when the node knows all that the old store knows.
pub const OUTCOMES_SOURCE: &str = "outcomes";

/// The hold of sending after a restore or an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestoreHold {
    pub restored_at: Timestamp,
    /// Unknown for a database.
    pub backup_at: Option<Timestamp>,
    pub is_import: bool,
    /// Whether a carry-over has brought all that the old store knows.
    pub is_carried_over: bool,
}

/// What is open about an unconfirmed batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Doubt {
    /// The time that the backup lacks, and in which the batch sent by itself. `None` after the
    /// release, which has decided about these rows.
    pub due: Option<(Timestamp, Timestamp)>,
    /// Whether it is paused only because of the restore.
    pub resumes: bool,
    /// Whether only an import has raised the doubt.
    pub is_imported: bool,
    /// Whether a retry has sent rows that the store lacks. Only [earlier] carry-overs, which did not
    /// bring later batches, have stored this.
    pub is_retried: bool,
}

/// What a release does with an unsettled message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Keep,
    /// Keep it, but never report it as not sent.
    Repeat,
    Unknown,
}

/// The unsettled messages of a release, by what it does with them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub unknown: u64,
    /// Messages that are kept, and need no confirmation. No opt-out or erasure stops them.
    pub to_send: u64,
    /// The recipients of `to_send`.
    pub people: usize,
    /// Messages that are kept although they may have left.
    pub repeated: u64,
}

/// What a carry-over has brought that the store did not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CarriedOver {
    /// In these three, a person counts once for each of their addresses.
    pub opt_outs: usize,
    pub opt_ins: usize,
    pub erasures: usize,
    /// Messages of the backup that got a later outcome.
    pub outcomes: usize,
    /// Messages that were accepted after the backup.
    pub messages: usize,
    /// Later messages that cannot be added, because they are damaged or their ids are in use.
    pub lost: usize,
    /// The batches of the lost messages.
    pub lost_from: BTreeSet<BatchId>,
}

impl CarriedOver {
    pub fn add(&mut self, other: Self) {
        self.opt_outs += other.opt_outs;
        self.opt_ins += other.opt_ins;
        self.erasures += other.erasures;
        self.outcomes += other.outcomes;
        self.messages += other.messages;
        self.lost += other.lost;
        self.lost_from.extend(other.lost_from);
    }
}

impl RestoreHold {
    /// Whether a message is no row of a batch, and may have left since the backup.
    pub fn was_due(self, chunk: &Chunk, message: &Message) -> bool {
        let is_open = !self.is_carried_over && chunk.queue.batch().is_none();
        is_open && message.due_at(chunk.created_at) <= self.lost_until()
    }

    /// Returns the doubt about a batch of the backup, which may have one of an earlier restore.
    pub fn doubt(self, life: &Batch, start_at: Option<Timestamp>) -> Doubt {
        let (earlier, until) = (life.doubt.unwrap_or_default(), self.lost_until());
        let start = match life.state {
            BatchState::Running => life.started_at,
            BatchState::Draft => start_at.filter(|at| *at <= until),
            BatchState::Paused | BatchState::Finished | BatchState::Cancelled => None,
        };
        let from = start.map(|start| start.max(self.backup_at.unwrap_or(start)));
        let from = earlier.due.map(|(from, _)| from).or(from);
        let due = from.map(|from| (from, until));
        let is_imported = self.is_import && life.doubt.is_none_or(|doubt| doubt.is_imported);
        Doubt {
            due,
            is_imported,
            ..earlier
        }
    }

    /// After an import, `resend` states that nothing has happened since the export.
    pub const fn fate(self, was_due: bool, resend: bool) -> Fate {
        match (was_due && !(self.is_import && resend), resend) {
            (false, _) => Fate::Keep,
            (true, true) => Fate::Repeat,
            (true, false) => Fate::Unknown,
        }
    }

    /// Whether the limits do not count all that was sent before the restore.
    pub const fn lacks_counts(self, resend: bool) -> bool {
        !(self.is_carried_over || (self.is_import && resend))
    }

    /// Returns until when the old installation may have run. The clock of a new machine may be behind.
    pub fn lost_until(self) -> Timestamp {
        self.restored_at.max(self.backup_at.unwrap_or_default())
    }
}

impl Doubt {
    /// Whether the batch is still unconfirmed after a release.
    pub const fn outlasts(self, resend: bool) -> bool {
        !(self.is_imported && resend)
    }

    /// Whether rows with these sending hours may have left without a further command.
    pub fn was_due(self, hours: Option<LocalHours>) -> bool {
        self.due.is_some_and(|(from, until)| {
            let opens_at = hours.and_then(|hours| hours.span(from).opens_at());
            opens_at.is_none_or(|at| at <= until)
        })
    }
}

/// Returns what no outcome tells about a message in the old store: its attempts, and when it is
/// due. The state is unsettled, and [`carried_outcomes`] lead from there to the end.
pub fn before_outcomes(old: &MessageState) -> MessageState {
    if old.discarded {
        return *old;
    }
    if !old.status.is_settled() {
        return *old;
    }
    MessageState {
        attempts: old.attempts,
        forgiven: old.forgiven,
        doubtful: old.doubtful,
        first_attempt_at: old.first_attempt_at,
        ..MessageState::default()
    }
}

/// Returns the outcomes that give a restored message the state that it has in the old store, with
/// the days on which it counts there.
///
/// The list is empty if the old store knows neither a later status nor a further result, such as a
/// reply. That includes a message that has certainly not left, and still waits.
pub fn carried_outcomes(
    id: MessageId,
    restored: &MessageState,
    old: &MessageState,
    now: Timestamp,
) -> Vec<Outcome> {
    let (mut outcomes, mut merged) = (outcomes_of(id, old, now), *restored);
    if old.status.is_settled() || old.results.charge.is_some() {
        let (at, event) = (now, old.dating_event());
        outcomes.push(Outcome { id, at, event });
    }
    for outcome in &outcomes {
        merged.apply(outcome.event, outcome.at);
    }
    let has_new_result = merged.results.since(restored.results).next().is_some();
    let has_new_text = merged.has_changed_text != restored.has_changed_text;
    if merged.status != restored.status
        || has_new_result
        || has_new_text
        || merged.days != restored.days
    {
        outcomes
    } else {
        Vec::new()
    }
}

/// Returns outcomes that lead from a waiting message to the given state.
fn outcomes_of(id: MessageId, old: &MessageState, now: Timestamp) -> Vec<Outcome> {
    let end = match old.status {
        Status::Sent | Status::Delivered | Status::Read => None,
        _ if old.may_have_been_sent() => Some(MessageEvent::Unknown),
        Status::Processing | Status::Unknown => Some(MessageEvent::Unknown),
        Status::Scheduled | Status::Pending => None,
        Status::Failed if old.by_channel => old.failure.map(MessageEvent::Rejected),
        Status::Failed => old.failure.map(MessageEvent::Failed),
        Status::Expired => Some(MessageEvent::Expired),
        Status::Cancelled => Some(MessageEvent::Cancelled),
        Status::Suppressed => Some(MessageEvent::Suppressed),
    };
    let sent_at = old.sent_at.filter(|_| end != Some(MessageEvent::Unknown));
    let ack = if old.held_back {
        MessageEvent::HeldBack
    } else {
        MessageEvent::Acked
    };
    let events = [
        old.has_changed_text
            .then_some((now, MessageEvent::TextChanged)),
        sent_at.map(|at| (at, ack)),
        old.delivered_at.map(|at| (at, MessageEvent::Delivered)),
        old.read_at.map(|at| (at, MessageEvent::Read)),
        end.map(|event| (old.ended_at.unwrap_or(now), event)),
    ];
    let results = old.results.all().map(|result| {
        let at = old.results.time_for(result).unwrap_or(now);
        (at, MessageEvent::Result(result))
    });
    let events = events.into_iter().flatten().chain(results);
    events
        .map(|(at, event)| Outcome { id, at, event })
        .collect()
}

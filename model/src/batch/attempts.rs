//! The attempts of a campaign, and which of their messages may send a row.
//!
//! A message settles once, so an unsent row is sent again as a copy in another batch: a retry, or a
//! follow-up whose audience takes the row. Such a batch is an *attempt*, and the row of the first
//! batch is the *original* of all its copies. A batch that sends the same message to everybody whom
//! the first has not reached is an attempt too. Its rows find their originals by their people.
//!
//! Any other batch that takes rows of a campaign is a *reminder* of it, with results of its own.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::retry::Selection;
use crate::id::{BatchId, MessageId};
use crate::message::lifecycle::{MessageState, Status};
use crate::message::refusal::Failure;
use crate::opt_outs::marketing_cap::frees_place;
use crate::time::Timestamp;

/// Maximum length of each list of [`Relatives`]: five times the retries that a batch can have.
/// Further follow-ups are not listed, but their rows are still sent only once.
pub const MAX_ATTEMPTS: usize = 100;

/// Time after a reminder in which its person does not get the same message from another one. A
/// repetition within a day is nearly always a mistake, such as two colleagues with the same idea.
pub const REMINDER_GAP: Duration = Duration::from_hours(24);

/// Number of copies that are remembered for an original. A copy is added only when all earlier ones
/// are unsent, so the older ones matter only if the channel delivers one after its failure.
const MAX_HOLDERS: usize = 20;

/// The batches with which a batch shares rows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relatives {
    /// The batches of which this one is an attempt, beginning with the first batch.
    pub ancestors: Vec<BatchId>,
    /// Its attempts and the attempts of those, oldest first.
    pub attempts: Vec<Attempt>,
    /// The latest reminders of the batch and of its attempts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reminders: BTreeSet<BatchId>,
    /// Those reminders, and their attempts, that may have sent within the [`REMINDER_GAP`], or may
    /// still send. Every group of a reminder's rows reads them, so the others are removed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub recent_reminders: BTreeSet<BatchId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub batch: BatchId,
    /// What the attempt has asked for, if it is a retry of the batch that lists it.
    pub selection: Option<Selection>,
}

/// How far a message has brought its row. Of all messages of a row, the one with the highest
/// standing counts, and among equals the one of the latest attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// The message has left its row to another: it was skipped as already sent, or its batch was
    /// cancelled before the start.
    GivenBack,
    /// The message has ended, and has certainly not reached the person.
    Unsent,
    Waiting,
    PerhapsSent,
    Sent,
    Delivered,
    Read,
}

/// What does not keep a copy from being sent, although it would keep other copies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tolerance {
    /// Messages that became `unknown` by this time, because the sender has accepted that risk.
    pub unknown_until: Option<Timestamp>,
    /// An original that still waits, because it has to become a holder itself before it leaves.
    pub waiting_original: bool,
    /// Messages that have left by this time. Set only if the rows of reminders compete.
    pub sent_until: Option<Timestamp>,
}

impl Relatives {
    pub fn add_attempt(&mut self, attempt: Attempt) {
        let is_listed = self.attempt_ids().any(|listed| listed == attempt.batch);
        if !is_listed && self.attempts.len() < MAX_ATTEMPTS {
            self.attempts.push(attempt);
        }
    }

    /// Adds a reminder, or else an attempt of one.
    pub fn add_reminder(&mut self, id: BatchId, is_attempt: bool) {
        self.reminders.extend((!is_attempt).then_some(id));
        self.recent_reminders.insert(id);
        for ids in [&mut self.reminders, &mut self.recent_reminders] {
            if ids.len() > MAX_ATTEMPTS {
                ids.pop_first();
            }
        }
    }

    /// Adds a source of the batch, which is the last of `line`, and the ancestors of that source.
    pub fn add_ancestors(&mut self, line: &[BatchId]) {
        let known = &mut self.ancestors;
        let source = known.iter().position(|id| Some(id) == line.last());
        let at = source.unwrap_or(known.len());
        let new = Vec::from_iter(line.iter().copied().filter(|id| !known.contains(id)));
        known.splice(at..at, new);
        known.truncate(MAX_ATTEMPTS);
    }

    pub fn attempt_ids(&self) -> impl Iterator<Item = BatchId> {
        self.attempts.iter().map(|attempt| attempt.batch)
    }

    /// Returns the attempts that are retries of this very batch.
    pub fn retries(&self) -> impl Iterator<Item = &Attempt> {
        let attempts = self.attempts.iter();
        attempts.filter(|attempt| attempt.selection.is_some())
    }
}

impl Standing {
    pub fn of(state: &MessageState) -> Self {
        match state.status {
            Status::Read => Self::Read,
            Status::Delivered => Self::Delivered,
            Status::Sent => Self::Sent,
            status if !status.is_settled() => Self::Waiting,
            _ if !frees_place(state) => Self::PerhapsSent,
            _ if state.final_failure() == Some(Failure::ALREADY_SENT) => Self::GivenBack,
            _ => Self::Unsent,
        }
    }

    /// Whether the message keeps no other message from sending its row.
    pub fn is_free(self) -> bool {
        self <= Self::Unsent
    }
}

/// Decides whether a copy may be sent, and if so, adds it to the `holders` of its original: the
/// copies that were allowed before. A copy that asks again is judged again.
///
/// `state` returns `None` for a message that is not stored. An original is deleted only by
/// retention, long after any report about it. A holder may be missing after a restore, and then
/// counts as sent.
pub fn hold_row(
    copy: MessageId,
    original: MessageId,
    tolerance: Tolerance,
    holders: &mut Vec<MessageId>,
    state: impl Fn(MessageId) -> Option<MessageState>,
) -> bool {
    let has_let_go = |state: MessageState| {
        let arrived_at = state.delivered_at.or(state.read_at);
        let left_at = state.sent_at.or(arrived_at).or(state.ended_at);
        Standing::of(&state).is_free()
            || left_at.is_some_and(|at| Some(at) <= tolerance.sent_until)
            || (state.status == Status::Unknown && state.ended_at <= tolerance.unknown_until)
    };
    let is_original_free = state(original).is_none_or(|state| {
        has_let_go(state) || (tolerance.waiting_original && !state.status.is_settled())
    });
    let mut others = holders.iter().filter(|holder| **holder != copy);
    let is_free = is_original_free && others.all(|holder| state(*holder).is_some_and(has_let_go));
    if is_free && !holders.contains(&copy) {
        holders.push(copy);
        holders.drain(..holders.len().saturating_sub(MAX_HOLDERS));
    }
    is_free
}

/// Pairs the rows that one person has in two batches, such as a reminder for each of two children.
/// Returns the position in `other` of the row that stands for `own[row]`. Rows are paired by their
/// content, or by their order if the batches have no content in common.
pub fn counterpart<T: PartialEq>(own: &[T], row: usize, other: &[T]) -> Option<usize> {
    if !own.iter().any(|content| other.contains(content)) {
        return (row < other.len()).then_some(row);
    }
    let earlier = own[..row].iter().filter(|content| **content == own[row]);
    (0..other.len())
        .filter(|at| other[*at] == own[row])
        .nth(earlier.count())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::lifecycle::MessageEvent;
    use crate::message::refusal::Reason;

    const fn message(number: u64) -> MessageId {
        MessageId::new(number).unwrap()
    }

    fn state(status: Status) -> MessageState {
        MessageState {
            status,
            ended_at: Some(Timestamp::from_seconds(10)),
            ..MessageState::default()
        }
    }

    #[test]
    fn copy_needs_the_original_and_all_holders_to_be_unsent() {
        use Status::{Delivered, Expired, Pending, Sent, Unknown};
        let (original, holder, copy) = (message(1), message(2), message(3));
        let strict = Tolerance::default();
        let unknown_until = |seconds| Tolerance {
            unknown_until: Some(Timestamp::from_seconds(seconds)),
            ..strict
        };
        let waiting = Tolerance {
            waiting_original: true,
            ..strict
        };
        let sent_until = |seconds| Tolerance {
            sent_until: Some(Timestamp::from_seconds(seconds)),
            ..waiting
        };
        for (of_original, of_holder, tolerance, is_allowed) in [
            (Some(Delivered), Some(Unknown), sent_until(10), true),
            (Some(Delivered), Some(Expired), sent_until(9), false),
            (Some(Pending), Some(Unknown), sent_until(9), false),
            (Some(Expired), Some(Expired), strict, true),
            (None, Some(Expired), strict, true),
            (Some(Delivered), Some(Expired), strict, false),
            (Some(Pending), Some(Expired), strict, false),
            (Some(Expired), Some(Pending), strict, false),
            (Some(Expired), Some(Unknown), strict, false),
            (Some(Expired), Some(Sent), strict, false),
            (Some(Expired), None, strict, false),
            (Some(Unknown), Some(Unknown), unknown_until(10), true),
            (Some(Expired), Some(Unknown), unknown_until(9), false),
            (Some(Delivered), Some(Expired), unknown_until(10), false),
            (Some(Pending), Some(Expired), waiting, true),
            (Some(Pending), Some(Pending), waiting, false),
        ] {
            let mut holders = vec![holder];
            let state = |id| match id {
                _ if id == original => of_original.map(state),
                _ if id == holder => of_holder.map(state),
                _ => Some(state(Pending)),
            };

            for _ in 0..2 {
                assert_eq!(
                    hold_row(copy, original, tolerance, &mut holders, state),
                    is_allowed
                );
            }

            assert_eq!(holders.len(), 1 + usize::from(is_allowed));
        }
    }

    #[test]
    fn rows_of_a_person_are_paired_by_content_or_order() {
        for (own, other, pairs) in [
            ("ab", "ba", [Some(1), Some(0)]),
            ("ab", "b", [None, Some(0)]),
            ("aa", "baa", [Some(1), Some(2)]),
            ("ab", "x", [Some(0), None]),
        ] {
            let found = [0, 1].map(|row| counterpart(own.as_bytes(), row, other.as_bytes()));
            assert_eq!(found, pairs, "{own} and {other}");
        }
    }

    #[test]
    fn only_the_latest_holders_are_remembered() {
        let mut holders = Vec::new();

        for copy in 2..100 {
            hold_row(
                message(copy),
                message(1),
                Tolerance::default(),
                &mut holders,
                |_| Some(state(Status::Expired)),
            );
        }

        assert_eq!(holders, Vec::from_iter((80..100).map(message)));
    }

    #[test]
    fn failure_after_a_lost_response_counts_as_perhaps_sent() {
        use MessageEvent::{Attempt, Failed, Rejected, Unknown};
        let dropped = Rejected(Failure::of(Reason::Dropped));
        for (events, standing) in [
            (vec![Attempt(1)], Standing::Waiting),
            (vec![Attempt(1), dropped], Standing::Unsent),
            (vec![Attempt(1), Attempt(2), dropped], Standing::PerhapsSent),
            (vec![Attempt(1), Unknown], Standing::PerhapsSent),
            (vec![Failed(Failure::ALREADY_SENT)], Standing::GivenBack),
        ] {
            let mut state = MessageState::default();
            for event in &events {
                state.apply(*event, Timestamp::default());
            }

            assert_eq!(Standing::of(&state), standing, "{events:?}");
        }
    }

    #[test]
    fn only_the_latest_reminders_are_listed() {
        let (mut relatives, id) = (Relatives::default(), |number| BatchId::new(number).unwrap());

        for number in (1..=120).chain([1, 120]) {
            relatives.add_reminder(id(number), false);
        }

        assert_eq!(relatives.reminders, (21..=120).map(id).collect());
    }

    #[test]
    fn first_batch_leads_the_ancestors_in_any_order_of_links() {
        let [first, retry, other] = [1, 2, 3].map(|number| BatchId::new(number).unwrap());
        let mut relatives = Relatives::default();

        for line in [&[retry][..], &[first, retry], &[first, other]] {
            relatives.add_ancestors(line);
        }

        assert_eq!(relatives.ancestors, [first, retry, other]);
    }
}

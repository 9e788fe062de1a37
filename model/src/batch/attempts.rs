//! The attempts of a campaign, and which of their messages may send a row.
//!
//! A message settles once, so an unsent row is sent again as a copy in another batch: a retry, or a
//! follow-up whose audience takes the row. Such a batch is an *attempt*, and the row of the first
//! batch is the *original* of all its copies.

use serde::{Deserialize, Serialize};

use super::retry::Selection;
use crate::id::{BatchId, MessageId};
use crate::lifecycle::{MessageState, Status};
use crate::marketing_cap::frees_place;
use crate::refusal::Failure;

/// Maximum length of each list of [`Relatives`]: five times the retries that a batch can have.
/// Further follow-ups are not listed, but their rows are still sent only once.
pub const MAX_ATTEMPTS: usize = 100;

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

impl Relatives {
    pub fn add_attempt(&mut self, attempt: Attempt) {
        let is_listed = self.attempt_ids().any(|listed| listed == attempt.batch);
        if !is_listed && self.attempts.len() < MAX_ATTEMPTS {
            self.attempts.push(attempt);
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
/// `standing` returns `None` for a message that is not stored. An original is deleted only by
/// retention, long after any report about it. A holder may be missing after a restore, and then
/// counts as sent.
pub fn hold_row(
    copy: MessageId,
    original: MessageId,
    holders: &mut Vec<MessageId>,
    standing: impl Fn(MessageId) -> Option<Standing>,
) -> bool {
    let has_let_go =
        |holder: &MessageId| *holder == copy || standing(*holder).is_some_and(Standing::is_free);
    let is_free =
        standing(original).is_none_or(Standing::is_free) && holders.iter().all(has_let_go);
    if is_free && !holders.contains(&copy) {
        holders.push(copy);
        holders.drain(..holders.len().saturating_sub(MAX_HOLDERS));
    }
    is_free
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lifecycle::MessageEvent;
    use crate::refusal::Reason;
    use crate::time::Timestamp;

    const fn message(number: u64) -> MessageId {
        MessageId::new(number).unwrap()
    }

    #[test]
    fn copy_needs_the_original_and_all_holders_to_be_unsent() {
        use Standing::{Delivered, PerhapsSent, Sent, Unsent, Waiting};
        let (original, holder, copy) = (message(1), message(2), message(3));
        for (of_original, of_holder, is_allowed) in [
            (Some(Unsent), Some(Unsent), true),
            (None, Some(Unsent), true),
            (Some(Delivered), Some(Unsent), false),
            (Some(Unsent), Some(Waiting), false),
            (Some(Unsent), Some(PerhapsSent), false),
            (Some(Unsent), Some(Sent), false),
            (Some(Unsent), None, false),
        ] {
            let mut holders = vec![holder];
            let standing = |id| match id {
                _ if id == original => of_original,
                _ if id == holder => of_holder,
                _ => Some(Waiting),
            };

            for _ in 0..2 {
                assert_eq!(hold_row(copy, original, &mut holders, standing), is_allowed);
            }

            assert_eq!(holders.len(), 1 + usize::from(is_allowed));
        }
    }

    #[test]
    fn only_the_latest_holders_are_remembered() {
        let mut holders = Vec::new();

        for copy in 2..100 {
            hold_row(message(copy), message(1), &mut holders, |_| {
                Some(Standing::Unsent)
            });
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
    fn first_batch_leads_the_ancestors_in_any_order_of_links() {
        let [first, retry, other] = [1, 2, 3].map(|number| BatchId::new(number).unwrap());
        let mut relatives = Relatives::default();

        for line in [&[retry][..], &[first, retry], &[first, other]] {
            relatives.add_ancestors(line);
        }

        assert_eq!(relatives.ancestors, [first, retry, other]);
    }
}

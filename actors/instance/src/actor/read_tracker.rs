//! Tracks reads of the store that are in progress, and the messages that they may return in an
//! outdated state.
//!
//! A read may return data from before the latest writes. So when a message leaves its queue, the
//! actor remembers the message until all reads have ended that may still return it.

use std::collections::{BTreeSet, VecDeque};

use rustc_hash::FxHashSet;
use zajil_model::id::MessageId;

/// If the actor remembers more messages than this, it waits for each append result, so that it can
/// forget messages soon.
const MAX_REMEMBERED: usize = 1_024;

/// Number of a read. A later read has a higher number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ReadId(u64);

#[derive(Debug, Default)]
pub(super) struct ReadTracker {
    last: ReadId,
    in_progress: BTreeSet<ReadId>,
    /// Messages that have left their queue, but that reads may still return.
    gone: FxHashSet<MessageId>,
    /// Messages of `gone` whose outcome is durable, each with the newest read that may still return
    /// it.
    durable: VecDeque<(ReadId, MessageId)>,
}

impl ReadTracker {
    pub(super) fn begin(&mut self) -> ReadId {
        self.last = ReadId(self.last.0 + 1);
        self.in_progress.insert(self.last);
        self.last
    }

    /// Ends a read whose result was processed.
    pub(super) fn end(&mut self, read: ReadId) {
        self.in_progress.remove(&read);
        self.forget_durable();
    }

    /// Remembers that a message has left its queue. Returns `false` if that was known.
    pub(super) fn remember(&mut self, id: MessageId) -> bool {
        self.gone.insert(id)
    }

    /// Forgets messages whose outcome is durable, as soon as no read can return them.
    pub(super) fn on_durable(&mut self, ids: impl IntoIterator<Item = MessageId>) {
        let last = self.last;
        self.durable.extend(ids.into_iter().map(|id| (last, id)));
        self.forget_durable();
    }

    /// Whether a message that a read returned has already left its queue.
    pub(super) fn is_gone(&self, id: MessageId) -> bool {
        self.gone.contains(&id)
    }

    /// Number of messages that have left their queue, but that reads may still return.
    pub(super) fn gone_count(&self) -> usize {
        self.gone.len()
    }

    pub(super) fn remembers_many(&self) -> bool {
        self.gone.len() > MAX_REMEMBERED
    }

    fn forget_durable(&mut self) {
        while let Some((last, id)) = self.durable.front().copied()
            && self.in_progress.first().is_none_or(|oldest| *oldest > last)
        {
            self.durable.pop_front();
            self.gone.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_forgotten_after_all_reads_that_may_return_it() {
        let id = MessageId::new(7).unwrap();
        let mut reads = ReadTracker::default();
        let before = reads.begin();
        assert!(reads.remember(id));
        assert!(!reads.remember(id), "it is known");
        let meanwhile = reads.begin();

        reads.on_durable(vec![id]);
        let after = reads.begin();
        reads.end(before);
        assert!(reads.is_gone(id));

        reads.end(meanwhile);
        assert!(!reads.is_gone(id));
        reads.end(after);
    }
}

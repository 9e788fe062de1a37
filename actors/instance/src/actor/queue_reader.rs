//! Reader of one message queue in the log: its position, and the merge with new messages from
//! requests.
//!
//! Messages arrive in two ways that overlap: the actor reads the log, and requests send the actor
//! the messages that they have just stored. The reader passes each message on once, and keeps the
//! messages to one recipient in the order of acceptance.
//!
//! Messages whose ids were reserved in advance can be out of order: they may be stored after
//! messages with higher ids that were already read
//! (`docs/internals/decisions/0001-accepting-bypasses-the-mailbox.md`).

use std::sync::Arc;

use rustc_hash::FxHashSet;
use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Chunk, Queue};
use zajil_model::time::Timestamp;
use zajil_storage::QueuedChunk;

use crate::actor::expiry_index::{ExpiryIndex, IdRange};

/// Expiry of ranges that have to be read as soon as possible.
const SOON: Timestamp = Timestamp::from_micros(0);

/// Lowest possible id.
const FIRST: MessageId = match MessageId::new(1) {
    Some(id) => id,
    None => panic!("1 is an id"),
};

/// Highest possible id.
pub(super) const LAST: MessageId = match MessageId::new((1 << 53) - 1) {
    Some(id) => id,
    None => panic!("2^53 - 1 is an id"),
};

/// Order of the chunks (messages that were accepted together) that requests send to the actor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChunkOrder {
    InOrder,
    /// The ids may be lower than those of messages that were already read.
    OutOfOrder,
}

/// A read that the actor has to start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueRead {
    pub(super) queue: Queue,
    pub(super) generation: u32,
    pub(super) after: Option<MessageId>,
    /// Maximum number of messages.
    pub(super) room: usize,
}

/// Result of a read, merged with the chunks that requests sent during it.
#[derive(Debug, Default)]
pub(super) struct MergedRead {
    /// Chunks to enqueue, in this order. Chunks from requests have no message states, because their
    /// messages are new.
    pub(super) chunks: Vec<QueuedChunk>,
    /// After the first read of a queue: the range that is still unread. The expiry index does not
    /// cover it yet.
    pub(super) unindexed: Option<IdRange>,
}

#[derive(Debug, Default)]
pub(super) struct QueueReader {
    /// Id up to which all messages were passed on.
    after: Option<MessageId>,
    at_end: bool,
    reading: bool,
    /// Whether the queue has grown during a read, which may have missed that.
    has_grown: bool,
    /// Chunks that requests sent during a read.
    stash: Vec<(Arc<Chunk>, ChunkOrder)>,
    /// First ids of the chunks in the last read. Requests may send the same chunks.
    seen: FxHashSet<MessageId>,
    /// Number of restarts. Results of reads that began before the last restart are dropped.
    generation: u32,
    /// Number of unread messages that the last owner may have submitted. They are among the oldest.
    unseen: u64,
    /// Expiries of the messages that were not read.
    expiries: ExpiryIndex,
    /// Whether `expiries` covers all messages that were not read.
    indexed: bool,
}

impl QueueReader {
    pub(super) const fn is_reading(&self) -> bool {
        self.reading
    }

    pub(super) const fn is_at_end(&self) -> bool {
        self.at_end
    }

    pub(super) fn set_unseen(&mut self, messages: u64) {
        self.unseen = messages;
    }

    pub(super) const fn has_unseen(&self) -> bool {
        self.unseen > 0
    }

    /// Whether all messages were read that the last owner may have submitted.
    pub(super) const fn has_read_attempts(&self) -> bool {
        self.indexed && (self.unseen == 0 || self.at_end)
    }

    /// Processes a chunk that a request sent. Returns it if its messages are to be enqueued now.
    pub(super) fn receive(&mut self, chunk: Arc<Chunk>, order: ChunkOrder) -> Option<Arc<Chunk>> {
        if self.reading {
            self.stash.push((chunk, order));
            return None;
        }
        if self.after.is_some_and(|after| chunk.first <= after) {
            // A read has already returned the chunk, unless the chunk is out of order.
            let is_new = order == ChunkOrder::OutOfOrder && !self.seen.contains(&chunk.first);
            return is_new.then_some(chunk);
        }
        if !self.at_end {
            // A later read returns the chunk.
            self.expiries.insert_chunk(&chunk);
            return None;
        }
        self.after = Some(chunk.last());
        Some(chunk)
    }

    pub(super) fn begin_read(&mut self, queue: Queue, room: usize) -> QueueRead {
        (self.reading, self.has_grown) = (true, false);
        QueueRead {
            queue,
            generation: self.generation,
            after: self.after,
            room,
        }
    }

    /// Whether the result of a read is still valid. It is not if the reader was restarted
    /// meanwhile.
    pub(super) const fn is_current(&self, generation: u32) -> bool {
        self.generation == generation
    }

    /// Processes the chunks that a read returned. The queue continues after `next`, if there is
    /// more.
    ///
    /// `late` is the lowest id that was stored out of order and not sent to the actor, because the
    /// actor had no room for more messages. The reader goes back to this id. If it is lower than
    /// the start of this read, the result of the read is dropped, so that the late message is sent
    /// first. The client may have waited until the late message was accepted before it sent the
    /// messages of the read.
    pub(super) fn on_read(
        &mut self,
        chunks: Vec<QueuedChunk>,
        next: Option<MessageId>,
        late: Option<MessageId>,
    ) -> MergedRead {
        let mut merged = MergedRead::default();
        let mut stash = self.end_read();
        // Remove the chunks that the previous read has already returned.
        stash.retain(|(chunk, _)| !self.seen.contains(&chunk.first));
        if late.is_none_or(|late| Some(late) > self.after) {
            merged.unindexed = self.advance(&chunks, next);
            merged.chunks = chunks;
        }
        if let Some(late) = late {
            self.rewind(late);
        }
        for (chunk, order) in stash {
            if let Some(chunk) = self.receive(chunk, order) {
                let states = Vec::new();
                merged.chunks.push(QueuedChunk { chunk, states });
            }
        }
        // Ids give the order of acceptance: if a client sends a message after the response to
        // another, the later message has the higher id.
        merged.chunks.sort_by_key(|read| read.chunk.first);
        merged
    }

    /// After a failed read, goes back to the first chunk that requests sent meanwhile. These chunks
    /// were dropped, so the next read has to return them.
    pub(super) fn on_read_failed(&mut self) {
        let stash = self.end_read();
        if let Some(first) = stash.iter().map(|(chunk, _)| chunk.first).min() {
            self.rewind(first);
        }
    }

    fn end_read(&mut self) -> Vec<(Arc<Chunk>, ChunkOrder)> {
        self.reading = false;
        std::mem::take(&mut self.stash)
    }

    /// Updates the position after a read. After the first read of the queue, returns the range that
    /// is still unread.
    fn advance(&mut self, chunks: &[QueuedChunk], next: Option<MessageId>) -> Option<IdRange> {
        let last = chunks.iter().map(|read| read.chunk.last()).max();
        self.after = [self.after, last, next].into_iter().flatten().max();
        self.at_end = next.is_none() && !self.has_grown;
        self.seen = chunks.iter().map(|read| read.chunk.first).collect();
        let states = chunks.iter().flat_map(|read| &read.states);
        let processing = states.filter(|state| state.status == Status::Processing);
        self.unseen = self.unseen.saturating_sub(processing.count() as u64);
        if std::mem::replace(&mut self.indexed, true) {
            return None;
        }
        let first = MessageId::new(next?.get() + 1)?;
        Some(IdRange { first, last: LAST })
    }

    /// Continues after `after`, and drops the result of a read in progress.
    pub(super) fn restart(&mut self, after: Option<MessageId>) {
        self.after = after;
        self.at_end = false;
        self.reading = false;
        self.generation += 1;
        self.stash.clear();
    }

    /// Skips all messages up to this id, and drops the result of a read in progress.
    pub(super) fn skip(&mut self, last: MessageId) {
        self.restart(self.after.max(Some(last)));
    }

    /// Reads the queue from the start.
    pub(super) fn reload(&mut self) {
        self.restart(None);
        self.indexed = false;
    }

    /// Goes back to `first`, which was skipped.
    pub(super) fn rewind(&mut self, first: MessageId) {
        let before = MessageId::new(first.get().saturating_sub(1));
        self.after = self.after.min(before);
        self.at_end = false;
    }

    /// Reads on, because the queue has grown.
    pub(super) fn read_on(&mut self) {
        self.has_grown = true;
        self.at_end = false;
    }

    /// Adds an unread range in which nothing expires before `at`.
    pub(super) fn index_expiry(&mut self, at: Timestamp, range: IdRange) {
        self.expiries.insert(at, range);
    }

    pub(super) fn index_expiries(&mut self, of_unread: ExpiryIndex) {
        self.expiries.merge_index(of_unread);
    }

    /// Clears the expiry index, because all expiries have changed. The next reads build a new
    /// index.
    pub(super) fn forget_expiries(&mut self) {
        self.at_end = false;
        self.indexed = false;
        self.expiries = ExpiryIndex::default();
    }

    /// Lets the expiry scan read the whole queue up to an id, as soon as possible.
    pub(super) fn schedule_scan(&mut self, last: MessageId) {
        self.expiries.insert(SOON, IdRange { first: FIRST, last });
    }

    /// Returns when the first unread message may expire.
    pub(super) fn next_expiry(&self) -> Option<Timestamp> {
        self.expiries.next_due()
    }

    /// Returns a range in which unread messages may have expired. `is_behind` says whether there
    /// are unread messages. Ranges up to the id `cancelled` are returned in any case: a mass cancel
    /// does not settle messages that a former owner had in flight, so the scan has to settle them.
    pub(super) fn take_expired(
        &mut self,
        now: Timestamp,
        is_behind: bool,
        cancelled: Option<MessageId>,
    ) -> Option<IdRange> {
        while let Some(mut range) = self.expiries.pop_due(now) {
            if cancelled.is_some_and(|last| range.first <= last) {
                return Some(range);
            }
            // Messages that were read are in the window, and expire there.
            if let Some(after) = self.after {
                range.first = range.first.max(after);
            }
            if range.first <= range.last && is_behind {
                return Some(range);
            }
        }
        None
    }
}

#[cfg(test)]
pub(super) mod tests {
    use zajil_model::id::{AccountId, InstanceId, RequestId};
    use zajil_model::message::lifecycle::MessageState;
    use zajil_model::message::{Message, OnAmbiguous, Payload};

    use super::*;

    fn id(n: u64) -> MessageId {
        MessageId::new(n).unwrap()
    }

    pub(in crate::actor) fn chunk(first: u64) -> Arc<Chunk> {
        Arc::new(Chunk {
            account: AccountId::new(1).unwrap(),
            instance: InstanceId::new(1).unwrap(),
            queue: Queue::Normal,
            first: id(first),
            created_at: Timestamp::from_seconds(0),
            bulk: None,
            request: RequestId(1),
            messages: vec![Message {
                recipient: "+966501234567".parse().unwrap(),
                payload: Payload::Text("hello".into()),
                send_at: None,
                ttl_seconds: 60,
                client_ref: None,
                copied_from: None,
                on_ambiguous: OnAmbiguous::Unknown,
                purpose: None,
                reply_to: None,
                list_position: None,
                origin_at: None,
                copy_of: None,
                extra_fields: None,
                is_login_code: false,
                last_seen: None,
                has_token: false,
            }],
        })
    }

    fn stored(first: u64) -> QueuedChunk {
        QueuedChunk {
            chunk: chunk(first),
            states: vec![MessageState::default()],
        }
    }

    /// Creates a reader that has read up to this id and is reading again.
    fn reading_after(last: u64) -> QueueReader {
        let mut reader = QueueReader::default();
        reader.begin_read(Queue::Normal, 10);
        reader.on_read(vec![stored(last)], Some(id(last)), None);
        reader.begin_read(Queue::Normal, 10);
        reader
    }

    fn ids(merged: &MergedRead) -> Vec<u64> {
        let firsts = merged.chunks.iter().map(|read| read.chunk.first.get());
        firsts.collect()
    }

    #[test]
    fn chunk_is_passed_on_once_if_read_and_sent() {
        let mut reader = reading_after(10);
        assert!(reader.receive(chunk(20), ChunkOrder::InOrder).is_none());
        assert!(reader.receive(chunk(10), ChunkOrder::OutOfOrder).is_none());

        let merged = reader.on_read(vec![stored(20)], None, None);

        assert_eq!(ids(&merged), [20]);
        assert!(reader.receive(chunk(20), ChunkOrder::OutOfOrder).is_none());
        assert!(reader.receive(chunk(30), ChunkOrder::InOrder).is_some());
    }

    #[test]
    fn chunk_out_of_order_comes_before_newer_ones_of_a_read() {
        let mut reader = reading_after(10);
        reader.receive(chunk(15), ChunkOrder::OutOfOrder);
        reader.receive(chunk(5), ChunkOrder::OutOfOrder);

        let merged = reader.on_read(vec![stored(20)], None, None);

        assert_eq!(ids(&merged), [5, 15, 20]);
    }

    #[test]
    fn read_is_dropped_for_an_older_message_that_was_not_sent() {
        let mut reader = reading_after(10);

        let merged = reader.on_read(vec![stored(20)], None, Some(id(5)));

        assert!(merged.chunks.is_empty());
        assert!(!reader.is_at_end());
        let next = reader.begin_read(Queue::Normal, 10);
        assert_eq!(next.after, Some(id(4)));
    }

    #[test]
    fn failed_read_is_repeated_from_what_requests_sent_meanwhile() {
        let mut reader = reading_after(10);
        reader.receive(chunk(5), ChunkOrder::OutOfOrder);

        reader.on_read_failed();

        let next = reader.begin_read(Queue::Normal, 10);
        assert_eq!(next.after, Some(id(4)));
    }
}

//! Marks of mass cancels: the id up to which all messages of a queue, or of all queues, were
//! cancelled.
//!
//! A mass cancel does not settle messages in flight: the actor that submitted them waits for their
//! outcome. These messages are not sent again.

use rustc_hash::FxHashMap;
use tokio::sync::oneshot;
use zajil_model::id::MessageId;
use zajil_model::message::Queue;
use zajil_storage::StoreError;

#[derive(Debug)]
pub(super) struct CancelMarks {
    /// Id up to which this actor cancelled all queues. Also applies to queues that the actor learns
    /// of later. The cancel may not be durable yet.
    all: Option<MessageId>,
    /// Ids up to which this actor cancelled individual batch parts. A part is all messages that the
    /// actor sends for one batch.
    parts: FxHashMap<Queue, MessageId>,
    /// Id up to which all queues were durably cancelled, by this actor or a former one.
    purged: Option<MessageId>,
    /// Callers that want to cancel all queues. The cancel starts when the actor has read all
    /// messages that a former actor may have submitted.
    waiting: Vec<PurgeReply>,
}

/// Reply channel of a caller that cancels all messages.
pub(super) type PurgeReply = oneshot::Sender<Result<(), StoreError>>;

impl CancelMarks {
    pub(super) fn new(purged: Option<MessageId>) -> Self {
        Self {
            all: None,
            parts: FxHashMap::default(),
            purged,
            waiting: Vec::new(),
        }
    }

    pub(super) fn postpone(&mut self, purge: PurgeReply) {
        self.waiting.push(purge);
    }

    pub(super) fn take_postponed(&mut self) -> Vec<PurgeReply> {
        std::mem::take(&mut self.waiting)
    }

    /// Records that this actor cancels one queue, or all queues if `queue` is `None`.
    pub(super) fn cancel(&mut self, queue: Option<Queue>, last: MessageId) {
        if let Some(queue) = queue {
            self.parts.insert(queue, last);
        } else {
            self.all = Some(last);
            self.parts.clear();
        }
    }

    /// Records that the cancel of all queues is durable.
    pub(super) fn on_purged(&mut self, last: MessageId) {
        self.purged = Some(last);
    }

    /// Forgets the cancels of this actor, before it reads all messages again.
    pub(super) fn clear(&mut self) {
        self.all = None;
        self.parts.clear();
    }

    /// Whether this actor cancelled a message.
    pub(super) fn include(&self, queue: Queue, id: MessageId) -> bool {
        let part = queue
            .batch()
            .and_then(|batch| self.parts.get(&Queue::Part(batch)))
            .copied();
        self.all.max(part).is_some_and(|last| id <= last)
    }

    /// Whether this actor cancelled all queues.
    pub(super) const fn include_all_queues(&self) -> bool {
        self.all.is_some()
    }

    /// Returns up to which id all queues were durably cancelled.
    pub(super) const fn purged(&self) -> Option<MessageId> {
        self.purged
    }
}

//! Send window of an instance: the waiting messages in memory, and which of them came from the
//! schedule.

use std::ops::Deref;
use std::sync::Arc;

use rustc_hash::FxHashSet;
use zajil_model::batch::turn::ChangedText;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::send_window::{Dequeued, SendWindow, WindowEntry};
use zajil_model::message::{MessageRef, Queue};
use zajil_model::time::Timestamp;

use crate::actor::daily_limit::ReplyWindow;
use crate::actor::queue_reader::LAST;

/// A message in the send window, with the history of its attempts.
#[derive(Clone, Debug)]
pub(super) struct QueuedMessage {
    pub(super) message: MessageRef,
    pub(super) first_attempt_at: Option<Timestamp>,
    /// An attempt has an unknown outcome: the message may have been sent.
    pub(super) doubtful: bool,
    /// It is not decided yet whether to send the message again after the attempt with the unknown
    /// outcome.
    pub(super) undecided: bool,
    /// Number of attempts that do not count towards the limit of retries.
    pub(super) forgiven: u8,
    /// Whether the message waits only for a hold or a read, which may end early.
    pub(super) is_delayed: bool,
    pub(super) window: ReplyWindow,
    /// The text that this actor has given to `message`.
    pub(super) changed_text: Option<Arc<ChangedText>>,
}

impl QueuedMessage {
    /// Returns how many of `attempts` count towards the limit of retries.
    pub(super) const fn counted(&self, attempts: u8) -> u8 {
        attempts.saturating_sub(self.forgiven)
    }

    /// Excludes one more attempt from the limit of retries.
    pub(super) const fn forgive(&mut self) {
        self.forgiven = self.forgiven.saturating_add(1);
    }
}

#[derive(Debug)]
pub(super) struct MessageWindow {
    window: SendWindow<QueuedMessage>,
    /// Messages of the window that came from the schedule. Reads of the schedule return them again
    /// until they settle.
    scheduled: FxHashSet<MessageId>,
    /// Number of messages that were removed or dequeued since the last check of the queues.
    removed: usize,
}

impl Deref for MessageWindow {
    type Target = SendWindow<QueuedMessage>;

    fn deref(&self) -> &SendWindow<QueuedMessage> {
        &self.window
    }
}

/// Methods that change the window do the same as the methods of [`SendWindow`] with the same names.
/// They also update `scheduled` and `removed`.
impl MessageWindow {
    pub(super) fn new() -> Self {
        Self {
            window: SendWindow::new(),
            scheduled: FxHashSet::default(),
            removed: 0,
        }
    }

    /// Returns how many messages were removed or dequeued since [`Self::on_queues_checked`].
    pub(super) const fn removed(&self) -> usize {
        self.removed
    }

    pub(super) const fn on_queues_checked(&mut self) {
        self.removed = 0;
    }

    pub(super) fn push(&mut self, entry: WindowEntry<QueuedMessage>, now: Timestamp) -> bool {
        self.window.push(entry, now)
    }

    pub(super) fn reserve(&mut self, queue: Queue, messages: usize) {
        self.window.reserve(queue, messages);
    }

    pub(super) fn free_unused(&mut self) {
        self.window.free_unused();
    }

    /// Marks a message of the window that came from the schedule.
    pub(super) fn mark_scheduled(&mut self, id: MessageId) {
        self.scheduled.insert(id);
    }

    pub(super) fn is_scheduled(&self, id: MessageId) -> bool {
        self.scheduled.contains(&id)
    }

    pub(super) fn scheduled_count(&self) -> usize {
        self.scheduled.len()
    }

    pub(super) fn dequeue(&mut self, now: Timestamp) -> Option<Dequeued<QueuedMessage>> {
        let dequeued = self.window.dequeue(now);
        self.note_dequeued(dequeued)
    }

    pub(super) fn dequeue_found(
        &mut self,
        id: MessageId,
        now: Timestamp,
    ) -> Option<Dequeued<QueuedMessage>> {
        let dequeued = self.window.dequeue_found(id, now);
        self.note_dequeued(dequeued)
    }

    fn note_dequeued(
        &mut self,
        dequeued: Option<Dequeued<QueuedMessage>>,
    ) -> Option<Dequeued<QueuedMessage>> {
        self.removed += usize::from(dequeued.is_some());
        if let Some(Dequeued::Expired(entry)) = &dequeued {
            self.scheduled.remove(&entry.id);
        }
        dequeued
    }

    pub(super) fn take_expired(&mut self, now: Timestamp) -> Option<WindowEntry<QueuedMessage>> {
        let expired = self.window.take_expired(now)?;
        self.removed += 1;
        self.scheduled.remove(&expired.id);
        Some(expired)
    }

    pub(super) fn retry(&mut self, entry: WindowEntry<QueuedMessage>, now: Timestamp) {
        self.window.retry(entry, now);
    }

    pub(super) fn set_aside(&mut self, entry: WindowEntry<QueuedMessage>, now: Timestamp) {
        self.window.set_aside(entry, now);
    }

    pub(super) fn hasten(
        &mut self,
        id: MessageId,
        now: Timestamp,
        change: impl FnOnce(&mut QueuedMessage) -> bool,
    ) {
        self.window.hasten(id, now, change);
    }

    pub(super) fn complete(&mut self, id: MessageId) {
        if self.window.complete(id) {
            self.scheduled.remove(&id);
        }
    }

    pub(super) fn remove(&mut self, id: MessageId) -> Option<WindowEntry<QueuedMessage>> {
        let removed = self.window.remove(id)?;
        self.removed += 1;
        self.scheduled.remove(&id);
        Some(removed)
    }

    pub(super) fn remove_where(
        &mut self,
        queues: impl Fn(Queue) -> bool,
        last: MessageId,
    ) -> Vec<WindowEntry<QueuedMessage>> {
        let removed = self.window.remove_where(queues, last);
        self.removed += removed.len();
        for entry in &removed {
            self.scheduled.remove(&entry.id);
        }
        removed
    }

    pub(super) fn set_paused(&mut self, queue: Queue, paused: bool) {
        self.window.set_paused(queue, paused);
    }

    pub(super) fn set_slowed(&mut self, batch: BatchId, is_slowed: bool) {
        self.window.set_slowed(batch, is_slowed);
    }

    /// Removes the waiting messages of a queue that can be read again. Those with an attempt stay,
    /// because its outcome may not be stored yet.
    pub(super) fn evict(&mut self, queue: Queue, now: Timestamp) {
        for entry in self.window.remove_where(|of| of == queue, LAST) {
            if entry.item.first_attempt_at.is_some() {
                self.window.push(entry, now);
            }
        }
    }

    /// Updates the waiting rows of a part after its state has changed.
    pub(super) fn refresh(
        &mut self,
        queue: Queue,
        is_paced: bool,
        expires_at: impl Fn(&MessageRef) -> Timestamp,
        now: Timestamp,
    ) {
        for mut entry in self.window.remove_where(|of| queue.includes(of), LAST) {
            entry.is_paced = is_paced;
            entry.expires_at = expires_at(&entry.item.message);
            self.window.push(entry, now);
        }
    }
}

//! Reads messages ahead of sending: from the queues and the schedule into the send window in
//! memory.

use std::sync::Arc;

use zajil_model::instance::send_window::spread_window_size;
use zajil_model::message::lifecycle::{MessageEvent, Status};
use zajil_model::message::{Chunk, MessageRef, Queue};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::MessageRecord;

use crate::actor::InstanceState;
use crate::actor::corruption::ReadSource;
use crate::actor::expiry_index::IdRange;
use crate::actor::inbox::{LoadedChunks, MIN_WINDOW, single};
use crate::actor::queue_reader::ChunkOrder;
use crate::actor::scheduled_messages::DueMessages;

impl InstanceState {
    /// Processes a chunk (messages that were accepted together) that a request sent.
    pub(super) fn on_stored(&mut self, chunk: Arc<Chunk>, order: ChunkOrder) {
        if let Some(chunk) = self.inbox.receive(chunk, order) {
            self.enqueue_chunk(&chunk, &[], self.me.now());
        }
    }

    /// Reads ahead and scans for expired messages, unless nothing can have changed since the last
    /// check.
    pub(super) fn check_queues(&mut self, now: Timestamp, mono: Mono) {
        let removed = self.window.removed();
        if !self.queue_checks.is_due(mono, removed) && !self.schedule.is_due(now) {
            return;
        }
        let target = if self.me.context.has_window_room() {
            let asking = self.places.asking_ahead(self.outbox.rate());
            asking + spread_window_size(self.outbox.rate(), self.me.handle.shard())
        } else {
            MIN_WINDOW
        };
        self.read_ahead(now, target);
        let ready = |queue| self.window.ready_count_of(queue);
        let ready = self.inbox.min_ready(ready).unwrap_or(target);
        let is_scanned = self.scan_expired(now);
        let next = self.inbox.wakes_at(now).map(|at| mono + at.since(now));
        self.queue_checks
            .on_checked(ready, target, is_scanned, next);
        self.window.on_queues_checked();
    }

    /// Reads the queues that have room in the window, and the scheduled messages that are due.
    fn read_ahead(&mut self, now: Timestamp, target: usize) {
        if !self.inbox.may_read(now) {
            return;
        }
        // The cohorts of a part share its turns, and so its place in the window.
        let of_cohort = (target / self.inbox.busy_cohorts().max(1)).max(MIN_WINDOW);
        let room = |queue: Queue| {
            self.window
                .free_capacity(queue, queue.cohort().map_or(target, |_| of_cohort))
        };
        for queue_read in self.inbox.begin_reads(room, &self.me.handle) {
            self.me.read_queue(queue_read, self.reads.begin());
        }
        self.read_schedule(now, target);
    }

    pub(super) fn on_loaded(&mut self, loaded: LoadedChunks) {
        let now = self.me.now();
        let LoadedChunks {
            queue,
            generation,
            read,
            result,
        } = loaded;
        self.corruption
            .on_read(&self.me, ReadSource::Queue(queue), result.as_ref().err());
        let handle = &self.me.handle;
        let merged = self.inbox.on_read((queue, generation), result, handle, now);
        if let Some(merged) = merged {
            for queued in &merged.chunks {
                self.enqueue_chunk(&queued.chunk, &queued.states, now);
            }
            if let Some(behind) = merged.unindexed {
                self.index_unread_expiries(queue, behind, now);
            }
            // More messages may have been accepted than the actor had room for.
            self.inbox.grew(&self.me.handle);
        }
        self.continue_purges();
        self.reads.end(read);
    }

    /// Adds a range of messages that were never read to the expiry index. Any single message in it
    /// may have expired, so such a range is scanned soon. The rows of a batch part expire together,
    /// so the rows in the window show when the range expires.
    fn index_unread_expiries(&mut self, queue: Queue, behind: IdRange, now: Timestamp) {
        let at = match single(queue) {
            Some(_) => now,
            None => self.window.next_expiry_of(queue).unwrap_or(now),
        };
        self.inbox.expires_unread(queue, at, behind);
    }

    /// Reads the scheduled messages that are due, if the window has room.
    fn read_schedule(&mut self, now: Timestamp, target: usize) {
        let in_window = self.window.scheduled_count();
        if in_window >= target || self.inbox.awaits_release {
            return;
        }
        let Some(until) = self.schedule.begin_read(now) else {
            return;
        };
        let limit = in_window + target;
        self.me.read_schedule(until, limit, self.reads.begin());
    }

    pub(super) fn on_scheduled(&mut self, scheduled: DueMessages) {
        let now = self.me.now();
        let DueMessages { read, result } = scheduled;
        self.corruption
            .on_read(&self.me, ReadSource::Schedule, result.as_ref().err());
        match result {
            Ok((due, next)) => {
                self.schedule.on_read(next);
                for record in due {
                    self.enqueue_due(&record, now);
                }
            }
            Err(_) => {
                self.schedule.on_read_failed();
                self.inbox.pause_reads(now);
            }
        }
        self.reads.end(read);
    }

    fn enqueue_due(&mut self, record: &MessageRecord, now: Timestamp) {
        let id = record.id();
        if record.state.status.is_settled()
            || self.reads.is_gone(id)
            || self.window.is_scheduled(id)
        {
            return;
        }
        let Some(message) = MessageRef::new(record.chunk.clone(), record.index) else {
            return;
        };
        let due = message.due_at();
        if due > now {
            // After a hold has ended early, the read also returns messages that are scheduled for
            // later.
            self.schedule.due_at(due);
            return;
        }
        let queue = message.chunk().queue;
        if self.inbox.is_held(queue) {
            return;
        }
        let mut state = record.state;
        if state.status == Status::Scheduled {
            self.outcome(id, now, MessageEvent::Due);
            state.status = Status::Pending;
        }
        if !self.enqueue_at(message, &state, now, now) {
            return;
        }
        if self.codes.is_replaced(id) {
            self.drop_code(id, now);
        } else {
            self.window.mark_scheduled(id);
        }
    }
}

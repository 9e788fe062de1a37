//! The prepared messages of an instance, in the order in which they are submitted.

use std::collections::VecDeque;

use zajil_model::instance::send_window::KEPT_CAPACITY;
use zajil_model::message::Lane;
use zajil_model::time::{Mono, Timestamp};

use crate::actor::paced_outbox::PreparedMessage;

/// Numbers of messages, in the order of [`Lane::ALL`].
#[derive(Default)]
pub(super) struct LaneCounts([usize; 3]);

#[derive(Default)]
pub(super) struct PreparedQueue {
    messages: VecDeque<PreparedMessage>,
    counts: LaneCounts,
    /// No message expires before this time.
    expires_at: Option<Timestamp>,
}

impl LaneCounts {
    /// Returns the number of messages in a lane and in the higher ones.
    pub(super) fn down_to(&self, lane: Lane) -> usize {
        self.0[..=lane as usize].iter().sum()
    }

    pub(super) const fn add(&mut self, message: &PreparedMessage) {
        self.0[message.lane() as usize] += 1;
    }

    pub(super) const fn remove(&mut self, message: &PreparedMessage) {
        self.0[message.lane() as usize] -= 1;
    }
}

impl PreparedQueue {
    pub(super) const fn counts(&self) -> &LaneCounts {
        &self.counts
    }

    /// Returns when to look for expired messages.
    pub(super) const fn expires_at(&self) -> Option<Timestamp> {
        self.expires_at
    }

    pub(super) fn first_slot(&self) -> Option<Mono> {
        self.messages.iter().map(|message| message.not_before).min()
    }

    /// Adds a message ahead of the messages of lower lanes, except those that have been passed
    /// `max_passes` times.
    pub(super) fn add(&mut self, message: PreparedMessage, max_passes: usize) {
        let mut index = self.messages.len();
        for other in self.messages.iter_mut().rev() {
            if other.lane() <= message.lane() || other.times_passed >= max_passes {
                break;
            }
            other.times_passed += 1;
            index -= 1;
        }
        self.insert(index, message);
    }

    pub(super) fn put_first(&mut self, message: PreparedMessage) {
        self.insert(0, message);
    }

    /// Removes the first message for which `selects` returns `true`.
    pub(super) fn remove(
        &mut self,
        selects: &dyn Fn(&PreparedMessage) -> bool,
    ) -> Option<PreparedMessage> {
        let index = self.messages.iter().position(selects)?;
        let message = self.messages.remove(index)?;
        self.counts.remove(&message);
        if self.messages.is_empty() {
            self.expires_at = None;
        }
        Some(message)
    }

    pub(super) fn take_expired(&mut self, now: Timestamp) -> Option<PreparedMessage> {
        if self.expires_at.is_none_or(|at| at > now) {
            return None;
        }
        let expired = self.remove(&|message| message.ready.expires_at <= now);
        if expired.is_none() {
            let expiries = self.messages.iter().map(|message| message.ready.expires_at);
            self.expires_at = expiries.min();
        }
        expired
    }

    pub(super) fn reserve(&mut self, messages: usize) {
        self.messages.reserve(messages);
    }

    /// Frees a large buffer that is empty. See [`KEPT_CAPACITY`].
    pub(super) fn free_unused(&mut self) {
        if self.messages.is_empty() && self.messages.capacity() > KEPT_CAPACITY {
            self.messages = VecDeque::new();
        }
    }

    fn insert(&mut self, index: usize, message: PreparedMessage) {
        let expires_at = message.ready.expires_at;
        self.expires_at = Some(self.expires_at.map_or(expires_at, |at| at.min(expires_at)));
        self.counts.add(&message);
        self.messages.insert(index, message);
    }
}

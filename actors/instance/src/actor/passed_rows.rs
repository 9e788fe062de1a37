//! Lets the rows of a batch pass more waiting rows than the send window has room for: first contacts
//! of a linked phone, and rows whose contacts have moved to a closed time zone. The first of those
//! stay in the window. The others remain in the store as they are, and the queue is read again later.

use std::time::Duration;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_model::id::MessageId;
use zajil_model::instance::send_window::{BlockedBy, WindowEntry};
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;

use crate::actor::InstanceState;
use crate::actor::daily_limit::person;
use crate::actor::message_window::QueuedMessage;
use crate::actor::queue_checks::QueueChecks;

/// More than the default budget of a day, and few enough to leave room for dozens of batches.
const KEPT_ROWS: usize = 64;

/// Each costs some reads in every pass. The default budget needs years for this many.
const MAX_PASSED_PEOPLE: usize = 50_000;

/// A passed person may have written since.
const PASS_INTERVAL: Duration = Duration::from_secs(3_600);

pub(super) type Passes = FxHashMap<Queue, Pass>;

/// One reading of the queue of a batch.
#[derive(Debug, Default)]
pub(super) struct Pass {
    kept: FxHashSet<MessageId>,
    passed_people: FxHashSet<u64>,
    ends_at: Option<Timestamp>,
}

impl InstanceState {
    /// Whether an earlier row to the same person was passed, which this one must not overtake.
    pub(super) fn follows_passed_row(&self, row: &WindowEntry<QueuedMessage>) -> bool {
        let pass = self.passes.get(&row.queue);
        pass.is_some_and(|pass| pass.passed_people.contains(&person(&row.recipient)))
    }

    /// Decides whether a message that has to wait leaves the window.
    pub(super) fn pass_row(&mut self, row: &WindowEntry<QueuedMessage>, now: Timestamp) -> bool {
        if row.queue.batch().is_none() {
            return false;
        }
        let pass = self.passes.entry(row.queue).or_default();
        if pass.kept.len() < KEPT_ROWS {
            pass.kept.insert(row.id);
        }
        // The outcome of an attempt may not be stored yet.
        let stays = row.item.first_attempt_at.is_some() || pass.kept.contains(&row.id);
        if stays || pass.passed_people.len() >= MAX_PASSED_PEOPLE {
            return false;
        }
        pass.ends_at.get_or_insert(now + PASS_INTERVAL);
        pass.passed_people.insert(person(&row.recipient));
        true
    }

    /// Reads passed rows again when the kept ones are gone. Until then, those wake the actor.
    pub(super) fn end_passes(&mut self, now: Timestamp) {
        self.passes.retain(|queue, pass| {
            let waits = |id: &MessageId| self.window.blocked_reason(*id) != BlockedBy::Absent;
            let goes_on = pass.ends_at.is_none_or(|end| end > now) && pass.kept.iter().any(waits);
            if !goes_on && !pass.passed_people.is_empty() {
                self.window.evict(*queue, now);
                self.inbox.reload_queue(*queue);
                self.queue_checks = QueueChecks::new();
            }
            goes_on
        });
    }
}

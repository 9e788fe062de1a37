//! Marketing waits while callbacks have stopped. One trial message a minute gives the channel
//! something to report.

use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_model::message::Purpose;
use zajil_model::send_window::{BlockedBy, WindowEntry};
use zajil_model::time::Timestamp;
use zajil_model::wait::{WaitDetail, WaitReason, WaitStatus};

use crate::instance::actor::InstanceState;
use crate::instance::actor::holds::MESSAGE_CHECK_INTERVAL;
use crate::instance::actor::message_window::QueuedMessage;

/// Interval at which waiting messages ask to be the trial.
const CHECK_INTERVAL: Duration = Duration::from_secs(20);

/// Time for which the chosen message stays the only one, even if it gets no ack.
const CHOSEN_FOR: Duration = Duration::from_secs(50);

/// Single messages that ask so often, because each check writes two records. They outlast the trials
/// until all the others are checked.
const MAX_CANDIDATES: usize = 16;

#[derive(Debug, Default)]
pub(super) struct MarketingWait {
    trial_at: Timestamp,
    chosen: Option<(MessageId, Timestamp)>,
    candidates: Vec<MessageId>,
    candidates_until: Timestamp,
}

impl InstanceState {
    /// Returns until when a message waits for callbacks, unless it is chosen for the trial.
    pub(in crate::instance::actor) fn silenced_until(
        &mut self,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let wait = self.faults.marketing.as_mut()?;
        let (id, purpose) = (ready.id, self.opt_outs.purpose_of(&ready.item.message));
        // A message to someone who has opted out is settled at once.
        if purpose != Purpose::Marketing || self.opt_outs.has_opted_out(ready) {
            return None;
        }
        let is_kept = |(chosen, at): &(MessageId, Timestamp)| {
            now.since(*at) < CHOSEN_FOR
                || self.window.blocked_reason(*chosen) == BlockedBy::InFlight
        };
        wait.chosen = wait.chosen.filter(is_kept);
        if wait.trial_at <= now && wait.chosen.get_or_insert((id, now)).0 == id {
            return None;
        }
        let asks_soon = ready.queue.batch().is_some() || wait.is_candidate(id, now);
        Some(if asks_soon {
            next_multiple(CHECK_INTERVAL, now)
        } else {
            wait.candidates_until
        })
    }

    pub(in crate::instance::actor) fn silence_wait(&self, purpose: Purpose) -> Option<WaitStatus> {
        let waits = self.faults.marketing.is_some() && purpose == Purpose::Marketing;
        waits.then(|| WaitStatus::new(WaitReason::Offline, None).with(WaitDetail::CallbacksStopped))
    }

    pub(super) fn follow_silence(&mut self, trial_at: Option<Timestamp>, now: Timestamp) {
        if let Some(trial_at) = trial_at {
            self.faults.marketing.get_or_insert_default().trial_at = trial_at;
        } else if self.faults.marketing.take().is_some() {
            self.on_lifted(now);
        }
    }
}

impl MarketingWait {
    fn is_candidate(&mut self, id: MessageId, now: Timestamp) -> bool {
        if self.candidates_until <= now {
            self.candidates_until = next_multiple(MESSAGE_CHECK_INTERVAL, now);
            self.candidates.clear();
        }
        if self.candidates.len() < MAX_CANDIDATES && !self.candidates.contains(&id) {
            self.candidates.push(id);
        }
        self.candidates.contains(&id)
    }
}

/// Messages that are checked at the same times come back in their order.
fn next_multiple(interval: Duration, now: Timestamp) -> Timestamp {
    let step = interval.as_secs() as i64;
    Timestamp::from_seconds((now.as_seconds() / step + 1) * step)
}

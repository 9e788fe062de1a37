//! Housekeeping of an instance actor: wake-ups, idle time, checkpoints, memory use and stopping.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_runtime::timer::WakeRequests;
use zajil_model::instance::CloseReason;
use zajil_model::instance::hold::Holds;
use zajil_model::time::Mono;

use crate::actor::checkpoint::InstanceCheckpoint;
use crate::actor::handover::InstanceHandover;

/// Idle time after which an actor stops. Receipts usually arrive earlier, while the actor is still
/// running.
const IDLE_AFTER: Duration = Duration::from_secs(300);

/// Minimum interval between checkpoints of a busy instance whose session and holds did not change.
/// If the instance crashes between two checkpoints, only recent changes to the pacing are lost. The
/// answers of the channel soon cause the same changes again.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Housekeeping {
    wakes: WakeRequests,
    busy_at: Mono,
    saved_at: Mono,
    /// The last checkpoint that was appended. `None` if its append may have failed.
    saved: Option<InstanceCheckpoint>,
    is_checkpoint_requested: bool,
    counted_bytes: usize,
    draining: bool,
    /// Callers that wait until nothing is in flight.
    awaiting_quiet: Vec<oneshot::Sender<InstanceHandover>>,
    /// Callers that also wait until the session has ended.
    awaiting_session_end: Vec<oneshot::Sender<()>>,
}

impl Housekeeping {
    /// `saved` is the checkpoint of the last actor.
    pub(super) fn new(mono: Mono, saved: InstanceCheckpoint) -> Self {
        Self {
            wakes: WakeRequests::default(),
            busy_at: mono,
            saved_at: mono,
            saved: Some(saved),
            is_checkpoint_requested: false,
            counted_bytes: 0,
            draining: false,
            awaiting_quiet: Vec::new(),
            awaiting_session_end: Vec::new(),
        }
    }

    /// Removes the requests for wake-ups that are due by now.
    pub(super) fn on_wake(&mut self, mono: Mono) {
        self.wakes.on_wake(mono);
    }

    /// Returns `true` if no wake-up is requested for this time or earlier. The caller must then
    /// request one.
    pub(super) fn needs_wake(&mut self, at: Mono) -> bool {
        self.wakes.needs_wake(at)
    }

    /// Returns when the actor stops if it is idle until then.
    pub(super) fn stops_at(&mut self, is_idle: bool, mono: Mono) -> Mono {
        if !is_idle {
            self.busy_at = mono;
        }
        self.busy_at + IDLE_AFTER
    }

    /// Whether the actor has been idle for long enough to stop. Valid only if it is idle now.
    pub(super) fn may_stop(&self, mono: Mono) -> bool {
        mono.since(self.busy_at) >= IDLE_AFTER
    }

    /// Whether a checkpoint is due. If so, the interval begins again.
    pub(super) fn needs_checkpoint(&mut self, mono: Mono) -> bool {
        let due = self.draining || mono.since(self.saved_at) >= SAVE_INTERVAL;
        if due {
            self.saved_at = mono;
        }
        due
    }

    /// Has the checkpoint written at the end of this turn, if it has changed.
    pub(super) const fn request_checkpoint(&mut self) {
        self.is_checkpoint_requested = true;
    }

    /// Whether close reason, holds or limit differ from the last checkpoint. If so, a checkpoint
    /// is written even if there is nothing else to append. For example, another client may have
    /// replaced this session. If the next actor did not know that, it would open the session again,
    /// and so disconnect that client.
    pub(super) fn needs_checkpoint_alone(
        &mut self,
        closed: Option<CloseReason>,
        holds: &Holds,
        people_a_day: Option<u32>,
        mono: Mono,
    ) -> bool {
        if std::mem::take(&mut self.is_checkpoint_requested) {
            return true;
        }
        if let Some(saved) = &self.saved {
            return (saved.closed, saved.people_a_day) != (closed, people_a_day)
                || saved.holds != *holds;
        }
        // The last append failed. A stopping actor does not repeat it, because it could not stop
        // before the append succeeds, and a node that has lost the shard can append nothing.
        let has_stop = closed.is_some() || !holds.is_empty();
        has_stop && !self.draining && self.needs_checkpoint(mono)
    }

    /// Whether a checkpoint differs from the last one, which is rare. If so, the caller must write
    /// it.
    pub(super) fn is_new_checkpoint(&mut self, checkpoint: &InstanceCheckpoint) -> bool {
        let is_new = self.saved.as_ref() != Some(checkpoint);
        if is_new {
            self.saved = Some(checkpoint.clone());
        }
        is_new
    }

    /// Makes the next checkpoint count as new, because the append with the last one may have
    /// failed.
    pub(super) fn forget_checkpoint(&mut self) {
        self.saved = None;
    }

    /// Updates the size of this send window in the total of the node.
    pub(super) fn count_bytes(&mut self, bytes: usize, total: &AtomicUsize) {
        let before = std::mem::replace(&mut self.counted_bytes, bytes);
        // All processors share the total, so an unneeded write would slow them down.
        if bytes != before {
            // A negative difference wraps around, and so does the sum.
            total.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }

    pub(super) fn drain(&mut self) {
        self.draining = true;
    }

    pub(super) const fn is_draining(&self) -> bool {
        self.draining
    }

    /// Adds a caller that waits until nothing is in flight.
    pub(super) fn await_quiet(&mut self, reply: oneshot::Sender<InstanceHandover>) {
        self.awaiting_quiet.push(reply);
    }

    /// Adds a caller that waits until nothing is in flight and the session has ended.
    pub(super) fn await_session_end(&mut self, reply: oneshot::Sender<()>) {
        self.awaiting_session_end.push(reply);
    }

    pub(super) fn is_quiet_awaited(&self) -> bool {
        !self.awaiting_quiet.is_empty() || !self.awaiting_session_end.is_empty()
    }

    pub(super) fn take_awaiting_session_end(&mut self) -> Vec<oneshot::Sender<()>> {
        std::mem::take(&mut self.awaiting_session_end)
    }

    pub(super) fn take_awaiting_quiet(&mut self) -> Vec<oneshot::Sender<InstanceHandover>> {
        std::mem::take(&mut self.awaiting_quiet)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_checkpoint_is_repeated_unless_the_actor_stops() {
        let (start, reason) = (Mono::from_nanos(0), Some(CloseReason::Replaced));
        let mut housekeeping = Housekeeping::new(start, InstanceCheckpoint::default());
        let is_needed = |housekeeping: &mut Housekeeping, intervals: u32| {
            let mono = start + SAVE_INTERVAL * intervals;
            housekeeping.needs_checkpoint_alone(reason, &Holds::default(), None, mono)
        };

        assert!(is_needed(&mut housekeeping, 0));
        housekeeping.forget_checkpoint();
        assert!(!is_needed(&mut housekeeping, 0));
        assert!(is_needed(&mut housekeeping, 1));
        housekeeping.drain();
        assert!(!is_needed(&mut housekeeping, 2));
    }
}

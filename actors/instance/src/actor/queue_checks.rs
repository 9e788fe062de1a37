//! Decides when an instance actor checks its queues for room to read ahead and for expired
//! messages.
//!
//! In each turn, the actor processes one mailbox message. Most turns only submit a message or
//! process an ack, so the only change in the queues is that the send window gets room. Such a turn
//! checks the queues only when enough messages have left the window, or when a check is due. All
//! other turns check the queues.

use zajil_model::time::Mono;

use crate::actor::InstanceMsg;

/// The actor reads on when a quarter of the window is free. The remaining messages bridge the time
/// of the read. If the actor read on whenever a message left the window, a backlog of single
/// messages would need almost one read per message.
const READ_DIVISOR: usize = 4;

#[derive(Debug)]
pub(super) struct QueueChecks {
    /// The last mailbox message may have changed the queues, or the last check could not do
    /// everything.
    needed: bool,
    /// When the next check is due, even without a change.
    due: Option<Mono>,
    /// Number of messages that may leave the window before the next check.
    allowance: usize,
}

impl QueueChecks {
    /// Starts with a check in the first turn.
    pub(super) const fn new() -> Self {
        Self {
            needed: true,
            due: None,
            allowance: 0,
        }
    }

    pub(super) fn on_message(&mut self, msg: &InstanceMsg) {
        self.needed |= !matches!(
            msg,
            InstanceMsg::Due | InstanceMsg::AppendFinished | InstanceMsg::TransportEvents
        );
    }

    /// Whether to check the queues in this turn. `removed` messages have left the window since the
    /// last check.
    pub(super) fn is_due(&self, mono: Mono, removed: usize) -> bool {
        self.needed || removed > self.allowance || self.due.is_some_and(|due| due <= mono)
    }

    /// Records a check. Each queue with unread messages has at least `ready` messages in the window
    /// that can be sent. `target` is the intended number. `ready` is lower if blocked messages fill
    /// the window, and higher after a read that returned more messages than requested.
    /// `is_complete` says whether nothing is left to do before `due`.
    pub(super) fn on_checked(
        &mut self,
        ready: usize,
        target: usize,
        is_complete: bool,
        due: Option<Mono>,
    ) {
        let surplus = ready.saturating_sub(target);
        let free = ready.min(target) / READ_DIVISOR;
        *self = Self {
            needed: !is_complete,
            due,
            allowance: surplus + free.saturating_sub(1),
        };
    }

    pub(super) const fn due(&self) -> Option<Mono> {
        self.due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Mono = Mono::from_nanos(1_000);

    #[test]
    fn submissions_cause_a_check_when_a_quarter_of_the_window_is_free() {
        let mut checks = QueueChecks::new();
        assert!(checks.is_due(NOW, 0), "nothing was checked yet");
        checks.on_checked(20, 20, true, None);

        checks.on_message(&InstanceMsg::Due);

        assert!(!checks.is_due(NOW, 4));
        assert!(checks.is_due(NOW, 5));
    }

    #[test]
    fn smallest_window_is_checked_after_each_message() {
        let mut checks = QueueChecks::new();
        checks.on_checked(4, 4, true, None);

        assert!(!checks.is_due(NOW, 0));
        assert!(checks.is_due(NOW, 1));
    }

    #[test]
    fn window_above_its_target_is_checked_later() {
        let mut checks = QueueChecks::new();
        checks.on_checked(100, 20, true, None);

        assert!(!checks.is_due(NOW, 84));
        assert!(checks.is_due(NOW, 85));
    }

    #[test]
    fn queues_are_checked_after_changes_and_in_time() {
        let later = Mono::from_nanos(2_000);
        let mut checks = QueueChecks::new();
        checks.on_checked(20, 20, true, Some(later));
        assert!(!checks.is_due(NOW, 0));
        assert!(checks.is_due(later, 0));

        checks.on_message(&InstanceMsg::BacklogGrew);
        assert!(checks.is_due(NOW, 0));

        checks.on_checked(20, 20, false, None);
        assert!(checks.is_due(NOW, 0), "the last check was not complete");
    }
}

//! Statuses from callbacks that the instance actor has not taken yet.
//!
//! A message causes three callbacks, and waking the actor's thread for each would cost more than
//! processing it. So the actor takes them in whatever turn comes next.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use zajil_model::time::Mono;
use zajil_transport::TransportEvent;

/// Longest wait for a turn of the actor. It is short beside the 50 ms that an outcome may wait for
/// its append.
const TAKEN_WITHIN: Duration = Duration::from_millis(10);

/// The events of one callback for one instance.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) events: Vec<TransportEvent>,
    /// Gets a reply when their outcomes are durable.
    pub(crate) stored: oneshot::Sender<()>,
}

#[derive(Debug, Default)]
pub(crate) struct PendingReports(Mutex<Pending>);

#[derive(Debug, Default)]
struct Pending {
    reports: Vec<Report>,
    /// Time of the last wake-up that a report asked for.
    wake_at: Option<Mono>,
}

impl PendingReports {
    /// Adds a report. Returns when the caller must wake the actor, unless a wake-up is pending.
    pub(crate) fn add(&self, report: Report, now: impl FnOnce() -> Mono) -> Option<Mono> {
        let mut pending = self.0.lock();
        pending.reports.push(report);
        // Read under the lock: a wake-up that is still ahead then finds this report.
        let now = now();
        if pending.wake_at.is_some_and(|at| now < at) {
            return None;
        }
        // While no actor runs, only the reports whose callers still wait take memory.
        pending.reports.retain(|report| !report.stored.is_closed());
        pending.wake_at = Some(now + TAKEN_WITHIN);
        pending.wake_at
    }

    pub(super) fn take(&self) -> Vec<Report> {
        std::mem::take(&mut self.0.lock().reports)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(pending: &PendingReports, millis: u64) -> (Option<Mono>, oneshot::Receiver<()>) {
        let (stored, caller) = oneshot::channel();
        let events = Vec::new();
        let report = Report { events, stored };
        (pending.add(report, || at(millis)), caller)
    }

    fn at(millis: u64) -> Mono {
        Mono::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn reports_share_a_wake_up_that_is_still_ahead() {
        let pending = PendingReports::default();

        let added = [0, 9, 10].map(|millis| add(&pending, millis));

        let wakes = added.each_ref().map(|(wake, _)| *wake);
        assert_eq!(wakes, [Some(at(10)), None, Some(at(20))]);
        assert_eq!(pending.take().len(), 3);
    }

    #[test]
    fn reports_without_a_caller_are_dropped() {
        let pending = PendingReports::default();
        drop(add(&pending, 0));

        let _waiting = add(&pending, 10);

        assert_eq!(pending.take().len(), 1);
    }
}

//! Statuses from callbacks that the instance actor has not taken yet.
//!
//! A message causes three callbacks, and waking the actor's thread for each would cost more than
//! processing it. So the actor takes them in whatever turn comes next. If none comes until their
//! append is due, one turn takes and appends them.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use zajil_model::pace::{APPEND_ALIGNMENT, align_append};
use zajil_model::time::Mono;
use zajil_transport::TransportEvent;

use super::InstanceMsg;
use super::handle::InstanceHandle;
use super::outcome_buffer::FLUSH_AFTER;
use crate::runtime::timer::Wake;

/// Longest wait for the append: that of any outcome, rounded up to the tick of all instances.
const APPENDED_WITHIN: Duration = FLUSH_AFTER.saturating_add(APPEND_ALIGNMENT);

/// Wakes an actor, unless another turn has taken its reports.
pub(crate) struct ReportsDue(pub(crate) Arc<InstanceHandle>);

impl Wake for ReportsDue {
    fn wake(self: Arc<Self>) {
        self.0.wake_for_reports();
    }
}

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
    /// When the append of the oldest report is due.
    due: Option<Mono>,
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
        let due = align_append(now + APPENDED_WITHIN);
        pending.due.get_or_insert(due);
        if pending.wake_at.is_some_and(|at| now < at) {
            return None;
        }
        // While no actor runs, only the reports whose callers still wait take memory.
        pending.reports.retain(|report| !report.stored.is_closed());
        pending.wake_at = Some(due);
        pending.wake_at
    }

    /// Returns the reports, if there are any, and when their append is due.
    pub(super) fn take(&self) -> Option<(Vec<Report>, Mono)> {
        let mut pending = self.0.lock();
        Some((std::mem::take(&mut pending.reports), pending.due.take()?))
    }
}

impl InstanceHandle {
    /// Returns whether reports wait, and the actor was woken.
    pub(super) fn wake_for_reports(&self) -> bool {
        let has_reports = self.reports.0.lock().due.is_some();
        has_reports && self.send(InstanceMsg::Due)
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

        let added = [3, 59, 60].map(|millis| add(&pending, millis));

        let wakes = added.each_ref().map(|(wake, _)| *wake);
        assert_eq!(wakes, [Some(at(60)), None, Some(at(120))]);
        let (reports, due) = pending.take().unwrap();
        assert_eq!((reports.len(), due), (3, at(60)));
    }

    #[test]
    fn reports_without_a_caller_are_dropped() {
        let pending = PendingReports::default();
        drop(add(&pending, 0));

        let _waiting = add(&pending, 60);

        assert_eq!(pending.take().unwrap().0.len(), 1);
    }
}

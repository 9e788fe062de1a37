//! Reports and deliveries from callbacks that wait for the next turn of the instance actor.
//!
//! *Reports* are events that the actor has to act on and to store: failures, new links between
//! addresses, and statuses of messages that it still has. *Deliveries* are stored without the actor,
//! which only updates its counts.

use parking_lot::Mutex;
use tokio::sync::oneshot;
use zajil_model::id::MessageId;
use zajil_model::time::Mono;
use zajil_transport::TransportEvent;

use super::InstanceMsg;
use super::handle::InstanceHandle;

/// Maximum number of deliveries that wait for a turn: those of a second at the highest rate. A
/// further status becomes a report, which wakes the actor.
const MAX_DELIVERIES: usize = 1_024;

/// The events of one callback for one instance.
#[derive(Debug)]
pub(crate) struct Report {
    pub events: Vec<TransportEvent>,
    /// Gets a reply when their outcomes are durable.
    pub stored: oneshot::Sender<()>,
}

#[derive(Debug, Default)]
pub struct PendingReports(Mutex<Pending>);

#[derive(Debug, Default)]
struct Pending {
    reports: Vec<Report>,
    /// When the appends of the oldest and of the newest report are due.
    due: Option<(Mono, Mono)>,
    deliveries: Vec<MessageId>,
    /// Whether a delivery may end a restriction or a fault, so that the actor must get it at once.
    awaits_delivery: bool,
}

impl PendingReports {
    /// Adds a report whose append is `due` then. Returns whether the caller must wake the actor at
    /// that time, because no other caller does.
    pub(crate) fn add(&self, report: Report, due: Mono) -> bool {
        let mut pending = self.0.lock();
        let is_first = pending.due.is_none_or(|(_, newest)| newest != due);
        if is_first {
            // While no actor runs, only the reports whose callers still wait take memory.
            pending.reports.retain(|report| !report.stored.is_closed());
        }
        pending.reports.push(report);
        pending.due = Some((pending.due.map_or(due, |(oldest, _)| oldest), due));
        is_first
    }

    pub(crate) fn has_room_for_deliveries(&self) -> bool {
        self.0.lock().deliveries.len() < MAX_DELIVERIES
    }

    /// Returns whether the caller must wake the actor now.
    pub(crate) fn add_delivery(&self, id: MessageId) -> bool {
        let mut pending = self.0.lock();
        pending.deliveries.push(id);
        std::mem::take(&mut pending.awaits_delivery)
    }

    pub(super) fn await_delivery(&self, is_awaited: bool) {
        self.0.lock().awaits_delivery = is_awaited;
    }

    /// Moves the deliveries to `taken`, which must be empty. Both lists keep their memory.
    pub(super) fn take_deliveries(&self, taken: &mut Vec<MessageId>) {
        std::mem::swap(&mut self.0.lock().deliveries, taken);
    }

    /// Returns the reports, if there are any, and when their append is due.
    pub(super) fn take(&self) -> Option<(Vec<Report>, Mono)> {
        let mut pending = self.0.lock();
        let (oldest, _) = pending.due.take()?;
        Some((std::mem::take(&mut pending.reports), oldest))
    }
}

impl InstanceHandle {
    /// Returns whether reports wait, and the actor was woken.
    pub(crate) fn wake_for_reports(&self) -> bool {
        let has_reports = self.reports.0.lock().due.is_some();
        has_reports && self.send(InstanceMsg::Due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(pending: &PendingReports, due_ms: u64) -> (bool, oneshot::Receiver<()>) {
        let (stored, caller) = oneshot::channel();
        let events = Vec::new();
        (pending.add(Report { events, stored }, at(due_ms)), caller)
    }

    fn at(millis: u64) -> Mono {
        Mono::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn reports_share_a_wake_up_until_they_are_taken() {
        let pending = PendingReports::default();

        let added = [60, 60, 120].map(|due_ms| add(&pending, due_ms));

        assert_eq!(
            added.each_ref().map(|(wakes, _)| *wakes),
            [true, false, true]
        );
        let (reports, due) = pending.take().unwrap();
        assert_eq!((reports.len(), due), (3, at(60)));
        assert!(add(&pending, 120).0);
    }

    #[test]
    fn reports_without_a_caller_are_dropped() {
        let pending = PendingReports::default();
        drop(add(&pending, 60));

        let _waiting = add(&pending, 120);

        assert_eq!(pending.take().unwrap().0.len(), 1);
    }
}

//! Numbers of sent and failed messages of each instance since the node started.
//!
//! An actor stops when it is idle, but its numbers are kept. So no number restarts at 0 while the
//! node runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::id::InstanceId;
use zajil_model::instance::pace::CapUsage;
use zajil_model::instance::{Instance, SessionState};
use zajil_model::message::lifecycle::MessageEvent;

use crate::InstanceFigures;

/// Totals of every instance that ran on this node: about 250 bytes for each.
#[derive(Debug, Default)]
pub struct TotalsByInstance(Mutex<FxHashMap<InstanceId, Arc<InstanceTotals>>>);

/// Totals of one instance, which its successive actors share.
#[derive(Debug, Default)]
pub struct InstanceTotals {
    sent: AtomicU64,
    failed: AtomicU64,
    /// Opt-outs that people have sent to the instance.
    opt_outs: AtomicU64,
    /// Figures of the last actor when it stopped. `None` while the first actor runs.
    last: Mutex<Option<InstanceFigures>>,
}

impl TotalsByInstance {
    /// Returns the totals of an instance. They begin at 0.
    pub fn of(&self, instance: InstanceId) -> Arc<InstanceTotals> {
        Arc::clone(self.0.lock().entry(instance).or_default())
    }

    /// Returns the totals of all instances, in the order of their ids.
    pub fn all(&self) -> Vec<(InstanceId, Arc<InstanceTotals>)> {
        let mut all: Vec<_> = {
            let totals = self.0.lock();
            let each = totals.iter();
            each.map(|(instance, totals)| (*instance, Arc::clone(totals)))
                .collect()
        };
        all.sort_unstable_by_key(|(instance, _)| *instance);
        all
    }

    /// Whether an actor of the instance has stopped on this node.
    pub(crate) fn has_stopped(&self, instance: InstanceId) -> bool {
        let totals = self.0.lock().get(&instance).cloned();
        totals.is_some_and(|totals| totals.last.lock().is_some())
    }

    /// Applies changed settings to the last figures of an instance that has no actor.
    pub fn on_changed(&self, instance: &Instance, session: SessionState) {
        let Some(totals) = self.0.lock().get(&instance.id).cloned() else {
            return;
        };
        let mut last = totals.last.lock();
        if let Some(last) = last.as_mut() {
            last.name.clone_from(&instance.name);
            last.session = session;
            last.is_paused = instance.paused || instance.held;
            last.rate = instance.pace.rate_per_second();
            let usage = last.daily_cap.zip(instance.pace.daily_cap);
            last.daily_cap = usage.map(|(usage, cap)| CapUsage { cap, ..usage });
        }
    }

    /// Removes a deleted instance.
    pub fn forget(&self, instance: InstanceId) {
        drop(self.0.lock().remove(&instance));
    }
}

impl InstanceTotals {
    pub fn count(&self, event: &MessageEvent) {
        let total = match event {
            MessageEvent::Acked | MessageEvent::HeldBack => &self.sent,
            MessageEvent::Failed(failure) if failure.reason.is_skip() => return,
            MessageEvent::Failed(_)
            | MessageEvent::Rejected(_)
            | MessageEvent::Expired
            | MessageEvent::Unknown => &self.failed,
            MessageEvent::Attempt(_)
            | MessageEvent::Refused { .. }
            | MessageEvent::Scheduled(_)
            | MessageEvent::Due
            | MessageEvent::Result(_)
            | MessageEvent::Delivered
            | MessageEvent::Read
            | MessageEvent::Cancelled
            | MessageEvent::Dated { .. }
            | MessageEvent::TextChanged
            | MessageEvent::Discarded
            | MessageEvent::Suppressed => return,
        };
        total.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    pub(crate) fn failed(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }

    pub(crate) fn add_opt_outs(&self, people: u64) {
        self.opt_outs.fetch_add(people, Ordering::Relaxed);
    }

    pub fn opt_outs(&self) -> u64 {
        self.opt_outs.load(Ordering::Relaxed)
    }

    /// Stores the figures of an actor that stops.
    pub(crate) fn on_stopped(&self, last: InstanceFigures) {
        *self.last.lock() = Some(InstanceFigures {
            in_flight: 0,
            ..last
        });
    }

    /// Returns the figures of the last actor when it stopped.
    pub fn last(&self) -> Option<InstanceFigures> {
        self.last.lock().clone()
    }
}

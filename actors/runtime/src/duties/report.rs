//! The state of each duty, for `zajil status` and the metrics. It is kept in memory, so it can also
//! be read while the store fails.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use metrics::gauge;
use zajil_model::time::{Mono, Timestamp};

use super::{DamagedRow, Duties, Shared};

zajil_model::metric_names! {
    gauge BACKLOG = "zajil_duty_backlog",
        "Background tasks that are waiting or running on this node. The label `duty` names the \
         kind of task.";
    gauge LAST_SUCCESS = "zajil_duty_last_success_time_seconds",
        "Unix time at which a background task of this kind (`duty`) last succeeded. The value is 0 \
         if none has succeeded since the node started.";
    gauge LAST_ERROR = "zajil_duty_last_error_time_seconds",
        "Unix time at which a background task of this kind (`duty`) last failed. The value is 0 if \
         none has failed since the node started.";
    gauge FAILING = "zajil_duty_failing_seconds",
        "How long the oldest failing background task of this kind (`duty`) has been failing. The \
         value is 0 if no task is failing.";
    gauge DAMAGED = "zajil_duty_damaged_rows",
        "Stored background tasks that could not be read and were set aside in the last 30 days, by \
         kind of task (`duty`). Every node reports the count for the whole cluster, so aggregate \
         with `max` rather than `sum`.";
}

/// Number of damaged rows that a report names, so that it fits on a screen. The log names them all.
const NAMED_DAMAGED_ROWS: usize = 3;

/// What a duty has done on this node since the node started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DutyReport {
    pub name: &'static str,
    /// Number of rows and queued items that wait or run. Always 0 for a periodic duty.
    pub backlog: u64,
    pub last_success: Option<Timestamp>,
    /// The latest error and its time. It stays after the work has recovered.
    pub last_error: Option<(Timestamp, String)>,
    /// Age of the oldest failure from which the work has not recovered.
    pub failing_for: Option<Duration>,
    pub damaged_rows: u64,
    pub newest_damaged: Vec<DamagedRow>,
    /// What an operator should do about damaged rows.
    pub if_damaged: &'static str,
}

#[derive(Debug, Default)]
pub(super) struct DutyState {
    pub(super) backlog: u64,
    pub(super) last_success: Option<Timestamp>,
    pub(super) last_error: Option<(Timestamp, String)>,
    /// Id of the newest job.
    pub(super) last_job: u64,
    /// By the id of the job.
    pub(super) failing: BTreeMap<u64, Failure>,
    /// By the key under which each row was set aside.
    pub(super) damaged: BTreeMap<Vec<u8>, DamagedRow>,
    pub(super) if_damaged: &'static str,
}

#[derive(Debug)]
pub(super) struct Failure {
    /// When this node first saw the job fail.
    pub(super) noticed_at: Mono,
    /// For how long the work had been failing by then.
    pub(super) earlier: Duration,
    pub(super) latest_error: String,
}

impl Duties {
    /// Returns the state of all duties, ordered by name.
    pub fn reports(&self) -> Vec<DutyReport> {
        let (states, now) = (self.shared.states.lock(), self.shared.clock.mono());
        let reports = states.iter().map(|(name, state)| state.report(name, now));
        reports.collect()
    }

    pub fn observe_gauges(&self) {
        describe_metrics();
        let seconds = |time: Option<Timestamp>| time.unwrap_or_default().as_seconds() as f64;
        for report in self.reports() {
            let set =
                |metric: &'static str, value: f64| gauge!(metric, "duty" => report.name).set(value);
            set(BACKLOG, report.backlog as f64);
            set(LAST_SUCCESS, seconds(report.last_success));
            set(LAST_ERROR, seconds(report.last_error.map(|(at, _)| at)));
            set(
                FAILING,
                report.failing_for.unwrap_or_default().as_secs_f64(),
            );
            set(DAMAGED, report.damaged_rows as f64);
        }
    }
}

impl Shared {
    pub(super) fn change<T>(
        &self,
        duty: &'static str,
        change: impl FnOnce(&mut DutyState) -> T,
    ) -> T {
        change(self.states.lock().entry(duty).or_default())
    }
}

impl DutyState {
    fn report(&self, name: &'static str, now: Mono) -> DutyReport {
        let mut damaged = Vec::from_iter(self.damaged.values());
        damaged.sort_by_key(|row| Reverse(row.set_aside_at));
        DutyReport {
            name,
            backlog: self.backlog,
            last_success: self.last_success,
            last_error: self.last_error.clone(),
            failing_for: self
                .failing
                .values()
                .map(|failure| failure.earlier + now.since(failure.noticed_at))
                .max(),
            damaged_rows: damaged.len() as u64,
            newest_damaged: damaged
                .into_iter()
                .take(NAMED_DAMAGED_ROWS)
                .cloned()
                .collect(),
            if_damaged: self.if_damaged,
        }
    }
}

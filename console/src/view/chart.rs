//! The chart of the last hour, as SVG: it needs no script, and takes its colours from the styles.

use jiff::Timestamp;
use serde::Deserialize;

use crate::view::counts::Count;

#[derive(Deserialize)]
pub(crate) struct Chart(pub(crate) Vec<Minute>);

#[derive(Deserialize)]
pub(crate) struct Minute {
    pub(crate) at: Timestamp,
    pub(crate) sent: Count,
    pub(crate) failed: Count,
}

impl Chart {
    pub(crate) fn sent(&self) -> Count {
        Count(self.0.iter().map(|it| it.sent.0).sum())
    }

    pub(crate) fn failed(&self) -> Count {
        Count(self.0.iter().map(|it| it.failed.0).sum())
    }

    /// The labels of the axis, from the top: a round number, its half and zero.
    pub(crate) fn axis(&self) -> [Count; 3] {
        let highest = self
            .0
            .iter()
            .map(|it| it.sent.0.max(it.failed.0))
            .fold(1, u64::max);
        let top = highest.next_multiple_of(2 * 10_u64.pow(highest.ilog10()));
        [top, top / 2, 0].map(Count)
    }

    pub(crate) fn sent_points(&self) -> String {
        self.points(|it| it.sent)
    }

    pub(crate) fn failed_points(&self) -> String {
        self.points(|it| it.failed)
    }

    /// One unit to the right for each minute, and 100 from the top to zero.
    fn points(&self, value: fn(&Minute) -> Count) -> String {
        let [top, ..] = self.axis();
        let point = |(x, minute)| format!("{x},{}", 100 - (100 * value(minute).0).div_ceil(top.0));
        Vec::from_iter(self.0.iter().enumerate().map(point)).join(" ")
    }
}

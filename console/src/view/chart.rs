//! The chart of the overview, as SVG: it needs no script, and takes its colours from the styles.

use zajil_contract::overview::DayFigures;
use zajil_contract::stats::Counts;

/// The last days, as bars.
pub(crate) struct Bars<'a>(pub(crate) &'a [DayFigures]);

impl Bars<'_> {
    pub(crate) fn sums(&self) -> Counts {
        let mut sums = Counts::default();
        for (status, count) in self.0.iter().flat_map(|day| day.shown_counts().0) {
            *sums.0.entry(status).or_default() += count;
        }
        sums
    }

    /// The labels of the axis, from the top: a round number, its half and zero.
    pub(crate) fn axis(&self) -> [u64; 3] {
        let highest = self
            .0
            .iter()
            .map(|day| day.by_status.total())
            .fold(1, u64::max);
        let top = highest.next_multiple_of(2 * 10_u64.pow(highest.ilog10()));
        [top, top / 2, 0]
    }

    /// In percent of the axis. It rounds up, so that a quiet day is still seen.
    pub(crate) fn height(&self, day: &DayFigures) -> u64 {
        (100 * day.by_status.total()).div_ceil(self.axis()[0])
    }
}

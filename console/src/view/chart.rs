//! The chart of the last hour, as SVG: it needs no script, and takes its colours from the styles.

use zajil_contract::overview::MinuteFigures;

pub(crate) struct Chart<'a>(pub(crate) &'a [MinuteFigures]);

impl Chart<'_> {
    pub(crate) fn sent(&self) -> u64 {
        self.0.iter().map(|minute| minute.sent).sum()
    }

    pub(crate) fn failed(&self) -> u64 {
        self.0.iter().map(|minute| minute.failed).sum()
    }

    /// The labels of the axis, from the top: a round number, its half and zero.
    pub(crate) fn axis(&self) -> [u64; 3] {
        let heights = self.0.iter().map(|minute| minute.sent.max(minute.failed));
        let highest = heights.fold(1, u64::max);
        let top = highest.next_multiple_of(2 * 10_u64.pow(highest.ilog10()));
        [top, top / 2, 0]
    }

    pub(crate) fn sent_points(&self) -> String {
        self.points(|minute| minute.sent)
    }

    pub(crate) fn failed_points(&self) -> String {
        self.points(|minute| minute.failed)
    }

    /// One unit to the right for each minute, and 100 from the top to zero.
    fn points(&self, value: fn(&MinuteFigures) -> u64) -> String {
        let [top, ..] = self.axis();
        let point = |(x, minute)| format!("{x},{}", 100 - (100 * value(minute)).div_ceil(top));
        Vec::from_iter(self.0.iter().enumerate().map(point)).join(" ")
    }
}

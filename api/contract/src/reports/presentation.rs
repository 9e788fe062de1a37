//! How people read a report: what the console, the command line and the spreadsheet share.

use std::fmt;

use super::{PeriodReport, ReportAmount, ReportBatch, ReportFigures, ReportInstance};
use crate::money::shown_money;
use crate::stats::Counts;
use crate::time::ApiDay;
use crate::words::Status;

/// A row of a table, with an English name.
#[derive(Clone, Debug)]
pub struct TableRow {
    /// May be a user's text.
    pub name: String,
    /// Empty unless the row is one campaign or one number.
    pub id: String,
    pub figures: ReportFigures,
}

impl TableRow {
    fn new(name: String, id: Option<u64>, figures: &ReportFigures) -> Self {
        Self {
            name,
            id: id.map_or_default(|id| id.to_string()),
            figures: figures.clone(),
        }
    }
}

impl PeriodReport {
    /// Returns the totals of the period and of the period before, each named after its days.
    pub fn period_rows(&self) -> [TableRow; 2] {
        [
            TableRow::new(days(self.from, self.to), None, &self.totals),
            TableRow::new(days(self.previous_from, self.from), None, &self.previous),
        ]
    }

    /// Returns the end and the figures of the days with which people compare the period. These begin
    /// at `previous_from`.
    pub fn compared(&self) -> (ApiDay, &ReportFigures) {
        let so_far = self.previous_so_far.as_ref();
        so_far.map_or((self.from, &self.previous), |part| (part.to, &part.figures))
    }

    /// Returns the campaigns, the single messages, and their sum.
    pub fn campaign_rows(&self) -> Vec<TableRow> {
        self.with_sum(self.batches.iter().map(campaign_row).collect())
    }

    /// Returns the numbers and their sum.
    pub fn number_rows(&self) -> Vec<TableRow> {
        self.with_sum(self.instances.iter().map(number_row).collect())
    }

    /// Returns the days and their sum.
    pub fn day_rows(&self) -> Vec<TableRow> {
        let days = self.days.iter();
        let rows = days.map(|one| TableRow::new(one.day.to_string(), None, &one.figures));
        self.with_sum(rows.collect())
    }

    fn with_sum(&self, mut rows: Vec<TableRow>) -> Vec<TableRow> {
        rows.push(TableRow::new("Total".to_owned(), None, &self.totals));
        rows
    }
}

impl ReportFigures {
    /// Returns the counts of a row with their names. A message that was read also counts as
    /// delivered and as sent, and a skipped one has not failed.
    pub fn counts(&self) -> [(&'static str, u64); 9] {
        let statuses = self.shown_counts();
        let read = statuses.of(&Status::Read);
        let delivered = read + statuses.of(&Status::Delivered);
        [
            ("sent", delivered + statuses.of(&Status::Sent)),
            ("delivered", delivered),
            ("read", read),
            ("failed", statuses.of(&Status::Failed)),
            ("written_replies", self.written_replies),
            ("taps", self.taps),
            ("opt_outs", self.opt_outs),
            ("clicks", self.clicks),
            ("conversions", self.conversions),
        ]
    }

    /// Returns what became of the people: each is either under the status of the message that has
    /// reached them, or under [`Status::not_reached`].
    pub fn outcomes(&self) -> Counts {
        let reached = [Status::Sent, Status::Delivered, Status::Read];
        let mut counts = Counts::default();
        counts
            .0
            .extend(reached.map(|status| (status.clone(), self.by_status.of(&status))));
        counts
            .0
            .extend(self.not_reached.map(|count| (Status::not_reached(), count)));
        counts
    }

    /// Returns the revenue for each unit of cost, if the whole cost is known and has the currency of
    /// all revenue.
    pub fn revenue_per_cost(&self) -> Option<f64> {
        let ([cost], [revenue]) = (&self.cost.amounts[..], &self.revenue[..]) else {
            return None;
        };
        let is_known = self.cost.unpriced == 0 && cost.currency == revenue.currency;
        (is_known && cost.number() > 0.0).then(|| revenue.number() / cost.number())
    }
}

impl ReportAmount {
    /// Precise enough to compare amounts, but not to add them up.
    pub fn number(&self) -> f64 {
        self.amount.parse().unwrap_or_default()
    }
}

impl fmt::Display for ReportAmount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shown_money(&self.amount, &self.currency))
    }
}

/// Names some days by the first and the last one.
pub fn days(from: ApiDay, to: ApiDay) -> String {
    format!("{from} to {}", to.day_before())
}

fn campaign_row(batch: &ReportBatch) -> TableRow {
    let name = match (&batch.name, batch.id) {
        (Some(name), _) => name.clone(),
        (None, Some(id)) => format!("Campaign {id}"),
        (None, None) if batch.is_single_messages => "Single messages".to_owned(),
        (None, None) => "Other campaigns".to_owned(),
    };
    TableRow::new(name, batch.id, &batch.figures)
}

fn number_row(row: &ReportInstance) -> TableRow {
    let name = match &row.instance {
        Some(number) if row.is_deleted => format!("{} (deleted)", number.name),
        Some(number) => number.name.clone(),
        None => "Several numbers".to_owned(),
    };
    let id = row.instance.as_ref().map(|number| number.id);
    TableRow::new(name, id, &row.figures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_counts_as_sent_and_skipped_not_as_failed() {
        let statuses = [(Status::Sent, 1), (Status::Read, 2), (Status::Failed, 7)];
        let figures = ReportFigures {
            by_status: Counts(statuses.into()),
            skipped: 3,
            ..ReportFigures::default()
        };

        assert_eq!(
            figures.counts()[..4],
            [("sent", 3), ("delivered", 2), ("read", 2), ("failed", 4)]
        );
    }
}

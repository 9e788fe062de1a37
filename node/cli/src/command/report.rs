//! `zajil report`: shows what was sent in a period, what it cost and what it earned.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use zajil_contract::reports::{
    DownloadPeriodReport, GetPeriodReport, PeriodReport, ReportAmount, ReportCost, ReportFigures,
    TableRow, days, parse_period,
};
use zajil_tasks::boxed;

use super::connect_with_key;
use super::download::{Readers, download};
use crate::client::{Client, KeyOption, NodeOptions};
use crate::output::{self, shown};
use crate::settings::Settings;

const PURCHASES: &str = "A conversion counts for the message whose link led to it, or else for the \
    last marketing\ncampaign that was delivered to the person in the 7 days before it.\n";

/// Options of `zajil report`.
#[derive(Args, Debug)]
pub struct ReportArgs {
    /// What to report.
    #[command(flatten)]
    pub options: ReportOptions,
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// API key to use.
    #[command(flatten)]
    pub access: KeyOption,
}

/// The period and the format of a report.
#[derive(Args, Debug)]
pub struct ReportOptions {
    /// Period to report: a month such as 2026-12, a year, this_month, last_month, last_30_days,
    /// this_year or last_year.
    #[arg(long, aliases = ["month", "year"], value_parser = period, conflicts_with_all = ["from", "to"])]
    pub period: Option<String>,
    /// Report from this UTC day onwards, such as 2026-12-01.
    #[arg(long, value_name = "DAY")]
    pub from: Option<String>,
    /// Report only the days before this UTC day. For a whole month, use --period instead.
    #[arg(long, value_name = "DAY")]
    pub to: Option<String>,
    /// Leave out the messages of simulated numbers.
    #[arg(long)]
    pub real_only: bool,
    /// Save the report as a spreadsheet in this new CSV file. Give - for standard output.
    #[arg(long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Write the spreadsheet with semicolons and decimal commas, as Excel expects in many countries.
    #[arg(long, requires = "output")]
    pub semicolons: bool,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: ReportArgs) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let (json, args) = (args.target.json, args.options);
    if let Some(file) = args.output.as_deref() {
        let call = DownloadPeriodReport::call()
            .period(args.period)
            .from(args.from)
            .to(args.to)
            .real_only(args.real_only)
            .format(args.semicolons.then_some("excel_semicolon"));
        return download(&client, call, Some(file), Readers::Anybody).await;
    }
    let call = GetPeriodReport::call()
        .period(args.period)
        .from(args.from)
        .to(args.to)
        .real_only(args.real_only);
    let report = client.call(call).await?;
    output::print_reply(&report, json, describe)
}

fn period(text: &str) -> Result<String, String> {
    let checked = parse_period(text).map_err(|problem| problem.to_string());
    checked.map(|_| text.to_owned())
}

fn describe(report: &PeriodReport) -> String {
    let mut paragraphs = vec![
        format!("Account {}\n", shown(&report.account)),
        totals(report),
    ];
    if let count @ 1.. = report.waiting {
        paragraphs.push(format!(
            "Messages that have not left, and count in no period yet: {count}\n"
        ));
    }
    if !report.batches.is_empty() {
        paragraphs.push(table("campaign", &report.campaign_rows()));
        paragraphs.push(table("number", &report.number_rows()));
    }
    if !report.categories.is_empty() {
        paragraphs.push(categories(report));
    }
    if report.totals.conversions > 0 {
        paragraphs.push(PURCHASES.to_owned());
    }
    if let count @ 1.. = report.totals.cost.unpriced {
        paragraphs.push(format!(
            "Billable messages without a price, which the cost leaves out: {count}. To add a \
             price, see `zajil price set --help`.\n"
        ));
    }
    paragraphs.join("\n")
}

/// Has a line for each figure, with as many days before in the last column.
fn totals(report: &PeriodReport) -> String {
    let (until, previous) = report.compared();
    let pairs = cells(&report.totals).into_iter().zip(cells(previous));
    let names = [
        days(report.from, report.to),
        days(report.previous_from, until),
    ];
    let mut lines = vec![[&["UTC days".to_owned()][..], &names].concat()];
    // The days before have only their failed attempts, which cannot be compared with people.
    lines.extend(pairs.map(|((title, now), (earlier, before))| {
        let before = if earlier == title {
            before
        } else {
            "-".to_owned()
        };
        vec![title, now, before]
    }));
    output::grid(&lines)
}

fn table(title: &str, rows: &[TableRow]) -> String {
    let mut header = vec![title.to_owned()];
    // Numbers count failed attempts, so their sum must not count people.
    let counts_people = rows
        .first()
        .is_some_and(|row| row.figures.not_reached.is_some());
    let cells_of = |row: &TableRow| {
        cells(&ReportFigures {
            not_reached: row.figures.not_reached.filter(|_| counts_people),
            ..row.figures.clone()
        })
    };
    let titles = rows.first().map_or_default(cells_of).into_iter();
    header.extend(titles.map(|(title, _)| title));
    let mut lines = vec![header];
    for row in rows {
        let mut line = vec![shown(&row.name)];
        line.extend(cells_of(row).into_iter().map(|(_, value)| value));
        lines.push(line);
    }
    output::grid(&lines)
}

fn categories(report: &PeriodReport) -> String {
    let line = |category: String, country: String, cost: &ReportCost| {
        let billable = cost.billable.to_string();
        vec![category, country, billable, sums(&cost.amounts)]
    };
    let header = ["category", "country", "billable", "cost"].map(str::to_owned);
    let mut lines = vec![Vec::from(header)];
    for one in &report.categories {
        for part in &one.countries {
            lines.push(line(shown(&one.category), shown(&part.country), &part.cost));
        }
    }
    lines.push(line("Total".to_owned(), String::new(), &report.totals.cost));
    output::grid(&lines)
}

/// Returns the title and the value of each figure.
fn cells(figures: &ReportFigures) -> Vec<(String, String)> {
    let title = |name: &str| name.replace("opt_", "opt-").replace('_', " ");
    let counts = figures
        .counts()
        .map(|(name, count)| match (name, figures.not_reached) {
            ("failed", Some(people)) => (title("not_reached"), people.to_string()),
            _ => (title(name), count.to_string()),
        });
    let mut cells = Vec::from(counts);
    cells.push(("cost".to_owned(), sums(&figures.cost.amounts)));
    cells.push(("revenue".to_owned(), sums(&figures.revenue)));
    cells
}

fn sums(amounts: &[ReportAmount]) -> String {
    if amounts.is_empty() {
        return "-".to_owned();
    }
    shown(&Vec::from_iter(amounts.iter().map(ToString::to_string)).join(" + "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sum_of_a_table_counts_what_its_rows_count() {
        let row = |name: &str, not_reached| TableRow {
            name: name.to_owned(),
            id: String::new(),
            figures: ReportFigures {
                not_reached,
                ..ReportFigures::default()
            },
        };

        let of_numbers = table("number", &[row("shop", None), row("Total", Some(9))]);
        let of_campaigns = table("campaign", &[row("sale", Some(0)), row("Total", Some(9))]);

        assert!(!of_numbers.contains('9'), "{of_numbers}");
        assert!(of_campaigns.contains('9'), "{of_campaigns}");
    }

    #[test]
    fn sums_are_rounded_and_keep_their_currencies_apart() {
        let amounts = [("109.9125", "SAR"), ("3.00", "USD")].map(|(amount, currency)| {
            let (amount, currency) = (amount.to_owned(), currency.to_owned());
            ReportAmount { amount, currency }
        });

        assert_eq!(sums(&amounts), "109.91 SAR + 3.00 USD");
    }
}

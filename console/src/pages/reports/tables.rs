//! The tables of a report. Each ends with the totals, to which its rows add up unless a note says
//! otherwise.

use std::cmp::Reverse;

use askama::Template;
use zajil_contract::reports::{
    PeriodReport, ReportBatch, ReportCategory, ReportDay, ReportFigures, ReportInstance,
};

use super::cells::{self, Cell};
use crate::view::counts::Quantity;
use crate::visit::Visit;

/// A row takes nearly 1 kB, so 5,000 numbers would make a page of several megabytes.
const MAX_NUMBERS: usize = 100;

/// Figures that only the sender's site can report. Without them, columns of zeros would look like
/// a failure.
const OF_SITE: [&str; 3] = ["clicks", "conversions", "revenue"];

/// Like those of the site, these figures are not counted for single messages.
const OF_REPLIES: [&str; 3] = ["written_replies", "taps", "opt_outs"];

const OF_DAY: [&str; 5] = ["sent", "delivered", "read", "failed", "cost"];

#[derive(Template)]
#[template(path = "reports/table.html")]
pub(super) struct Table {
    /// The title of the first column.
    subject: &'static str,
    rows: Vec<Row>,
    sum_label: &'static str,
    sums: Vec<Cell>,
    /// Says that rows were left out.
    note: Option<String>,
    pub(super) id: &'static str,
    pub(super) title: &'static str,
}

#[derive(Default)]
struct Row {
    key: String,
    name: String,
    /// Empty if the row has no page.
    link: String,
    is_deleted: bool,
    cells: Vec<Cell>,
}

/// Returns the tables by campaign, by number and, if any message was billed, by category.
pub(super) fn breakdowns(visit: &Visit, report: &PeriodReport) -> Vec<Table> {
    let has_site = report.totals.clicks + report.totals.conversions > 0;
    let shown = |figures: &ReportFigures| {
        let mut all = cells::of_figures(visit, figures);
        all.retain(|cell| has_site || !OF_SITE.contains(&cell.code));
        all
    };
    let campaign = |one: &ReportBatch| campaign_row(visit, one, shown(&one.figures));
    let number = |one: &ReportInstance| number_row(visit, one, shown(&one.figures));
    let (numbers, note) = busiest_numbers(visit, &report.instances);
    let mut tables = vec![
        Table {
            id: "by-campaign",
            title: visit.translate("By campaign"),
            subject: visit.translate("Campaign"),
            rows: report.batches.iter().map(campaign).collect(),
            sum_label: visit.translate("Total"),
            sums: shown(&report.totals),
            note: None,
        },
        Table {
            id: "by-number",
            title: visit.translate("By number"),
            subject: visit.translate("Number"),
            rows: numbers.into_iter().map(number).collect(),
            sum_label: visit.translate("Total"),
            sums: shown(&report.totals),
            note,
        },
    ];
    if !report.categories.is_empty() {
        tables.push(by_category(visit, report));
    }
    tables
}

/// Leaves out the days without messages.
pub(super) fn by_day(visit: &Visit, report: &PeriodReport) -> Table {
    let shown = |figures: &ReportFigures| {
        let mut all = cells::of_figures(visit, figures);
        all.retain(|cell| OF_DAY.contains(&cell.code));
        all
    };
    let row = |one: &ReportDay| Row {
        key: one.day.to_string(),
        name: visit.day(one.day),
        cells: shown(&one.figures),
        ..Row::default()
    };
    let days = report.days.iter().filter(|one| one.figures.total > 0);
    Table {
        id: "days",
        title: visit.translate("Messages per day"),
        subject: visit.translate("Date"),
        rows: days.map(row).collect(),
        sum_label: visit.translate("Total"),
        sums: shown(&report.totals),
        note: None,
    }
}

fn by_category(visit: &Visit, report: &PeriodReport) -> Table {
    let row = |one: &ReportCategory| Row {
        key: one.category.as_str().to_owned(),
        name: visit.word("category", one.category.as_str()).to_owned(),
        cells: cells::of_cost(visit, &one.cost),
        ..Row::default()
    };
    Table {
        id: "by-category",
        title: visit.translate("By category"),
        subject: visit.translate("Category"),
        rows: report.categories.iter().map(row).collect(),
        sum_label: visit.translate("Total"),
        sums: cells::of_cost(visit, &report.totals.cost),
        note: None,
    }
}

/// Returns the numbers that fit on the page, and a note if there are more.
fn busiest_numbers<'a>(
    visit: &Visit,
    all: &'a [ReportInstance],
) -> (Vec<&'a ReportInstance>, Option<String>) {
    let mut numbers = Vec::from_iter(all);
    if numbers.len() <= MAX_NUMBERS {
        return (numbers, None);
    }
    numbers.sort_by_key(|number| Reverse(number.figures.total));
    numbers.truncate(MAX_NUMBERS);
    let note = visit.translate_with(
        "This table shows only the numbers with the most messages. The total and the spreadsheet include all {}.",
        all.len().grouped(),
    );
    (numbers, Some(note))
}

fn campaign_row(visit: &Visit, campaign: &ReportBatch, mut cells: Vec<Cell>) -> Row {
    let Some(id) = campaign.id else {
        return if campaign.is_single_messages {
            for cell in &mut cells {
                if OF_REPLIES.contains(&cell.code) || OF_SITE.contains(&cell.code) {
                    cell.lines = vec!["–".to_owned()];
                }
            }
            row_without_page("single", visit.translate("Single messages"), cells)
        } else {
            row_without_page("other", visit.translate("Other campaigns"), cells)
        };
    };
    let name = campaign.name.clone();
    Row {
        key: id.to_string(),
        name: name.unwrap_or_else(|| visit.translate_with("Campaign {}", id)),
        link: format!("/console/campaigns/{id}"),
        is_deleted: false,
        cells,
    }
}

fn number_row(visit: &Visit, row: &ReportInstance, cells: Vec<Cell>) -> Row {
    let Some(number) = &row.instance else {
        return row_without_page("other", visit.translate("Several numbers"), cells);
    };
    let (name, link) = if row.is_deleted {
        let name = visit.translate_with("{} (deleted)", &number.name);
        (name, String::new())
    } else {
        let link = format!("/console/numbers/{}", number.id);
        (number.name.clone(), link)
    };
    Row {
        key: number.id.to_string(),
        name,
        link,
        is_deleted: row.is_deleted,
        cells,
    }
}

fn row_without_page(key: &str, name: &str, cells: Vec<Cell>) -> Row {
    Row {
        key: key.to_owned(),
        name: name.to_owned(),
        cells,
        ..Row::default()
    }
}

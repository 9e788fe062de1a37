//! Paragraphs for people about the zones, languages, replies, purchases and cost of a batch or a
//! preview.

use zajil_contract::batches::{BatchDetail, Cost, CostItem, LanguageResults, TimeZoneRows};
use zajil_contract::conversions::ConversionFigures;
use zajil_contract::words::Status;

use crate::output::{self, Column, columns, shown, shown_time};

/// Lines of a table. `--json` has all.
const SHOWN: usize = 12;

const ZONES: &[Column<TimeZoneRows>] = columns! { |zone|
    "time zone" => zone.time_zone,
    "rows to send" => zone.rows,
};

const LANGUAGES: &[Column<LanguageResults>] = columns! { |one|
    "language" => one.language,
    "rows" => one.rows,
    "pending" => one.by_status.of(&Status::Pending),
    "sent" => one.by_status.of(&Status::Sent),
    "delivered" => one.by_status.of(&Status::Delivered),
    "read" => one.by_status.of(&Status::Read),
    "failed" => one.shown_counts().of(&Status::Failed),
    "skipped" => one.skipped,
    "replied" => one.replies,
    "opted out" => one.opt_outs,
    "tapped" => {
        let taps = one.button_taps.iter();
        let taps = taps.map(|taps| format!("{} \"{}\"", taps.count, shown(&taps.button)));
        Vec::from_iter(taps).join(", ")
    },
};

const COST: &[Column<CostItem>] = columns! { |item|
    "category" => item.category,
    "country" => item.country,
    "billable" => item.count,
    "price" => if item.is_reported {
        "as reported by Meta".to_owned()
    } else {
        shown(&item.price)
    },
    "estimate" => item.estimate,
    "currency" => item.currency,
};

pub(super) fn zones(zones: &[TimeZoneRows], is_running: bool) -> Option<String> {
    let open: fn(&TimeZoneRows) -> String = if is_running {
        |zone| zone.opens_at.map_or("now".to_owned(), shown_time)
    } else {
        |zone| zone.opens_at.map_or("at the start".to_owned(), shown_time)
    };
    table(zones, &[ZONES, &[("open", open)]].concat())
}

pub(super) fn languages(batch: &BatchDetail) -> Option<String> {
    table(&batch.languages, LANGUAGES)
}

pub(super) fn replies(batch: &BatchDetail) -> Option<String> {
    let (replies, opt_outs) = (batch.replies, batch.opt_outs);
    let mut text = format!("{replies} replied, {opt_outs} opted out.\n");
    if let count @ 1.. = batch.written_replies {
        text += &format!("  {count} wrote a reply\n");
    }
    for taps in &batch.button_taps {
        text += &format!("  {} tapped \"{}\"\n", taps.count, shown(&taps.button));
    }
    if batch.last_button_taps != batch.button_taps {
        for taps in &batch.last_button_taps {
            text += &format!("  {} tapped \"{}\" last\n", taps.count, shown(&taps.button));
        }
    }
    (replies + opt_outs > 0).then_some(text)
}

pub(super) fn conversions(figures: &ConversionFigures) -> Option<String> {
    let (clicked, converted) = (figures.clicked, figures.converted);
    let mut text = format!("{clicked} clicked, {converted} converted.\n");
    if let count @ 1.. = figures.converted_by_token {
        text += &format!("  {count} by the token in their link\n");
    }
    if let count @ 1.. = figures.converted_by_recipient() {
        text += &format!("  {count} by their phone number, within 7 days of the delivery\n");
    }
    if let Some(sums) = figures.sums() {
        text += &format!("Revenue: {}\n", shown(&sums));
    }
    (!figures.is_empty()).then_some(text)
}

pub(super) fn cost(cost: &Cost) -> Option<String> {
    let mut text = table(&cost.items, COST)?;
    if let Some(sums) = cost.sums() {
        text += &format!("Estimated cost: {}\n", shown(&sums));
    }
    if let count @ 1.. = cost.unpriced {
        let first = cost.items.iter().find(|item| item.estimate.is_none())?;
        let category = shown(&first.category);
        // The currency of a reported amount does not show that the account has a price list.
        let has_list = cost.reported == 0 || cost.items.iter().any(|item| item.price.is_some());
        let currency = match &cost.currency {
            Some(_) if has_list => String::new(),
            Some(reported) => format!(" --currency {}", shown(reported)),
            None => " --currency USD".to_owned(),
        };
        text += &format!(
            "Without a price: {count}. To add a price: \
             zajil price set {category}=PRICE{currency}\n"
        );
    }
    Some(text)
}

fn table<T>(rows: &[T], columns: &[Column<T>]) -> Option<String> {
    let (shown, others) = rows.split_at(rows.len().min(SHOWN));
    let more = if others.is_empty() {
        String::new()
    } else {
        format!("and {} more: see --json\n", others.len())
    };
    (!rows.is_empty()).then(|| output::table(shown, columns) + &more)
}

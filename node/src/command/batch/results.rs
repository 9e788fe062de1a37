//! Paragraphs for people about the zones, the replies and the cost of a batch or a preview.

use serde_json::{Value, json};
use zajil_model::time::Timestamp;

use super::screen::items;
use crate::output::{self, Column, format_value};

/// Lines of a table. `--json` has all.
const SHOWN: usize = 12;

const ZONES: [Column; 3] = [
    ("time zone", "/time_zone"),
    ("rows to send", "/rows"),
    ("open", "/opens_at"),
];

const COST: [Column; 5] = [
    ("category", "/category"),
    ("country", "/country"),
    ("billable", "/count"),
    ("price", "/price"),
    ("estimate", "/estimate"),
];

pub(super) fn paragraphs(batch: &Value, now: Timestamp) -> impl Iterator<Item = String> {
    [zones(batch, now), replies(batch), cost(&batch["cost"])]
        .into_iter()
        .flatten()
}

fn zones(batch: &Value, now: Timestamp) -> Option<String> {
    let at_once = if batch["state"] == "running" {
        "now"
    } else {
        "at the start"
    };
    let mut zones = batch["time_zones"].as_array()?.clone();
    for zone in &mut zones {
        zone["opens_at"] = json!(
            output::relative_time(&zone["opens_at"], now)
                .as_deref()
                .unwrap_or(at_once)
        );
    }
    table(&zones, &ZONES)
}

fn replies(batch: &Value) -> Option<String> {
    let (replies, opt_outs) = (batch["replies"].as_u64()?, batch["opt_outs"].as_u64()?);
    let taps = items(&batch["button_taps"]).map(|it| {
        format!(
            "  {} tapped \"{}\"\n",
            it["count"],
            format_value(it, "/button")
        )
    });
    (replies + opt_outs > 0).then(|| {
        format!(
            "{replies} replied, {opt_outs} opted out.\n{}",
            taps.collect::<String>()
        )
    })
}

fn cost(cost: &Value) -> Option<String> {
    let mut text = table(cost["items"].as_array()?, &COST)?;
    if cost["unpriced"] != cost["billable"] {
        let [estimate, currency] = ["/estimate", "/currency"].map(|at| format_value(cost, at));
        text += &format!("Estimated cost: {estimate} {currency}\n");
    }
    if let Some(count @ 1..) = cost["unpriced"].as_u64() {
        let first = items(&cost["items"]).find(|it| it["price"].is_null())?;
        let category = format_value(first, "/category");
        let currency = if cost["currency"].is_null() {
            " --currency USD"
        } else {
            ""
        };
        text += &format!(
            "Without a price: {count}. To add one: zajil account set{currency} --price {category}=PRICE\n"
        );
    }
    Some(text)
}

fn table(rows: &[Value], columns: &[Column]) -> Option<String> {
    let (shown, others) = rows.split_at(rows.len().min(SHOWN));
    let more = if others.is_empty() {
        String::new()
    } else {
        format!("and {} more: see --json\n", others.len())
    };
    (!rows.is_empty()).then(|| output::table(shown, columns) + &more)
}

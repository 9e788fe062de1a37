//! The last lines of a report: the people who have no message because their list says no, or on
//! request all rows that were left out.

use zajil_actors::batch::{LeftOutRow, LeftOutRows};
use zajil_model::batch::LeftOut;
use zajil_model::message::lifecycle::Status;

use super::outcomes::REPORT_HEADER;
use crate::edge::response::StreamError;
use crate::lists::csv_text::broken;

/// A report can be uploaded as a list, where this status says no for the person.
pub(super) const STATUS: Status = Status::Suppressed;

type Line = [String; REPORT_HEADER.len()];

/// Returns no lines only at the end. With `needs_status`, all have [`STATUS`].
pub(super) async fn next_lines(
    unread: &mut LeftOutRows,
    needs_status: bool,
) -> Result<Vec<Line>, StreamError> {
    while let Some(mut rows) = unread.next_page().await.map_err(broken)? {
        rows.retain(|row| unread.is_refusal(row) || !needs_status);
        if !rows.is_empty() {
            return Ok(Vec::from_iter(rows.iter().map(|row| line(row, unread))));
        }
    }
    Ok(Vec::new())
}

fn line(row: &LeftOutRow, rows: &LeftOutRows) -> Line {
    let text = |number: Option<u64>| number.map_or_default(|number| number.to_string());
    REPORT_HEADER.map(|column| match column {
        "recipient" => row.recipient.as_ref().map_or_default(ToString::to_string),
        "status" if rows.is_refusal(row) => STATUS.label().to_owned(),
        // A list reads these words as neither a yes nor a no.
        "status" if row.why == LeftOut::NeverAsked => "never asked".to_owned(),
        "error" => row.why.label().to_owned(),
        "row" => text(rows.number_of(row)),
        "line" => text(row.line),
        _ => String::new(),
    })
}

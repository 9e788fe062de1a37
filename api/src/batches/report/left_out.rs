//! The last lines of a report: the people who have no message because their list says no, or on
//! request all rows that were left out.

use zajil_actors::batch::{LeftOutRow, LeftOutRows};
use zajil_model::message::lifecycle::Status;

use super::outcomes::REPORT_HEADER;
use crate::edge::response::StreamError;
use crate::lists::csv_text::broken;

/// An upload counts most of these rows under the same word. A report can be uploaded as a list,
/// where this status says no for the person, so that a row without consent is not sent then.
pub(super) const STATUS: Status = Status::Suppressed;

type Line = [String; REPORT_HEADER.len()];

/// Returns no lines only at the end. With `needs_status`, all have [`STATUS`].
pub(super) async fn next_lines(
    unread: &mut LeftOutRows,
    needs_status: bool,
) -> Result<Vec<Line>, StreamError> {
    while let Some(mut rows) = unread.next_page().await.map_err(broken)? {
        rows.retain(|row| row.why.counts_as_suppressed() || !needs_status);
        if !rows.is_empty() {
            return Ok(Vec::from_iter(
                rows.iter().map(|row| line(row, unread.number_of(row))),
            ));
        }
    }
    Ok(Vec::new())
}

fn line(row: &LeftOutRow, number: Option<u64>) -> Line {
    let text = |number: Option<u64>| number.map_or_default(|number| number.to_string());
    REPORT_HEADER.map(|column| match column {
        "recipient" => row.recipient.as_ref().map_or_default(ToString::to_string),
        "status" if row.why.counts_as_suppressed() => STATUS.label().to_owned(),
        "error" => row.why.label().to_owned(),
        "row" => text(number),
        "line" => text(row.line),
        _ => String::new(),
    })
}

//! The last lines of a report: the people who have no message because their list says no.

use std::collections::HashSet;

use zajil_actors::batch::{BatchRecord, Batches, DeclinedRow, DeclinedRows};
use zajil_model::lifecycle::Status;
use zajil_model::message::Purpose;
use zajil_model::refusal::Reason;

use super::outcomes::REPORT_HEADER;
use crate::error::Answer;
use crate::lists::csv_text::broken;
use crate::response::StreamError;

/// An upload counts these rows under the same word.
pub(super) const STATUS: Status = Status::Suppressed;

type Line = [String; REPORT_HEADER.len()];

pub(super) struct DeclinedLines {
    rows: DeclinedRows,
    purpose: Purpose,
    /// A hash of each person who has a line.
    named: HashSet<u64>,
}

impl DeclinedLines {
    pub(super) async fn open(batches: &Batches, batch: &BatchRecord) -> Answer<Self> {
        Ok(Self {
            rows: batches.declined_rows(batch).await?,
            purpose: batch.text.purpose(),
            named: HashSet::new(),
        })
    }

    /// Returns no lines only at the end.
    pub(super) async fn next_lines(&mut self) -> Result<Vec<Line>, StreamError> {
        while let Some(mut rows) = self.rows.next_page().await.map_err(broken)? {
            rows.retain(|row| {
                row.scope.suppresses(self.purpose)
                    && !row.has_message
                    && self.named.insert(row.recipient.consent_key().stable_hash())
            });
            if !rows.is_empty() {
                return Ok(rows.iter().map(line).collect());
            }
        }
        Ok(Vec::new())
    }
}

fn line(row: &DeclinedRow) -> Line {
    let text = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
    REPORT_HEADER.map(|column| match column {
        "recipient" => row.recipient.to_string(),
        "status" => STATUS.label().to_owned(),
        "error" => Reason::NoConsent.label().to_owned(),
        "row" => text(row.row),
        "line" => text(row.line),
        _ => String::new(),
    })
}

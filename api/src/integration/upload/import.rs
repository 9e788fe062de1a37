//! Counts the rows of an imported list, and keeps the first that were refused.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::{NewRow, RefusedRow, RowErrors};
use zajil_lists::Row;

use super::RefusedRowBody;
use super::rows::RowReader;

/// Number of refused rows that a response shows.
const SHOWN_REFUSALS: usize = 100;

/// Result of an import.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Imported {
    /// Rows of the list.
    rows: u64,
    /// Rows that added an entry.
    pub(crate) added: u64,
    /// Rows whose entry existed already.
    pub(crate) existing: u64,
    /// Rows that were refused because of errors.
    refused: u64,
    /// Hidden or filtered rows that were left out. They are not among `rows`.
    #[schema(required = false)]
    pub(crate) hidden: u64,
    /// The first refused rows, at most 100.
    first_refusals: Vec<RefusedRowBody>,
    /// With status 202: the instances and nodes that have not confirmed the import yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) missing: Vec<String>,
}

impl Imported {
    /// Counts a row, and returns what `convert` makes of it unless it is refused.
    pub(crate) fn read<T>(
        &mut self,
        row: Row,
        reader: &mut RowReader,
        convert: impl FnOnce(NewRow) -> Result<T, RowErrors>,
    ) -> Option<T> {
        let (number, read) = (row.number, reader.read(row));
        self.rows += 1;
        let errors = match read.row.and_then(convert) {
            Ok(row) => return Some(row),
            Err(errors) => errors,
        };
        self.refused += 1;
        if self.first_refusals.len() < SHOWN_REFUSALS {
            self.first_refusals.push(RefusedRowBody::from(RefusedRow {
                row: number,
                errors,
                source: read.source,
            }));
        }
        None
    }
}

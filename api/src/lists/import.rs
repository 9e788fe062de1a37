//! Counts the rows of an imported list, and keeps the first that were refused.

use zajil_actors::batch::{NewRow, RefusedRow, RowErrors};
use zajil_contract::lists::Imported;
use zajil_lists::Row;

use super::rows::RowReader;
use super::show_refused_row;

/// Number of refused rows that a response shows.
const SHOWN_REFUSALS: usize = 100;

/// Counts a row, and returns what `convert` makes of it unless it is refused.
pub(crate) fn count_row<T>(
    imported: &mut Imported,
    row: Row,
    reader: &mut RowReader,
    convert: impl FnOnce(NewRow) -> Result<T, RowErrors>,
) -> Option<T> {
    let (number, read) = (row.number, reader.read(row));
    imported.rows += 1;
    let errors = match read.row.and_then(convert) {
        Ok(row) => return Some(row),
        Err(errors) => errors,
    };
    imported.refused += 1;
    if imported.first_refusals.len() < SHOWN_REFUSALS {
        imported.first_refusals.push(show_refused_row(RefusedRow {
            row: number,
            errors,
            source: read.source,
        }));
    }
    None
}

//! Reads recipient lists from workbooks of Excel (.xlsx, .xls) and LibreOffice (.ods).
//!
//! The formats are parsed here, because libraries return values, not what a worksheet shows: they
//! do not tell which rows are hidden, and they load repeated cells into memory.

use std::ops::ControlFlow;

use crate::error::ListError;
use crate::limits::MAX_WORKBOOK_BYTES;
use crate::reader::ListOptions;
use crate::row::Row;
use crate::summary::{Format, Summary};

mod archive;
mod cell;
mod choice;
mod expansion;
mod merges;
mod ods;
mod row_cells;
mod rows;
mod shared_texts;
mod sheet;
mod styles;
mod xls;
mod xlsx;
mod xml;

use archive::Archive;
use expansion::Expansion;
use ods::Ods;
use rows::SheetRows;
use sheet::Workbook;
use xls::Xls;
use xlsx::Xlsx;
use zajil_model::problem::{self, Problem};

/// First bytes of a ZIP archive: .xlsx and .ods files are ZIP archives.
const ZIP: &[u8] = b"PK\x03\x04";

/// First bytes of a compound file: an .xls file, or a workbook with a password.
const COMPOUND: &[u8] = b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";

/// Callback that gets each row, and can end the reading.
type Each<'e> = &'e mut dyn FnMut(Row) -> ControlFlow<()>;

/// Callback that grants the memory for a workbook, in bytes.
type Reserve<'r> = &'r mut dyn FnMut(u64) -> Result<(), Problem>;

/// Memory for each byte of an .xls file, which is not packed: its records, and their texts, in
/// which a letter can take three bytes instead of one.
const XLS_GROWTH: u64 = 4;

/// Returns whether a file may be a workbook, judged by its first bytes.
#[must_use]
pub fn is_workbook(bytes: &[u8]) -> bool {
    bytes.starts_with(ZIP) || bytes.starts_with(COMPOUND)
}

/// Reads the rows of one worksheet.
pub(crate) fn read(
    bytes: Vec<u8>,
    options: &ListOptions,
    reserve: Reserve<'_>,
    each: Each<'_>,
) -> Result<Summary, ListError> {
    if bytes.len() as u64 > MAX_WORKBOOK_BYTES {
        return Err(ListError::too_large("the workbook", MAX_WORKBOOK_BYTES));
    }
    let size = bytes.len();
    let mut read = |format, workbook: &dyn Workbook| {
        let sheet = choice::choose(workbook, options, Expansion::of_file(size))?;
        let mut rows = SheetRows::new(format, sheet, options, Expansion::of_file(size), each);
        workbook.read(&mut rows)?;
        rows.finish()
    };
    if bytes.starts_with(COMPOUND) {
        reserve(XLS_GROWTH * size as u64).map_err(ListError::NoMemory)?;
        return read(Format::Xls, &Xls::open(bytes, options.language)?);
    }
    let archive = Archive::new(&bytes)?;
    if archive.has(ods::CONTENT) {
        return read(Format::Ods, &Ods(&archive));
    }
    read(
        Format::Xlsx,
        &Xlsx::open(&archive, options.language, reserve)?,
    )
}

/// For `map_err`: the workbook cannot be opened, for the reason that its reader gives.
fn damaged(reason: impl std::fmt::Display) -> ListError {
    problem::workbook_locked(reason).into()
}

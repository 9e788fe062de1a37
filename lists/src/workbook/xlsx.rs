//! Reads worksheets of .xlsx workbooks cell by cell.

use std::io::Cursor;

use calamine::{Reader, SheetType, SheetVisible, Xlsx};

use super::cell::{CellFormats, plain_text};
use super::expansion::Expansion;
use super::row_cells::RowCells;
use super::rows::SheetRows;
use super::sheet::{Sheet, choose};
use super::{Each, damaged};
use crate::error::ListError;
use crate::reader::ListOptions;
use crate::summary::{Format, Summary};

/// Longest text that can count as an empty cell when a worksheet is chosen. Otherwise millions of
/// cells could share one long text of spaces, which would be read again for each.
const MAX_BLANK_BYTES: usize = 256;

type Workbook = Xlsx<Cursor<Vec<u8>>>;

pub(super) fn read(
    bytes: Cursor<Vec<u8>>,
    options: &ListOptions,
    expansion: Expansion,
    each: Each<'_>,
) -> Result<Summary, ListError> {
    let mut workbook = Workbook::new(bytes).map_err(damaged)?;
    let sheets = worksheets(workbook.sheets_metadata());
    let requested = options.worksheet.as_deref();
    let worksheet = choose(&sheets, requested, |name| has_rows(&mut workbook, name))?;

    let is_1904 = workbook.has_1904_epoch();
    let mut cells = workbook
        .worksheet_cells_reader(&worksheet)
        .map_err(damaged)?;
    let formats = CellFormats::new(cells.styles(), is_1904);
    let mut rows = SheetRows::new(Format::Xlsx, worksheet, options, expansion, each);
    let mut current = RowCells::new(1);
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(damaged)? {
        let (row, column) = cell.get_position();
        let line = u64::from(row) + 1;
        if line != current.line {
            if !rows.push(&current, 1)? {
                return rows.finish();
            }
            current = RowCells::new(line);
        }
        current.set(column as usize, &formats.text(cell.get_value(), style))?;
    }
    rows.push(&current, 1)?;
    rows.finish()
}

/// Returns the worksheets of a workbook, without charts and macros.
pub(super) fn worksheets(sheets: &[calamine::Sheet]) -> Vec<Sheet> {
    let worksheets = sheets
        .iter()
        .filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let sheets = worksheets.map(|sheet| Sheet {
        name: sheet.name.clone(),
        visible: sheet.visible == SheetVisible::Visible,
    });
    sheets.collect()
}

fn has_rows(workbook: &mut Workbook, name: &str) -> Result<bool, ListError> {
    let mut cells = workbook.worksheet_cells_reader(name).map_err(damaged)?;
    while let Some(cell) = cells.next_cell().map_err(damaged)? {
        let text = plain_text(cell.get_value());
        if text.len() > MAX_BLANK_BYTES || !text.trim().is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

//! Converts the rows of a worksheet to rows of the recipient list, for all workbook formats.

use super::Each;
use super::expansion::Expansion;
use super::row_cells::RowCells;
use crate::error::ListError;
use crate::excel;
use crate::header::{HEAD_ROWS, HeadRow, Header};
use crate::reader::{ListOptions, number_row};
use crate::summary::{Format, Summary};
use crate::table::Table;

/// Converter for one worksheet. Buffers the first rows until the header is found.
pub(super) struct SheetRows<'e> {
    format: Format,
    worksheet: String,
    recipient_column: Option<&'e str>,
    each: Each<'e>,
    head: Vec<HeadRow>,
    table: Option<(Table, Summary)>,
    rows: u64,
    expansion: Expansion,
    /// Size of the names of all columns.
    name_bytes: u64,
}

impl<'e> SheetRows<'e> {
    pub(super) fn new(
        format: Format,
        worksheet: String,
        options: &'e ListOptions,
        expansion: Expansion,
        each: Each<'e>,
    ) -> Self {
        Self {
            format,
            worksheet,
            recipient_column: options.recipient_column.as_deref(),
            each,
            head: Vec::new(),
            table: None,
            rows: 0,
            expansion,
            name_bytes: 0,
        }
    }

    /// Adds a row that occurs `times` in succession. Rows without text are ignored. Returns whether
    /// the receiver wants more rows.
    pub(super) fn push(&mut self, row: &RowCells, times: u64) -> Result<bool, ListError> {
        if row.is_blank() {
            return self.expansion.add_cells(row.bytes()).map(|()| true);
        }
        self.expansion.add_cells(row.bytes() * times)?;
        for repetition in 0..times {
            if !self.push_once(row.line.saturating_add(repetition), row.texts())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Passes on the rows that are still buffered. Returns the detected format and columns.
    pub(super) fn finish(mut self) -> Result<Summary, ListError> {
        if self.table.is_none() {
            self.find_header()?;
        }
        self.table
            .map(|(_, summary)| summary)
            .ok_or(ListError::Empty)
    }

    fn push_once(&mut self, line: u64, cells: &[String]) -> Result<bool, ListError> {
        let cells = cells
            .iter()
            .map(|cell| excel::without_mark(cell.trim()).to_owned());
        let row = HeadRow {
            line,
            cells: cells.collect(),
        };
        if self.table.is_some() {
            return self.pass(row);
        }
        self.head.push(row);
        if self.head.len() < HEAD_ROWS {
            return Ok(true);
        }
        self.find_header()
    }

    fn find_header(&mut self) -> Result<bool, ListError> {
        let header = Header::find(&self.head, self.recipient_column)?;
        let rows = std::mem::take(&mut self.head);
        let below = header.rows;
        let table = Table::new(&header);
        self.name_bytes = header.columns.iter().map(|name| name.len() as u64).sum();
        let summary = Summary {
            worksheet: Some(self.worksheet.clone()),
            ..header.into_summary(self.format)
        };
        self.table = Some((table, summary));
        for row in rows.into_iter().skip(below) {
            if !self.pass(row)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Passes a row to the receiver. Adds the empty cells at its end, because workbooks do not
    /// store them.
    fn pass(&mut self, mut row: HeadRow) -> Result<bool, ListError> {
        let Some((table, _)) = &self.table else {
            return Ok(true);
        };
        self.expansion.add_row(self.name_bytes)?;
        row.cells
            .resize(row.cells.len().max(table.width()), String::new());
        if table.is_blank(&row.cells) {
            return Ok(true);
        }
        let row = number_row(&mut self.rows, row.line, table.row(row.cells))?;
        Ok((self.each)(row).is_continue())
    }
}

//! Converts the rows of a worksheet to rows of the recipient list, for all workbook formats.

use super::Each;
use super::expansion::Expansion;
use super::merges::Merges;
use super::row_cells::RowCells;
use super::sheet::{Sheet, SheetReceiver};
use crate::error::ListError;
use crate::header::{HEAD_ROWS, Header};
use crate::reader::{ListOptions, number_row};
use crate::summary::{Format, Summary};
use crate::table::Table;

/// Converter for one worksheet. Buffers the first rows until the header is found.
pub(super) struct SheetRows<'e> {
    format: Format,
    sheet: Sheet,
    options: &'e ListOptions,
    each: Each<'e>,
    head: Vec<RowCells>,
    table: Option<(Table, Summary)>,
    merges: Merges,
    rows: u64,
    expansion: Expansion,
    /// Size of the names of all columns.
    name_bytes: u64,
}

impl SheetReceiver for SheetRows<'_> {
    fn begin(&mut self, sheet: &Sheet) -> bool {
        sheet.index == self.sheet.index
    }

    fn merges(&mut self) -> Option<&mut Merges> {
        Some(&mut self.merges)
    }

    fn push(&mut self, mut row: RowCells, times: u64) -> Result<bool, ListError> {
        row.check_length()?;
        if row.is_blank() {
            return self.expansion.add_cells(row.bytes()).map(|()| true);
        }
        self.expansion.add_cells(row.bytes() * times)?;
        for _ in 1..times {
            if !self.push_once(row.clone())? {
                return Ok(false);
            }
            row.line += 1;
        }
        self.push_once(row)
    }
}

impl<'e> SheetRows<'e> {
    pub(super) fn new(
        format: Format,
        sheet: Sheet,
        options: &'e ListOptions,
        expansion: Expansion,
        each: Each<'e>,
    ) -> Self {
        Self {
            format,
            sheet,
            options,
            each,
            head: Vec::new(),
            table: None,
            merges: Merges::default(),
            rows: 0,
            expansion,
            name_bytes: 0,
        }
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

    fn push_once(&mut self, row: RowCells) -> Result<bool, ListError> {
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
        let rows = std::mem::take(&mut self.head);
        let head: Vec<_> = rows.iter().map(RowCells::to_head_row).collect();
        let header = Header::find(&head, self.options.recipient_column.as_deref())?;
        let (below, table) = (header.rows, Table::new(&header));
        let line = head[..below].last().map_or(0, |row| row.line);
        self.merges.set_header(line, table.width());
        self.name_bytes = header.columns.iter().map(|name| name.len() as u64).sum();
        let mut summary = header.into_summary(self.format);
        summary.worksheet = Some(self.sheet.name.clone());
        summary.hidden.are_included = self.options.includes_hidden_rows;
        self.table = Some((table, summary));
        for row in rows.into_iter().skip(below) {
            if !self.pass(row)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Passes on a row below the header. Even a hidden one can begin a merged range.
    fn pass(&mut self, mut row: RowCells) -> Result<bool, ListError> {
        let Some((table, summary)) = &mut self.table else {
            return Ok(true);
        };
        let (line, own_bytes) = (row.line, row.bytes());
        self.merges.fill(&mut row)?;
        row.check_length()?;
        self.expansion
            .add_cells(row.bytes().saturating_sub(own_bytes))?;
        self.expansion.add_row(self.name_bytes)?;
        if row.is_hidden {
            summary.hidden.add(line);
            if !summary.hidden.are_included {
                return Ok(true);
            }
        }
        if self.options.clarifies_values {
            row.clarify();
        }
        let mut cells = row.into_texts(table.recipient());
        // Workbooks do not store the empty cells at the end of a row.
        cells.resize(cells.len().max(table.width()), String::new());
        if table.is_blank(&cells) {
            return Ok(true);
        }
        let mut row = number_row(&mut self.rows, line, table.row(cells))?;
        if let Err(error) = &mut row.content {
            // A worksheet has no separators that could move its cells.
            error.readings.truncate(1);
        }
        Ok((self.each)(row).is_continue())
    }
}

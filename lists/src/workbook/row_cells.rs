//! Collects the cells of one row of a worksheet, up to the size limit of a row.

use super::cell::Cell;
use crate::error::ListError;
use crate::header::HeadRow;
use crate::limits::{MAX_ROW_BYTES, MAX_ROW_CELLS};

/// Smaller numbers among the first rows may be dates or amounts that name a column.
const SMALLEST_PHONE_NUMBER: f64 = 1e7;

#[derive(Debug, Clone, Default)]
pub(super) struct RowCells {
    /// Row of the worksheet, from 1.
    pub(super) line: u64,
    pub(super) is_hidden: bool,
    cells: Vec<Cell>,
    bytes: usize,
}

impl RowCells {
    pub(super) fn new(line: u64, is_hidden: bool) -> Self {
        Self {
            line,
            is_hidden,
            ..Self::default()
        }
    }

    /// Stores a cell in its column. Does not make the cell once the row is too long, because a
    /// workbook can refer to one long text in every cell.
    ///
    /// All columns after [`MAX_ROW_CELLS`] share one cell. If that cell has text, the row is
    /// refused later.
    pub(super) fn set(
        &mut self,
        column: usize,
        cell: impl FnOnce() -> Result<Cell, ListError>,
    ) -> Result<(), ListError> {
        if self.bytes > MAX_ROW_BYTES {
            return Ok(());
        }
        let (cell, column) = (cell()?, column.min(MAX_ROW_CELLS));
        if !cell.text.is_empty() {
            self.bytes += cell.text.len();
            if self.cells.len() <= column {
                self.cells.resize_with(column + 1, Cell::default);
            }
            self.cells[column] = cell;
        }
        Ok(())
    }

    /// Returns whether `next` has further cells of this row.
    pub(super) fn is_continued_by(&self, next: &Self) -> bool {
        let mut pairs = self.cells.iter().zip(&next.cells);
        self.line == next.line
            && pairs.all(|(own, other)| own.text.is_empty() || other.text.is_empty())
    }

    pub(super) fn join(&mut self, next: Self) -> Result<(), ListError> {
        self.is_hidden |= next.is_hidden;
        let mut cells = next.cells.into_iter().enumerate();
        cells.try_for_each(|(column, cell)| self.set(column, || Ok(cell)))
    }

    pub(super) fn take(&mut self, column: usize) -> Cell {
        let cell = self.cells.get_mut(column).map_or_default(std::mem::take);
        self.bytes -= cell.text.len();
        cell
    }

    pub(super) fn check_length(&self) -> Result<(), ListError> {
        if self.bytes > MAX_ROW_BYTES {
            return Err(ListError::long_row(self.line));
        }
        Ok(())
    }

    pub(super) fn clarify(&mut self) {
        self.cells.iter_mut().for_each(Cell::clarify);
    }

    /// `recipient` is the column with the phone numbers.
    pub(super) fn into_texts(mut self, recipient: usize) -> Vec<String> {
        if let Some(cell) = self.cells.get_mut(recipient) {
            cell.restore_phone_number();
        }
        self.cells.into_iter().map(Cell::into_text).collect()
    }

    /// Before the header is known, any column may have the phone numbers.
    pub(super) fn to_head_row(&self) -> HeadRow {
        let text = |mut cell: Cell| {
            if cell
                .number
                .is_some_and(|number| number >= SMALLEST_PHONE_NUMBER)
            {
                cell.restore_phone_number();
            }
            cell.into_text()
        };
        HeadRow {
            line: self.line,
            cells: self.cells.iter().cloned().map(text).collect(),
        }
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    pub(super) fn is_blank(&self) -> bool {
        self.cells.iter().all(|cell| cell.text.trim().is_empty())
    }
}

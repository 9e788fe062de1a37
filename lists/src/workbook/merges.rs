//! Gives every cell of a merged range the text of its first cell.
//!
//! A range is never expanded: it fills only the named columns of rows that have a text of their
//! own.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

use zajil_model::problem;

use super::cell::Cell;
use super::row_cells::RowCells;
use crate::error::ListError;
use crate::limits::MAX_MERGED_RANGES;

/// The first and last line (from 1) and column (from 0) of a range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MergedRange {
    pub(super) lines: (u64, u64),
    pub(super) columns: (usize, usize),
}

#[derive(Debug, Default)]
pub(super) struct Merges {
    /// Ranges that have not begun, the topmost first.
    waiting: BinaryHeap<Reverse<MergedRange>>,
    /// For each column: the last line of its latest range, and the cell that this range shows.
    begun: Vec<Option<(u64, Rc<Cell>)>>,
    header_line: u64,
}

impl Merges {
    pub(super) fn add(&mut self, range: MergedRange) -> Result<(), ListError> {
        if self.waiting.len() == MAX_MERGED_RANGES {
            return Err(problem::workbook_too_complex(MAX_MERGED_RANGES, "merged ranges").into());
        }
        self.waiting.push(Reverse(range));
        Ok(())
    }

    /// Ranges that begin in the header or above it are titles, not values.
    pub(super) fn set_header(&mut self, line: u64, columns: usize) {
        (self.header_line, self.begun) = (line, vec![None; columns]);
    }

    /// Rows must come in the order of their lines.
    pub(super) fn fill(&mut self, row: &mut RowCells) -> Result<(), ListError> {
        while let Some(&Reverse(range)) = self.waiting.peek()
            && range.lines.0 <= row.line
        {
            self.waiting.pop();
            if range.lines.0 > self.header_line && range.columns.0 < self.begun.len() {
                self.begin(range, row);
            }
        }
        for (column, range) in self.begun.iter().enumerate() {
            if let Some((last, cell)) = range
                && row.line <= *last
            {
                // A covered cell can keep a text that nobody sees.
                row.take(column);
                row.set(column, || Ok(Cell::clone(cell)))?;
            }
        }
        Ok(())
    }

    fn begin(&mut self, MergedRange { lines, columns }: MergedRange, row: &mut RowCells) {
        // A range that begins above this row begins in a blank one.
        let cell = Rc::new(if lines.0 == row.line {
            row.take(columns.0)
        } else {
            Cell::default()
        });
        let covered = self.begun.iter_mut().take(columns.1.saturating_add(1));
        for column in covered.skip(columns.0) {
            *column = Some((lines.1, Rc::clone(&cell)));
        }
    }
}

//! Parser for the rows of one OpenDocument worksheet.

use super::cell::StoredCell;
use crate::error::ListError;
use crate::limits::MAX_ROW_CELLS;
use crate::workbook::merges::MergedRange;
use crate::workbook::row_cells::RowCells;
use crate::workbook::sheet::SheetReceiver;
use crate::workbook::xml::{Attributes, Node};

/// Maximum number of repetitions: the rows of the longest possible worksheet.
const MAX_REPEATED: u64 = 1_048_576;

/// Position in a worksheet, with the cells of the row that is being read.
#[derive(Debug, Default)]
pub(super) struct SheetTable {
    lines: u64,
    row: RowCells,
    row_repeated: u64,
    column: usize,
    /// With the number of its repetitions.
    cell: Option<(StoredCell, usize)>,
}

impl SheetTable {
    /// Returns `false` if no more rows are needed, or the worksheet has ended.
    pub(super) fn read(
        &mut self,
        node: Node<'_>,
        receiver: &mut dyn SheetReceiver,
    ) -> Result<bool, ListError> {
        if let Some((cell, _)) = &mut self.cell {
            if !cell.read(node) {
                self.end_cell()?;
            }
            return Ok(true);
        }
        match node {
            Node::Start("table-row", tag) => {
                let is_hidden = tag.text("visibility").is_some_and(|it| it != "visible");
                self.row = RowCells::new(self.lines + 1, is_hidden);
                (self.row_repeated, self.column) = (count(tag, "number-rows-repeated"), 0);
            }
            Node::Start("table-cell" | "covered-table-cell", tag) => {
                let repeated = count(tag, "number-columns-repeated") as usize;
                if let Some((merges, range)) = receiver.merges().zip(self.range(tag, repeated)) {
                    merges.add(range)?;
                }
                self.cell = Some((StoredCell::new(tag), repeated));
            }
            Node::End("table-row") => {
                self.lines += self.row_repeated;
                return receiver.push(std::mem::take(&mut self.row), self.row_repeated);
            }
            Node::End("table") => return Ok(false),
            _ => {}
        }
        Ok(true)
    }

    /// Returns the range that a cell spans. Its repetitions have the same text, so they join it.
    fn range(&self, tag: Attributes<'_>, repeated: usize) -> Option<MergedRange> {
        let lines = count(tag, "number-rows-spanned");
        let columns = count(tag, "number-columns-spanned") as usize;
        (lines > 1 || columns > 1).then(|| MergedRange {
            lines: (self.lines + 1, self.lines + lines.max(self.row_repeated)),
            columns: (self.column, self.column + columns.max(repeated) - 1),
        })
    }

    fn end_cell(&mut self) -> Result<(), ListError> {
        if let Some((cell, repeated)) = self.cell.take() {
            let cell = cell.shown();
            let copies = if cell.text.is_empty() {
                0
            } else {
                repeated.min(MAX_ROW_CELLS + 1)
            };
            for column in (self.column..).take(copies) {
                self.row.set(column, || Ok(cell.clone()))?;
            }
            self.column += repeated;
        }
        Ok(())
    }
}

/// Returns a number of repetitions, or 1 if the attribute is missing.
fn count(tag: Attributes<'_>, name: &str) -> u64 {
    tag.number(name).unwrap_or(1).clamp(1, MAX_REPEATED)
}

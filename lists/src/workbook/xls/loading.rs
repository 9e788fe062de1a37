//! Limits the memory that calamine needs for an .xls workbook, before it loads the workbook.
//!
//! calamine loads all worksheets at once. It copies a shared text into each cell that refers to it,
//! and spells out all formulas and defined names. So the cells and their texts are measured first.
//! Formulas and names are erased: a list needs only the results of formulas, which stay.

use calamine::Data;

use super::records::{BEGIN, END, Record, long, short};
use super::shared_texts;
use crate::error::ListError;
use crate::limits::MAX_SHARED_TEXT_BYTES;
use crate::workbook::damaged;

/// Maximum number of cells in all worksheets together, including empty ones. calamine loads each
/// worksheet as a table that reaches to its last used row and column, and takes 24 bytes per cell.
const MAX_CELLS: u64 = 8_000_000;

// Types of records.
const FORMULA: u16 = 0x0006;
const DEFINED_NAME: u16 = 0x0018;
const WORKSHEET: u16 = 0x0085;
const SEVERAL_NUMBERS: u16 = 0x00BD;
const SHARED_TEXTS: u16 = 0x00FC;
const SHARED_TEXT_CELL: u16 = 0x00FD;

/// Types of the records that contain one or several cells of a row.
const CELLS: [u16; 8] = [
    FORMULA,
    SEVERAL_NUMBERS,
    SHARED_TEXT_CELL,
    0x00D6,
    0x0203,
    0x0204,
    0x0205,
    0x027E,
];

/// Position of the length of a formula in its record, behind the result.
const FORMULA_LENGTH: usize = 20;

/// Erases the formulas and names in the records of a workbook. Returns an error if its cells would
/// take too much memory.
pub(super) fn prepare(stream: &mut [u8]) -> Result<(), ListError> {
    let mut loading = Loading::default();
    let (mut worksheets, mut end) = loading.workbook(stream)?;
    worksheets.sort_unstable();
    for start in worksheets {
        // Records that belong to many worksheets would be loaded once for each.
        if start < end {
            return Err(damaged("its worksheets overlap"));
        }
        end = loading.worksheet(stream, start);
    }
    loading.check()
}

/// What calamine would load.
#[derive(Debug, Default)]
struct Loading {
    shared_sizes: Vec<u32>,
    cells: u64,
    text_bytes: u64,
}

impl Loading {
    /// Reads the records before the worksheets. Returns where each worksheet starts, and where
    /// these records end.
    fn workbook(&mut self, stream: &mut [u8]) -> Result<(Vec<usize>, usize), ListError> {
        let (mut worksheets, mut next) = (Vec::new(), 0);
        while let Some(record) = Record::at(stream, next) {
            next = record.data.end;
            match record.kind {
                WORKSHEET => worksheets.extend(long(&stream[record.data], 0)),
                SHARED_TEXTS => {
                    let sizes = shared_texts::sizes(stream, &record);
                    self.shared_sizes = sizes.ok_or_else(|| damaged("its texts are cut off"))?;
                }
                // calamine skips records of the type 0.
                DEFINED_NAME => stream[record.start..][..2].fill(0),
                END => break,
                _ => {}
            }
        }
        Ok((worksheets, next))
    }

    /// Measures a worksheet without its charts. Returns where it ends.
    fn worksheet(&mut self, stream: &mut [u8], mut next: usize) -> usize {
        let (mut rows, mut columns, mut depth) = (0_u64, 0_u64, 0);
        while let Some(record) = Record::at(stream, next) {
            next = record.data.end;
            match record.kind {
                BEGIN => depth += 1,
                END if depth <= 1 => break,
                END => depth -= 1,
                kind if depth <= 1 && CELLS.contains(&kind) => {
                    let (row, column) = self.cell(kind, &mut stream[record.data]);
                    (rows, columns) = (rows.max(row + 1), columns.max(column + 1));
                }
                _ => {}
            }
        }
        self.cells += rows * columns;
        next
    }

    /// Returns the row and the last column of a record with cells.
    fn cell(&mut self, kind: u16, data: &mut [u8]) -> (u64, u64) {
        let number = |at| u64::from(short(data, at).unwrap_or_default());
        let (row, mut column) = (number(0), number(2));
        match kind {
            SEVERAL_NUMBERS => column = column.max(number(data.len().saturating_sub(2))),
            SHARED_TEXT_CELL => {
                let size = long(data, 6).and_then(|text| self.shared_sizes.get(text));
                self.text_bytes += size.map_or(0, |size| u64::from(*size));
            }
            FORMULA => data.get_mut(FORMULA_LENGTH..).unwrap_or_default().fill(0),
            _ => {}
        }
        (row, column)
    }

    const fn check(&self) -> Result<(), ListError> {
        let (what, limit) = if self.cells > MAX_CELLS {
            let limit = MAX_CELLS * size_of::<Data>() as u64;
            ("the table of the workbook", limit)
        } else if self.text_bytes > MAX_SHARED_TEXT_BYTES {
            ("the text of the workbook", MAX_SHARED_TEXT_BYTES)
        } else {
            return Ok(());
        };
        Err(ListError::TooLarge { what, limit })
    }
}

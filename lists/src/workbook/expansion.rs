//! Limits the size of a worksheet after its shared texts and repetitions are expanded.
//!
//! The size of the XML says nothing about this: a few bytes can repeat a row a million times.

use crate::error::ListError;
use crate::limits::{MAX_EXPANSION, MAX_UNPACKED_BYTES, SMALL_WORKBOOK_ROW_BYTES};

/// Size of a row without its texts: about what its line and its error take when it is refused.
const EMPTY_ROW_BYTES: u64 = 64;

/// Bytes that a worksheet has expanded to so far.
#[derive(Debug)]
pub(super) struct Expansion {
    cell_bytes: u64,
    /// The cells, and what each row repeats beside them.
    row_bytes: u64,
    max_row_bytes: u64,
}

impl Expansion {
    pub(super) const fn of_file(bytes: usize) -> Self {
        Self {
            cell_bytes: 0,
            row_bytes: 0,
            max_row_bytes: SMALL_WORKBOOK_ROW_BYTES + MAX_EXPANSION * bytes as u64,
        }
    }

    pub(super) fn add_cells(&mut self, bytes: u64) -> Result<(), ListError> {
        self.cell_bytes += bytes;
        if self.cell_bytes > MAX_UNPACKED_BYTES {
            return Err(ListError::too_large(
                "the unpacked workbook",
                MAX_UNPACKED_BYTES,
            ));
        }
        self.add(bytes)
    }

    /// Counts a row without its cells. Each row has a copy of the names of the columns.
    pub(super) fn add_row(&mut self, name_bytes: u64) -> Result<(), ListError> {
        self.add(EMPTY_ROW_BYTES + name_bytes)
    }

    fn add(&mut self, bytes: u64) -> Result<(), ListError> {
        self.row_bytes += bytes;
        if self.row_bytes > self.max_row_bytes {
            return Err(ListError::too_large(
                "the workbook with its repeated texts",
                self.max_row_bytes,
            ));
        }
        Ok(())
    }
}

//! Collects the cells of one row of a worksheet, up to the size limit of a row.

use crate::error::ListError;
use crate::limits::{MAX_ROW_BYTES, MAX_ROW_CELLS};

/// Texts of a row by column.
#[derive(Debug, Default)]
pub(super) struct RowCells {
    /// Row of the worksheet, from 1.
    pub(super) line: u64,
    texts: Vec<String>,
    bytes: usize,
}

impl RowCells {
    pub(super) fn new(line: u64) -> Self {
        Self {
            line,
            ..Self::default()
        }
    }

    /// Stores a text in its column. Measures it before it is copied, because a workbook can refer
    /// to one long text in every cell.
    ///
    /// All columns after [`MAX_ROW_CELLS`] share one cell. If that cell has text, the row is
    /// refused later.
    pub(super) fn set(&mut self, column: usize, text: &str) -> Result<(), ListError> {
        if text.is_empty() {
            return Ok(());
        }
        self.bytes += text.len();
        if self.bytes > MAX_ROW_BYTES {
            return Err(ListError::LongRow { line: self.line });
        }
        let column = column.min(MAX_ROW_CELLS);
        if self.texts.len() <= column {
            self.texts.resize(column + 1, String::new());
        }
        text.clone_into(&mut self.texts[column]);
        Ok(())
    }

    pub(super) fn texts(&self) -> &[String] {
        &self.texts
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    pub(super) fn is_blank(&self) -> bool {
        self.texts.iter().all(|text| text.trim().is_empty())
    }
}

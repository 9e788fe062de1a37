//! Parser for uploaded CSV and JSON lists. If the content has another type than declared, refuses
//! the list before its first row.

use zajil_lists::{ListError, ListOptions, ListReader, Row, Summary};

use super::media_type::ListType;
use crate::error::ApiError;

/// Reads the rows of a list that arrives in pieces.
pub(crate) struct TextList {
    declared: ListType,
    reader: ListReader,
    /// Whether the content was compared with the declared type.
    is_checked: bool,
    is_empty: bool,
}

impl TextList {
    pub(super) const fn new(declared: ListType, options: ListOptions) -> Self {
        Self {
            declared,
            reader: ListReader::new(options),
            is_checked: false,
            is_empty: true,
        }
    }

    /// Adds a piece. `None` ends the text.
    pub(super) fn push(&mut self, piece: Option<&[u8]>) {
        match piece {
            Some(bytes) => self.reader.push(bytes),
            None => self.reader.finish(),
        }
        self.is_empty &= piece.is_none();
    }

    pub(super) fn summary(&self) -> Option<Summary> {
        self.reader.summary()
    }

    /// Returns the next row, or `None` if it needs another piece.
    pub(super) fn next_row(&mut self) -> Result<Option<Row>, ApiError> {
        let row = match self.reader.next_row() {
            // An empty body is a list without rows, not an error. The same applies to a JSON list
            // of blank lines. A CSV list needs at least a header.
            Err(ListError::Empty) if self.is_empty || self.declared == ListType::NdJson => None,
            row => row.map_err(|error| self.declared.to_api_error(&error))?,
        };
        if !self.is_checked
            && let Some(summary) = self.reader.summary()
        {
            self.declared.check(summary.format)?;
            self.is_checked = true;
        }
        Ok(row)
    }
}

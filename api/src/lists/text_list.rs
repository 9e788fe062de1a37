//! Parser for uploaded CSV and JSON lists.

use zajil_actors::reading::list_problem;
use zajil_lists::{ListError, ListOptions, ListReader, Row, Summary};

use crate::edge::error::ApiError;

/// Reads the rows of a list that arrives in pieces.
pub(crate) struct TextList {
    reader: ListReader,
    is_declared_as_json: bool,
    is_empty: bool,
}

impl TextList {
    pub(super) const fn new(is_declared_as_json: bool, options: ListOptions) -> Self {
        Self {
            reader: ListReader::new(options),
            is_declared_as_json,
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
        match self.reader.next_row() {
            // An empty body is a list without rows, not an error. The same applies to a JSON list
            // of blank lines. A CSV list needs at least a header.
            Err(ListError::Empty) if self.is_empty || self.is_declared_as_json => Ok(None),
            row => row.map_err(|error| list_problem(&error).into()),
        }
    }
}

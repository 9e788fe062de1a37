//! The texts that an Excel workbook stores once for all its cells.

use super::damaged;
use crate::error::ListError;
use crate::limits::MAX_SHARED_TEXT_BYTES;

/// All texts in one piece, because a `String` for each would take more memory than its letters.
#[derive(Debug, Default)]
pub(super) struct SharedTexts {
    texts: String,
    ends: Vec<u32>,
}

impl SharedTexts {
    /// A text that grew by doubling would need three times its size for a moment.
    pub(super) fn with_capacity(bytes: usize) -> Self {
        Self {
            texts: String::with_capacity(bytes),
            ends: Vec::new(),
        }
    }

    pub(super) fn push(&mut self, text: &str) -> Result<(), ListError> {
        let end = self.texts.len() + text.len();
        if (end + size_of_val(&self.ends[..])) as u64 > MAX_SHARED_TEXT_BYTES {
            return Err(ListError::too_large(
                "the text of the workbook",
                MAX_SHARED_TEXT_BYTES,
            ));
        }
        self.texts.push_str(text);
        self.ends.push(end as u32);
        Ok(())
    }

    pub(super) fn get(&self, index: usize) -> Result<&str, ListError> {
        let end = *self
            .ends
            .get(index)
            .ok_or_else(|| damaged("the text of a cell is missing"))?;
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        Ok(&self.texts[start as usize..end as usize])
    }
}

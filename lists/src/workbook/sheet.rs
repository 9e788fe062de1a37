//! What the readers of all workbook formats have in common.

use zajil_model::problem;

use super::merges::Merges;
use super::row_cells::RowCells;
use crate::error::ListError;
use crate::limits::MAX_WORKSHEETS;

/// Number of characters that are kept of a worksheet's name. Excel allows 31.
const MAX_NAME: usize = 255;

pub(super) trait Workbook {
    /// Offers all worksheets to the receiver, in their order.
    fn read(&self, receiver: &mut dyn SheetReceiver) -> Result<(), ListError>;
}

pub(super) trait SheetReceiver {
    /// Returns whether the rows of this worksheet are wanted.
    fn begin(&mut self, sheet: &Sheet) -> bool;

    /// Returns the place for merged ranges, if they are wanted. A range comes before its rows.
    fn merges(&mut self) -> Option<&mut Merges>;

    /// Takes a row that occurs `times` in succession. Returns whether more rows are wanted.
    fn push(&mut self, row: RowCells, times: u64) -> Result<bool, ListError>;
}

#[derive(Debug, Clone)]
pub(super) struct Sheet {
    /// Position among the worksheets, from 0.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) is_visible: bool,
}

impl Sheet {
    pub(super) fn new(index: usize, name: &str, is_visible: bool) -> Result<Self, ListError> {
        check_count(index + 1)?;
        Ok(Self {
            index,
            name: name.chars().take(MAX_NAME).collect(),
            is_visible,
        })
    }
}

/// Limits the worksheets, and things of which each worksheet has one.
pub(super) fn check_count(count: usize) -> Result<(), ListError> {
    if count > MAX_WORKSHEETS {
        return Err(problem::workbook_too_complex(MAX_WORKSHEETS, "worksheets").into());
    }
    Ok(())
}

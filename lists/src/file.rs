//! Reads a recipient list (CSV, JSON or workbook) from a file or a pipe.

use std::io::{ErrorKind, Read};
use std::ops::ControlFlow;

use zajil_model::problem::{self, Problem};

use crate::error::ListError;
use crate::limits::MAX_WORKBOOK_BYTES;
use crate::reader::{ListOptions, ListReader};
use crate::row::Row;
use crate::summary::Summary;
use crate::workbook;

/// Number of bytes that are read at once.
const PIECE: usize = 64 * 1_024;

/// Reads a list and passes each row to `each`, until that returns [`ControlFlow::Break`]. Returns
/// the detected format and columns.
///
/// A workbook is held in memory, so that it can come through a pipe.
///
/// ```
/// # use std::ops::ControlFlow;
/// # use zajil_lists::{ListOptions, read_list};
/// let list = "phone,name\n+966501110001,Sara\n+966501110002,Ali\n";
/// let mut rows = 0;
/// let summary = read_list(list.as_bytes(), &ListOptions::default(), |_row| {
///     rows += 1;
///     ControlFlow::Continue(())
/// })?;
/// assert_eq!((rows, summary.recipient.name.as_str()), (2, "phone"));
/// # Ok::<(), zajil_lists::ListError>(())
/// ```
///
/// # Errors
///
/// Returns an error if the list cannot be read to its end. Rows that were passed to `each` before
/// are valid.
pub fn read_list(
    input: impl Read,
    options: &ListOptions,
    each: impl FnMut(Row) -> ControlFlow<()>,
) -> Result<Summary, ListError> {
    read_list_within(input, options, &mut |_| Ok(()), each)
}

/// Like [`read_list`], but asks `reserve` before it unpacks a part of a workbook into memory. The
/// argument is the number of bytes that the workbook needs in all, without its file.
///
/// # Errors
///
/// Also [`ListError::NoMemory`], before the first row, if `reserve` refuses.
pub fn read_list_within(
    mut input: impl Read,
    options: &ListOptions,
    reserve: &mut dyn FnMut(u64) -> Result<(), Problem>,
    mut each: impl FnMut(Row) -> ControlFlow<()>,
) -> Result<Summary, ListError> {
    let mut piece = vec![0; PIECE];
    let mut length = fill(&mut input, &mut piece)?;
    if workbook::is_workbook(&piece[..length]) {
        piece.truncate(length);
        let rest = MAX_WORKBOOK_BYTES + 1 - length as u64;
        input
            .take(rest)
            .read_to_end(&mut piece)
            .map_err(problem::list_unreadable)?;
        return workbook::read(piece, options, reserve, &mut each);
    }
    let mut list = ListReader::new(options.clone());
    loop {
        if length == 0 {
            list.finish();
        } else {
            list.push(&piece[..length]);
        }
        while let Some(row) = list.next_row()? {
            if each(row).is_break() {
                return list.summary().ok_or(ListError::Empty);
            }
        }
        if length == 0 {
            return list.summary().ok_or(ListError::Empty);
        }
        length = fill(&mut input, &mut piece)?;
    }
}

/// Reads until `piece` is full or the input ends. A single read from a pipe may return fewer bytes.
fn fill(input: &mut impl Read, piece: &mut [u8]) -> Result<usize, ListError> {
    let mut length = 0;
    while length < piece.len() {
        match input.read(&mut piece[length..]) {
            Ok(0) => break,
            Ok(read) => length += read,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(problem::list_unreadable(error).into()),
        }
    }
    Ok(length)
}

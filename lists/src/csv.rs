//! Streaming CSV reader: splits text into rows and cells, and refuses rows with misplaced quotes.

use std::collections::VecDeque;

use crate::decoder::DAMAGED;
use crate::error::ListError;
use crate::header::Header;
use crate::limits::MAX_REREAD_BYTES;
use crate::phone;
use crate::row::RowError;
use crate::text::Text;

mod cells;
mod scan;

use cells::CellSplitter;
use scan::{RowScanner, Scanned};
use zajil_model::problem::{self, Problem};

/// Cells of a row, or the reason why the row cannot be split.
#[derive(Debug)]
pub(crate) struct CsvRow {
    pub(crate) line: u64,
    pub(crate) cells: Result<Vec<String>, RowError>,
}

/// Result of reading the next row from text that arrives in pieces.
#[derive(Debug)]
pub(crate) enum Next<R> {
    Row(R),
    /// The next row has not ended yet.
    Unfinished,
}

/// Splits text into rows, and rows into cells.
///
/// `csv_core` removes the quotes of cells, but never reports malformed text. So [`RowScanner`]
/// first finds the end of each row, and quotes that are in the wrong place.
#[derive(Debug)]
pub(crate) struct CsvReader {
    delimiter: u8,
    scanner: RowScanner,
    splitter: CellSplitter,
    /// Index of the column with the phone numbers, and whether the list has only this column.
    /// `None` until the header is known.
    recipient: Option<(usize, bool)>,
    /// Refused rows that `next` has not returned yet.
    refused: VecDeque<CsvRow>,
    reread: u64,
}

impl CsvReader {
    pub(crate) fn new(delimiter: u8) -> Self {
        Self {
            delimiter,
            scanner: RowScanner::new(delimiter),
            splitter: CellSplitter::new(delimiter),
            recipient: None,
            refused: VecDeque::new(),
            reread: 0,
        }
    }

    /// Sets the column with the phone numbers. It is used to detect rows that an open quote has
    /// joined to one cell.
    pub(crate) fn set_header(&mut self, header: &Header) {
        self.recipient = Some((header.recipient, header.columns.len() == 1));
    }

    /// Splits a refused row at every separator, because its quotes cannot be trusted.
    pub(crate) fn split_plainly(&self, row: &str) -> Vec<String> {
        let cells = row.split(char::from(self.delimiter));
        cells.map(|cell| cell.replace('"', "")).collect()
    }

    /// Reads the next row that is not empty. `last` means that no more text follows.
    pub(crate) fn next(&mut self, text: &mut Text, last: bool) -> Result<Next<CsvRow>, ListError> {
        loop {
            if let Some(row) = self.refused.pop_front() {
                return Ok(Next::Row(row));
            }
            if self.scanner.is_at_start() {
                text.skip(|byte| byte == b'\r' || byte == b'\n');
            }
            let row = match self.scanner.scan(text.rest().as_bytes(), last) {
                Scanned::Unfinished => return Ok(Next::Unfinished),
                Scanned::TooLong => return Err(ListError::long_row(text.line())),
                Scanned::Row(end) => self.take_row(text, end),
                Scanned::OpenQuote { quote, resume } => {
                    Some(self.refuse(text, quote, resume, problem::quote_never_closed)?)
                }
                Scanned::TextAfterQuote { quote, resume } => {
                    Some(self.refuse(text, quote, resume, problem::quote_closed_in_cell)?)
                }
            };
            self.scanner.reset();
            if let Some(row) = row {
                return Ok(Next::Row(row));
            }
        }
    }

    /// Removes the row that ends at `end` from the text, and splits it. Returns `None` if all its
    /// cells are empty, or if its lines were added to `refused`.
    fn take_row(&mut self, text: &mut Text, end: usize) -> Option<CsvRow> {
        if let Some((quote, _)) = self.scanner.first_long_cell()
            && self.holds_rows(&text.rest()[..end])
        {
            self.refuse_lines(text, quote, end);
            return None;
        }
        let line = text.line();
        let row = &text.rest()[..end];
        let cells = if row.contains(DAMAGED) {
            Err(damaged(row))
        } else {
            Ok(self.splitter.split(row, &self.scanner))
        };
        text.advance(end);
        let empty = matches!(&cells, Ok(cells) if cells.iter().all(|cell| cell.trim().is_empty()));
        (!empty).then_some(CsvRow { line, cells })
    }

    /// Returns whether several lines of a row look like separate rows, because each has a phone
    /// number in the right column. In that case, a quote was probably left open, and the quote that
    /// closed it belongs to a later row.
    fn holds_rows(&self, row: &str) -> bool {
        let Some((column, is_only)) = self.recipient else {
            return false;
        };
        let is_row = |line: &&str| {
            let mut cells = line.split(char::from(self.delimiter));
            let cell = cells.nth(column).map(|cell| cell.trim_matches(['"', ' ']));
            let has_others = is_only || column > 0 || cells.next().is_some();
            has_others && cell.is_some_and(phone::looks_like_number)
        };
        row.split(['\r', '\n']).filter(is_row).take(2).count() == 2
    }

    /// Refuses each line up to `end` as a row. The lines may be separate rows or one long text, so
    /// no message is sent for any of them.
    fn refuse_lines(&mut self, text: &mut Text, quote: usize, end: usize) {
        let problem = problem::quote_spans_rows(text.line_at(quote));
        let mut start = 0;
        for line in text.rest()[..end].split(['\r', '\n']) {
            if !line.trim().is_empty() {
                let error = RowError::new("row", problem.clone()).with_text(line);
                self.refused.push_back(CsvRow {
                    line: text.line_at(start),
                    cells: Err(error),
                });
            }
            start += line.len() + 1;
        }
        text.advance(end);
    }

    /// Refuses the row up to `resume`, the end of the line that has the misplaced `quote`. The
    /// following lines are read as new rows, so that one misplaced quote affects only one row.
    fn refuse(
        &mut self,
        text: &mut Text,
        quote: usize,
        resume: usize,
        problem_on_line: fn(u64) -> Problem,
    ) -> Result<CsvRow, ListError> {
        self.reread += self.scanner.position().saturating_sub(resume) as u64;
        let line = text.line();
        let quote_line = text.line_at(quote);
        if self.reread > MAX_REREAD_BYTES {
            return Err(problem::too_many_open_quotes(quote_line).into());
        }

        let error =
            RowError::new("row", problem_on_line(quote_line)).with_text(&text.rest()[..resume]);
        text.advance(resume);
        Ok(CsvRow {
            line,
            cells: Err(error),
        })
    }
}

pub(crate) fn damaged(row: &str) -> RowError {
    RowError::new("row", problem::damaged_characters()).with_text(row)
}

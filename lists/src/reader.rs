//! Streaming reader for recipient lists in CSV or JSON.

use zajil_model::problem;

use crate::csv::{CsvReader, Next};
use crate::decoder::Decoder;
use crate::error::ListError;
use crate::json::JsonReader;
use crate::limits::{MAX_FILE_BYTES, MAX_ROWS};
use crate::number_format::Language;
use crate::row::{Row, RowContent, RowError};
use crate::summary::Summary;
use crate::table::Table;
use crate::text::Text;

mod detect;

/// Options for reading a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListOptions {
    /// Name of the column with the phone numbers. Without it, the column is found by its name.
    pub recipient_column: Option<String>,
    /// Name of the worksheet, if a workbook has several with rows.
    pub worksheet: Option<String>,
    /// Whether rows that a worksheet does not show are read, too.
    pub includes_hidden_rows: bool,
    /// Language of amounts and dates in workbooks whose formats name none.
    pub language: Language,
    /// Whether dates and numbers of a workbook are rewritten if their displayed text is unclear, as
    /// `03/04/2027`, `4-Mar` and `1,234` are.
    pub clarifies_values: bool,
}

/// Reads CSV and JSON rows from bytes that arrive in pieces of any size.
///
/// If all rows are read after each piece, the reader needs memory only for the last piece and about
/// 200 KiB. The sizes of the pieces do not affect the rows.
///
/// ```
/// # use zajil_lists::{ListOptions, ListReader};
/// let mut list = ListReader::new(ListOptions::default());
/// list.push(b"phone;name\n+966501110001;Sara\n");
/// list.finish();
/// let row = list.next_row()?.expect("the list has a row");
/// assert_eq!(row.content.unwrap().recipient, "+966501110001");
/// assert_eq!(list.next_row()?, None);
/// # Ok::<(), zajil_lists::ListError>(())
/// ```
#[derive(Debug)]
pub struct ListReader {
    options: ListOptions,
    decoder: Decoder,
    text: Text,
    bytes: u64,
    finished: bool,
    body: Body,
    summary: Option<Summary>,
    rows: u64,
}

/// Reader for the detected format.
#[derive(Debug)]
enum Body {
    Undecided,
    Csv(Box<CsvReader>, Table),
    Json(JsonReader, String),
    Failed(ListError),
}

impl ListReader {
    /// Creates a reader that has no bytes yet.
    #[must_use]
    pub const fn new(options: ListOptions) -> Self {
        Self {
            options,
            decoder: Decoder::new(),
            text: Text::new(),
            bytes: 0,
            finished: false,
            body: Body::Undecided,
            summary: None,
            rows: 0,
        }
    }

    /// Adds the next bytes of the list. Read all rows before adding more. After
    /// [`finish`](Self::finish), bytes are ignored.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.finished {
            return;
        }
        let room = MAX_FILE_BYTES.saturating_sub(self.bytes);
        let accepted = usize::try_from(room).map_or(bytes.len(), |room| room.min(bytes.len()));
        self.bytes += bytes.len() as u64;
        self.decoder
            .decode(&bytes[..accepted], false, self.text.end());
    }

    /// Declares that the list has no more bytes.
    pub fn finish(&mut self) {
        if !self.finished {
            self.finished = true;
            self.decoder.decode(&[], true, self.text.end());
        }
    }

    /// Returns the next row. `None` means that more bytes are needed, or, after
    /// [`finish`](Self::finish), that the list has ended.
    ///
    /// # Errors
    ///
    /// Returns an error if no further row can be read. Rows that were returned before are valid.
    /// Errors in the format, the encoding and the header are returned before the first row.
    pub fn next_row(&mut self) -> Result<Option<Row>, ListError> {
        let next = self.read_row();
        if let Err(error) = &next {
            self.body = Body::Failed(error.clone());
        }
        next
    }

    /// Returns the detected format and columns, or `None` before the first rows have arrived.
    #[must_use]
    pub fn summary(&self) -> Option<Summary> {
        let summary = self.summary.clone()?;
        Some(Summary {
            encoding: Some(self.decoder.encoding()),
            ..summary
        })
    }

    fn read_row(&mut self) -> Result<Option<Row>, ListError> {
        if matches!(self.body, Body::Undecided) && !self.detect()? {
            return Ok(None);
        }
        let is_complete = self.finished && self.input_error().is_none();
        let (line, content) = match &mut self.body {
            Body::Csv(reader, table) => loop {
                match reader.next(&mut self.text, is_complete)? {
                    Next::Row(row) if row.cells.as_deref().is_ok_and(|it| table.is_blank(it)) => {}
                    Next::Row(row) => {
                        let cells = row.cells.map_err(|error| {
                            let cells = reader.split_plainly(&error.text);
                            table.with_readings(error, cells)
                        });
                        break (row.line, cells.and_then(|cells| table.row(cells)));
                    }
                    Next::Unfinished => return self.end_or_error(),
                }
            },
            Body::Json(reader, recipient) => match reader.next(&mut self.text, is_complete)? {
                Next::Row(row) => row.into_content(recipient),
                Next::Unfinished => return self.end_or_error(),
            },
            Body::Failed(error) => return Err(error.clone()),
            Body::Undecided => return Ok(None),
        };
        number_row(&mut self.rows, line, content).map(Some)
    }

    /// Returns an error if the rest of the file cannot be decoded, or is too large.
    fn input_error(&self) -> Option<ListError> {
        let too_large = self.bytes > MAX_FILE_BYTES;
        self.decoder
            .error()
            .cloned()
            .or(too_large.then(|| ListError::too_large("the file", MAX_FILE_BYTES)))
    }

    fn end_or_error(&self) -> Result<Option<Row>, ListError> {
        self.input_error().map_or(Ok(None), Err)
    }
}

/// Numbers a row. Returns an error if the list has too many rows.
pub(crate) fn number_row(
    rows: &mut u64,
    line: u64,
    content: Result<RowContent, RowError>,
) -> Result<Row, ListError> {
    if *rows == MAX_ROWS {
        return Err(problem::too_many_rows(MAX_ROWS).into());
    }
    let number = *rows;
    *rows += 1;
    Ok(Row {
        number,
        line,
        content,
    })
}

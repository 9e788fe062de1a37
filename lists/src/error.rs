//! Errors that end the reading of a recipient list.

use crate::limits::{MAX_COLUMNS, MAX_ROW_BYTES, MAX_ROWS};

/// Remedy for errors about the column with the phone numbers: names the API field and the command
/// line flag.
pub(crate) const NAME_THE_COLUMN: &str =
    "name the column with the phone numbers as `recipient_column` (`--column` on the command line)";

/// Error that ends the reading of a list. Rows that were returned before are valid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ListError {
    /// The list has no text.
    #[error("the list is empty; its first line has to name the columns")]
    Empty,

    /// No column has a name that is usual for phone numbers.
    #[error(
        "no column is known to hold phone numbers among {}; {NAME_THE_COLUMN}",
        quoted(columns)
    )]
    NoRecipientColumn {
        /// The columns that the list has.
        columns: Vec<String>,
    },

    /// Several columns may hold the phone number.
    #[error(
        "{} may each hold the phone number; {NAME_THE_COLUMN}",
        quoted(candidates)
    )]
    SeveralRecipientColumns {
        /// Names of these columns.
        candidates: Vec<String>,
    },

    /// The column that the caller named does not exist.
    #[error("no column is called `{name}`; the columns are {}", quoted(columns))]
    UnknownColumn {
        /// The name that the caller gave.
        name: String,
        /// The columns that the list has.
        columns: Vec<String>,
    },

    /// The first row holds a phone number where column names should be.
    #[error(
        "line {line} holds a phone number, and no line above it names the columns; \
         add a first line such as `phone,name`"
    )]
    NoHeader {
        /// The line with the phone number.
        line: u64,
    },

    /// The bytes are neither UTF-8 nor clearly one of the known code pages.
    #[error(
        "the encoding of line {line} is ambiguous: it may be {guess}; \
         save the list again as `CSV UTF-8`"
    )]
    AmbiguousEncoding {
        /// The first line with a letter that depends on the encoding.
        line: u64,
        /// The most likely encoding.
        guess: &'static str,
    },

    /// The file is not text, but for example an image, a PDF or an archive.
    #[error("the file is no list: {reason}; save the list as CSV or .xlsx")]
    NotText {
        /// The kind of file, as far as it is known.
        reason: &'static str,
    },

    /// The bytes are a workbook, which needs [`read_list`](crate::read_list).
    #[error("the file is a workbook (.xlsx, .xls or .ods); save the list as `CSV UTF-8`")]
    Workbook,

    /// Several worksheets have rows.
    #[error(
        "the workbook has several worksheets with rows: {}; \
         name one as `worksheet` (`--worksheet` on the command line)",
        quoted(worksheets)
    )]
    SeveralWorksheets {
        /// The visible worksheets with rows.
        worksheets: Vec<String>,
    },

    /// The worksheet that the caller named does not exist.
    #[error(
        "no worksheet is called `{name}`; the worksheets are {}",
        quoted(worksheets)
    )]
    UnknownWorksheet {
        /// The name that the caller gave.
        name: String,
        /// The worksheets that the workbook has.
        worksheets: Vec<String>,
    },

    /// The workbook is damaged or protected by a password.
    #[error("the workbook cannot be opened: {reason}; save it again, without a password")]
    DamagedWorkbook {
        /// The reason that the workbook reader gives.
        reason: String,
    },

    /// A JSON text is damaged, so that its rows cannot be told apart.
    #[error("the JSON text is damaged at line {line}: {problem}; create the file again")]
    DamagedJson {
        /// The line with the damage.
        line: u64,
        /// Description of the damage.
        problem: &'static str,
    },

    /// So many quotes are open that the rows cannot be told apart.
    #[error("too many quotes are left open, one of them on line {line}; create the file again")]
    OpenQuotes {
        /// A line with an open quote.
        line: u64,
    },

    /// A row is too long.
    #[error("the row on line {line} is longer than {MAX_ROW_BYTES} bytes; shorten it")]
    LongRow {
        /// The line on which the row begins.
        line: u64,
    },

    /// The list has too many columns.
    #[error("the list has more than {MAX_COLUMNS} columns; delete those that no message needs")]
    TooManyColumns,

    /// The list has too many rows.
    #[error("the list has more than {MAX_ROWS} rows; split it into several lists")]
    TooManyRows,

    /// The file is too large.
    #[error("{what} is larger than {} MiB; split the list, or save it as CSV", limit >> 20)]
    TooLarge {
        /// The part that is too large, for example the file or the unpacked workbook.
        what: &'static str,
        /// The limit in bytes.
        limit: u64,
    },

    /// The workbook has too many worksheets, merged ranges or number formats.
    #[error("the workbook has more than {limit} {what}; save the list as CSV")]
    TooMany {
        /// The things of which there are too many.
        what: &'static str,
        /// Their maximum number.
        limit: usize,
    },

    /// The file cannot be read from its disk or pipe.
    #[error("the file cannot be read: {0}")]
    Io(String),
}

/// Maximum number of names in an error message, and of characters in each. A list may have 200
/// columns with long names.
const LISTED: (usize, usize) = (20, 40);

pub(crate) fn quoted(names: &[String]) -> String {
    let (count, length) = LISTED;
    let short = |name: &String| format!("`{}`", name.chars().take(length).collect::<String>());
    let mut list = names
        .iter()
        .take(count)
        .map(short)
        .collect::<Vec<_>>()
        .join(", ");
    if names.len() > count {
        list += &format!(" and {} more", names.len() - count);
    }
    list
}

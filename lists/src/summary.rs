//! Detected properties of a recipient list: format, encoding, delimiter and columns.

use crate::header::RecipientColumn;

/// Number of hidden rows whose lines are kept: enough to recognize a filter.
const NAMED_LINES: usize = 20;

/// Format of a list, detected from its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Format {
    /// Rows of cells with a delimiter between them.
    Csv,
    /// One JSON object per row.
    JsonLines,
    /// One JSON array of objects.
    JsonArray,
    /// Excel workbook (.xlsx).
    Xlsx,
    /// Workbook of Excel before 2007 (.xls).
    Xls,
    /// OpenDocument spreadsheet (.ods).
    Ods,
}

impl Format {
    /// Returns the usual file name extension.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Csv => "csv",
            Self::JsonLines => "ndjson",
            Self::JsonArray => "json",
            Self::Xlsx => "xlsx",
            Self::Xls => "xls",
            Self::Ods => "ods",
        }
    }
}

/// Detected properties of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    /// Format of the file.
    pub format: Format,
    /// Name of the encoding, if the file is text. As long as all bytes were ASCII, this is UTF-8,
    /// so the name may change while rows are read.
    pub encoding: Option<&'static str>,
    /// Delimiter between the cells of a CSV file.
    pub delimiter: Option<char>,
    /// Name of the worksheet, in a workbook.
    pub worksheet: Option<String>,
    /// Column names in order. For JSON, the names of the variables in the first row.
    pub columns: Vec<String>,
    /// The column with the phone numbers.
    pub recipient: RecipientColumn,
    /// Rows that the worksheet does not show.
    pub hidden: HiddenRows,
}

/// Rows with text that a filter, a closed group or a person has hidden.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HiddenRows {
    /// Number of these rows.
    pub count: u64,
    /// Lines of the first ones.
    pub first_lines: Vec<u64>,
    /// Whether they were read like the other rows.
    pub are_included: bool,
}

impl HiddenRows {
    /// Returns the number of rows that were not read.
    #[must_use]
    pub const fn left_out(&self) -> u64 {
        if self.are_included { 0 } else { self.count }
    }

    pub(crate) fn add(&mut self, line: u64) {
        self.count += 1;
        if self.first_lines.len() < NAMED_LINES {
            self.first_lines.push(line);
        }
    }
}

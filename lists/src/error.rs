//! Errors that end the reading of a recipient list.

use zajil_model::problem::{self, Problem};

use crate::limits::{MAX_COLUMNS, MAX_ROW_BYTES};

/// Error that ends the reading of a list. Rows that were returned before are valid.
///
/// The errors that callers react to have cases of their own, for example to offer the columns.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.problem())]
pub enum ListError {
    /// The list has no text.
    Empty,
    /// None of these columns has a name that is usual for phone numbers.
    NoRecipientColumn {
        columns: Vec<String>,
    },
    /// Each of these columns may hold the phone number.
    SeveralRecipientColumns {
        candidates: Vec<String>,
    },
    /// The caller named a column that is not among those of the list.
    UnknownColumn {
        name: String,
        columns: Vec<String>,
    },
    /// This line holds a phone number where the names of the columns should be.
    NoHeader {
        line: u64,
    },
    TooManyColumns,
    /// The bytes are a workbook, which needs [`read_list`](crate::read_list).
    Workbook,
    /// The caller named a worksheet that is not among those of the workbook.
    UnknownWorksheet {
        name: String,
        worksheets: Vec<String>,
    },
    /// The file is damaged, too large, or not a list.
    Unreadable(Problem),
    /// The caller has no memory for the workbook at the moment, and has given this reason.
    NoMemory(Problem),
}

impl ListError {
    /// Returns the error as a phrase, at the part of the request that has to be corrected.
    pub fn problem(&self) -> Problem {
        match self {
            Self::Empty => problem::list_empty().at("file"),
            Self::NoRecipientColumn { columns } => {
                problem::no_recipient_column(quoted(columns)).at("header")
            }
            Self::SeveralRecipientColumns { candidates } => {
                problem::several_recipient_columns(quoted(candidates)).at("header")
            }
            Self::UnknownColumn { name, columns } => {
                problem::unknown_column(name, quoted(columns)).at("recipient_column")
            }
            Self::NoHeader { line } => problem::header_missing(line).at("header"),
            Self::TooManyColumns => problem::too_many_columns(MAX_COLUMNS).at("header"),
            Self::Workbook => problem::unexpected_workbook().at("file"),
            Self::UnknownWorksheet { name, worksheets } => {
                problem::unknown_worksheet(name, quoted(worksheets)).at("worksheet")
            }
            Self::NoMemory(problem) => problem.clone(),
            Self::Unreadable(problem) => problem.clone().at(problem.field().unwrap_or("file")),
        }
    }

    pub(crate) fn long_row(line: u64) -> Self {
        problem::row_too_long(line, MAX_ROW_BYTES).at("row").into()
    }

    /// `what` is the part that has more than `limit` bytes, such as "the workbook".
    pub(crate) fn too_large(what: &str, limit: u64) -> Self {
        problem::list_too_large(what, limit >> 20).into()
    }
}

impl From<Problem> for ListError {
    fn from(problem: Problem) -> Self {
        Self::Unreadable(problem)
    }
}

/// Maximum number of names in an error message, and of characters in each. A list may have 200
/// columns with long names.
const LISTED: (usize, usize) = (20, 40);

/// Lists the first names between backticks, for a sentence.
#[must_use]
pub fn quoted(names: &[String]) -> String {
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

//! Finds the header of a list: the row with the column names, and the column with the phone
//! numbers.

use zajil_model::contacts::column::consent::ANSWERS_COLUMN;
use zajil_model::people::phone::Phone;

use crate::corrections::{FIELD_COLUMNS, own_columns};
use crate::error::ListError;
use crate::limits::MAX_COLUMNS;
use crate::phone;
use crate::summary::{Format, HiddenRows, Summary};

mod recipient;

pub use recipient::{ColumnReason, RecipientColumn};

/// Number of rows in which the header is searched. Titles and notes above the header take a few
/// rows.
pub(crate) const HEAD_ROWS: usize = 10;

/// One of the first rows of a list, before the header is known.
#[derive(Debug, Clone)]
pub(crate) struct HeadRow {
    pub(crate) line: u64,
    pub(crate) cells: Vec<String>,
}

impl HeadRow {
    /// Number of cells with text.
    pub(crate) fn width(&self) -> usize {
        self.cells
            .iter()
            .filter(|cell| !cell.trim().is_empty())
            .count()
    }

    pub(crate) fn has_number(&self) -> bool {
        self.cells.iter().any(|cell| phone::looks_like_number(cell))
    }

    fn is_bare_number(&self) -> bool {
        let is_number = |cell: &String| {
            // A tab may separate two cells with digits.
            !cell.trim().contains('\t')
                && (phone::looks_like_number(cell) || Phone::read(cell, None).is_ok())
        };
        self.width() == 1 && self.cells.first().is_some_and(is_number)
    }

    /// Returns the cells as column names, without the empty ones at the end.
    pub(crate) fn names(&self) -> Vec<String> {
        let names = self.cells.iter().map(|cell| clean_name(cell));
        let mut names: Vec<_> = names.collect();
        while names.last().is_some_and(String::is_empty) {
            names.pop();
        }
        names
    }
}

/// Removes spaces and invisible characters at the start and end of a name.
fn clean_name(name: &str) -> String {
    let outer = |it: char| it.is_whitespace() || phone::is_invisible(it);
    name.trim_matches(outer).to_owned()
}

/// The header of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Header {
    /// Number of rows up to and including the header. 0 in a list without names.
    pub(crate) rows: usize,
    pub(crate) columns: Vec<String>,
    pub(crate) recipient: usize,
    choice: RecipientColumn,
}

impl Header {
    /// Finds the header among the first rows of a list.
    pub(crate) fn find(rows: &[HeadRow], requested: Option<&str>) -> Result<Self, ListError> {
        if requested.is_none()
            && let Some(header) = Self::of_bare_numbers(rows)
        {
            return Ok(header);
        }
        let mut widest: Option<&HeadRow> = None;
        for (index, row) in rows.iter().take(HEAD_ROWS).enumerate() {
            if row.has_number() {
                return Err(
                    widest.map_or(ListError::NoHeader { line: row.line }, |above| {
                        Self::missing_column(above, requested)
                    }),
                );
            }
            // Titles above a header have fewer cells than the header. So this row is not the header
            // if a row above it has at least as many cells. Rows above with a single cell do not
            // count, because they can always be titles.
            let narrower = widest.is_some_and(|above| above.width() >= row.width().max(2));
            match RecipientColumn::find(&row.names(), &rows[index + 1..], requested) {
                Ok(_) | Err(ListError::SeveralRecipientColumns { .. }) if narrower => {}
                Ok((recipient, choice)) => return Self::new(index + 1, row, recipient, choice),
                Err(error @ ListError::SeveralRecipientColumns { .. }) => return Err(error),
                Err(_) => {}
            }
            if !narrower {
                widest = Some(row);
            }
        }
        Err(widest.map_or(ListError::Empty, |row| Self::missing_column(row, requested)))
    }

    /// A single column of phone numbers needs no name. A title may have a number too, so most rows
    /// must be one.
    fn of_bare_numbers(rows: &[HeadRow]) -> Option<Self> {
        let numbers = rows.iter().filter(|row| row.is_bare_number()).count();
        let name = FIELD_COLUMNS[0];
        (rows.first()?.is_bare_number() && numbers * 2 > rows.len()).then(|| Self {
            rows: 0,
            columns: vec![name.to_owned()],
            recipient: 0,
            choice: RecipientColumn::new(name, ColumnReason::Alone),
        })
    }

    fn new(
        rows: usize,
        row: &HeadRow,
        recipient: usize,
        choice: RecipientColumn,
    ) -> Result<Self, ListError> {
        let columns = row.names();
        // An export of contacts can have this column on top of all others.
        let has_answers = columns.iter().any(|name| name == ANSWERS_COLUMN);
        if columns.len() - own_columns(&columns) > MAX_COLUMNS + usize::from(has_answers) {
            return Err(ListError::TooManyColumns);
        }
        Ok(Self {
            rows,
            columns,
            recipient,
            choice,
        })
    }

    pub(crate) fn into_summary(self, format: Format) -> Summary {
        let own = own_columns(&self.columns);
        let is_used = |(column, name): &(usize, String)| {
            !name.is_empty() && (*column >= own || FIELD_COLUMNS.contains(&name.as_str()))
        };
        let columns = self.columns.into_iter().enumerate().filter(is_used);
        Summary {
            format,
            encoding: None,
            delimiter: None,
            worksheet: None,
            columns: columns.map(|(_, name)| name).collect(),
            recipient: self.choice,
            hidden: HiddenRows::default(),
        }
    }

    fn missing_column(row: &HeadRow, requested: Option<&str>) -> ListError {
        let columns = row.names();
        match requested {
            Some(requested) => ListError::UnknownColumn {
                name: requested.to_owned(),
                columns,
            },
            None => ListError::NoRecipientColumn { columns },
        }
    }
}

//! Detects the format, delimiter and header of a text list from its first rows.

use zajil_model::problem;

use super::{Body, ListReader};
use crate::csv::{CsvReader, Next};
use crate::error::ListError;
use crate::header::{ColumnReason, HEAD_ROWS, HeadRow, Header, RecipientColumn};
use crate::json::{JsonReader, JsonRow, Layout, Object};
use crate::summary::{Format, HiddenRows, Summary};
use crate::table::Table;
use crate::text::Text;

/// Number of bytes at the start of the text that are examined. This is enough for a header of 200
/// columns and some rows.
const HEAD_BYTES: usize = 64 * 1_024;

/// Possible delimiters between cells, the most common one first.
const DELIMITERS: [u8; 4] = *b",;\t|";

/// Beginnings of HTML and XML. A `<` alone may begin the name of a column.
const MARKUP: [&str; 12] = [
    "<!",
    "<?xml",
    "<html",
    "<head",
    "<meta",
    "<style",
    "<body",
    "<div",
    "<table",
    "<h1",
    "<h2",
    "<workbook",
];

impl ListReader {
    /// Detects the format and creates the reader for it. Returns `false` if this needs more text.
    pub(super) fn detect(&mut self) -> Result<bool, ListError> {
        let length = self.text.rest().len();
        // Wait for one character more than is examined. Otherwise, the size of the pieces could
        // decide whether the last character is included.
        if length < HEAD_BYTES + 4 {
            if let Some(error) = self.input_error() {
                return Err(error);
            }
            if !self.finished {
                return Ok(false);
            }
        }
        let is_complete = length < HEAD_BYTES + 4;
        let space = |it: char| it.is_whitespace() || it == '\u{FEFF}';
        let rest = self.text.rest();
        let blank = rest.len() - rest.trim_start_matches(space).len();
        if blank == length {
            return Err(ListError::Empty);
        }
        // Skip only up to the byte-order mark. A tab behind it may be the delimiter after an empty
        // first cell.
        if let Some(mark) = rest[..blank].rfind('\u{FEFF}') {
            self.text.advance(mark + '\u{FEFF}'.len_utf8());
        }
        let head = self
            .text
            .head(if is_complete { length } else { HEAD_BYTES });
        if let Some(reason) = other_text(head.rest()) {
            return Err(problem::not_a_list(reason).into());
        }
        match json_layout(&head, is_complete) {
            Some(layout) => self.begin_json(&head, is_complete, layout)?,
            None => self.begin_csv(&head, is_complete)?,
        }
        Ok(true)
    }

    fn begin_json(
        &mut self,
        head: &Text,
        is_complete: bool,
        layout: Layout,
    ) -> Result<(), ListError> {
        let first = first_object(&mut head.clone(), is_complete, layout);
        let requested = self.options.recipient_column.as_deref();
        let recipient = recipient_member(first.as_ref(), requested)?;
        let name = recipient.name.clone();
        let row = first.and_then(|object| object.into_content(&name).ok());
        let variables = row.map_or_default(|row| row.variables);
        let array = head.rest().trim_start().starts_with('[');
        self.summary = Some(Summary {
            format: if array {
                Format::JsonArray
            } else {
                Format::JsonLines
            },
            encoding: None,
            delimiter: None,
            worksheet: None,
            columns: variables.into_iter().map(|(name, _)| name).collect(),
            recipient,
            hidden: HiddenRows::default(),
        });
        self.body = Body::Json(JsonReader::new(layout), name);
        Ok(())
    }

    fn begin_csv(&mut self, head: &Text, is_complete: bool) -> Result<(), ListError> {
        let mut head = head.clone();
        let declared = declared_delimiter(&head);
        if let Some((_, length)) = declared {
            head.advance(length);
            self.text.advance(length);
        }
        let declared = declared.map(|(delimiter, _)| [delimiter]);
        let candidates = declared.as_ref().map_or(&DELIMITERS[..], |it| &it[..]);
        let requested = self.options.recipient_column.as_deref();
        let (delimiter, header) = choose_delimiter(&head, is_complete, candidates, requested)?;
        let mut reader = CsvReader::new(delimiter);
        for _ in 0..header.rows {
            reader.next(&mut self.text, self.finished)?;
        }
        reader.set_header(&header);
        self.body = Body::Csv(Box::new(reader), Table::new(&header));
        self.summary = Some(Summary {
            delimiter: Some(char::from(delimiter)),
            ..header.into_summary(Format::Csv)
        });
        Ok(())
    }
}

/// Recognizes exports that are text, but neither CSV nor JSON. Many have the extension .xls.
fn other_text(text: &str) -> Option<&'static str> {
    let text = text.trim_start();
    let begins = |start: &str| {
        text.get(..start.len())
            .is_some_and(|own| own.eq_ignore_ascii_case(start))
    };
    if begins("BEGIN:VCARD") {
        Some("it is an address book (vCard)")
    } else if begins("MIME-Version:") || MARKUP.into_iter().any(begins) {
        Some("it is a web page or XML, which a spreadsheet may be able to open")
    } else {
        None
    }
}

/// Finds the member with the phone numbers from the names in the first row. If the first row has
/// none, returns the requested or the documented name, because later rows may have this member.
fn recipient_member(
    first: Option<&Object>,
    requested: Option<&str>,
) -> Result<RecipientColumn, ListError> {
    let names = first.map_or_default(Object::names);
    let documented = RecipientColumn::new("recipient", ColumnReason::Documented);
    if requested.is_none() && names.contains(&documented.name) {
        return Ok(documented);
    }
    let cells = first.map_or_default(Object::texts);
    match RecipientColumn::find(&names, &[HeadRow { line: 1, cells }], requested) {
        Ok((_, column)) => Ok(column),
        Err(error @ ListError::SeveralRecipientColumns { .. }) => Err(error),
        Err(_) => Ok(requested.map_or(documented, |name| {
            RecipientColumn::new(name, ColumnReason::Named)
        })),
    }
}

/// Returns the layout of a JSON text, or `None` if the first brackets show that the text is not
/// JSON.
fn json_layout(head: &Text, is_complete: bool) -> Option<Layout> {
    let text = head.rest().trim_start();
    if let Some(array) = text.strip_prefix('[') {
        return array
            .trim_start()
            .starts_with(['{', ']'])
            .then_some(Layout::Brackets);
    }
    text.starts_with('{').then(|| {
        let line = text.split(['\r', '\n']).next().unwrap_or(text);
        let one_line = serde_json::from_str::<serde::de::IgnoredAny>(line);
        let over_lines = one_line.is_err_and(|error| error.is_eof())
            && first_object(&mut head.clone(), is_complete, Layout::Brackets).is_some();
        if over_lines {
            Layout::Brackets
        } else {
            Layout::Lines
        }
    })
}

fn first_object(head: &mut Text, is_complete: bool, layout: Layout) -> Option<Object> {
    let mut reader = JsonReader::new(layout);
    while let Ok(Next::Row(JsonRow { object, .. })) = reader.next(head, is_complete) {
        match object {
            Ok(object) if !object.names().is_empty() => return Some(object),
            _ => {}
        }
    }
    None
}

/// Parses a first line such as `sep=;`, which declares the delimiter for Excel. Returns the
/// delimiter and the length of the line.
fn declared_delimiter(head: &Text) -> Option<(u8, usize)> {
    let line = head.rest().split(['\r', '\n']).next()?;
    let (name, delimiter) = line.trim_matches('"').split_once('=')?;
    match delimiter.as_bytes() {
        [delimiter] if name.eq_ignore_ascii_case("sep") && !delimiter.is_ascii_alphanumeric() => {
            Some((*delimiter, line.len()))
        }
        _ => None,
    }
}

/// Chooses the delimiter that gives a header with the most columns. If no delimiter gives a header,
/// returns the error for the delimiter that fits the rows best.
fn choose_delimiter(
    head: &Text,
    is_complete: bool,
    candidates: &[u8],
    requested: Option<&str>,
) -> Result<(u8, Header), ListError> {
    let mut best: Option<(u8, Header)> = None;
    let mut failure: Option<(usize, ListError)> = None;
    for &delimiter in candidates {
        let rows = head_rows(&mut head.clone(), is_complete, delimiter)?;
        match Header::find(&rows, requested) {
            Ok(header) => {
                let columns = best.as_ref().map_or(0, |(_, best)| best.columns.len());
                if header.columns.len() > columns {
                    best = Some((delimiter, header));
                }
            }
            Err(error) => {
                let regular = regularity(&rows);
                if failure.as_ref().is_none_or(|(best, _)| regular > *best) {
                    failure = Some((regular, error));
                }
            }
        }
    }
    best.ok_or_else(|| failure.map_or(ListError::Empty, |(_, error)| error))
}

/// Measures how well a delimiter fits: counts the rows with several cells that have as many cells
/// as the row above.
fn regularity(rows: &[HeadRow]) -> usize {
    let agree = |pair: &&[HeadRow]| pair[0].cells.len() == pair[1].cells.len();
    let several = |row: &HeadRow| row.cells.len() > 1;
    let single = usize::from(rows.first().is_some_and(several));
    single
        + rows
            .windows(2)
            .filter(agree)
            .filter(|pair| several(&pair[0]))
            .count()
}

fn head_rows(head: &mut Text, is_complete: bool, delimiter: u8) -> Result<Vec<HeadRow>, ListError> {
    let mut reader = CsvReader::new(delimiter);
    let mut rows = Vec::new();
    while rows.len() < HEAD_ROWS
        && let Next::Row(row) = reader.next(head, is_complete)?
    {
        rows.push(HeadRow {
            line: row.line,
            cells: row.cells.unwrap_or_else(|error| vec![error.text]),
        });
    }
    if rows.is_empty() && !is_complete {
        return Err(ListError::long_row(head.line()));
    }
    Ok(rows)
}

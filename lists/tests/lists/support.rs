//! Test helpers that read lists and show their rows as short texts.

use std::ops::ControlFlow;
use std::path::Path;

use zajil_lists::{ListError, ListOptions, ListReader, Row, Summary, read_list};
use zajil_model::problem::Problem;

/// Detected properties and rows of a list, or the error.
pub(crate) type List = Result<(Summary, Vec<Row>), ListError>;

/// Expected rows for most test files, which are variants of the same list.
pub(crate) const CLEAN: [&str; 3] = [
    "+966501110001 name=Sara",
    "+966501110002 name=Ali",
    "+966501110003 name=Noor",
];

pub(crate) fn read_with(bytes: &[u8], options: &ListOptions) -> List {
    let mut rows = Vec::new();
    let summary = read_list(bytes, options, |row| {
        rows.push(row);
        ControlFlow::Continue(())
    })?;
    Ok((summary, rows))
}

pub(crate) fn read(bytes: impl AsRef<[u8]>) -> List {
    read_with(bytes.as_ref(), &ListOptions::default())
}

pub(crate) fn file(name: &str) -> Vec<u8> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files");
    std::fs::read(folder.join(name)).unwrap()
}

/// Returns each row as `number column=value`, or as `line 2: error`.
pub(crate) fn rows(bytes: impl AsRef<[u8]>) -> Vec<String> {
    show(&read(bytes).unwrap().1)
}

pub(crate) fn show(rows: &[Row]) -> Vec<String> {
    rows.iter().map(show_row).collect()
}

fn show_row(row: &Row) -> String {
    match &row.content {
        Ok(content) => {
            let variables = content.variables.iter().chain(&content.flagged.faulty);
            let variables = variables.map(|(name, value)| format!(" {name}={value}"));
            content.recipient.clone() + &variables.collect::<String>()
        }
        Err(error) => refused(row.line, &error.problem),
    }
}

/// Returns the message of the error that ends the reading.
pub(crate) fn error(bytes: impl AsRef<[u8]>) -> String {
    read(bytes).unwrap_err().to_string()
}

/// Returns a row that is refused for a problem, as [`rows`] shows it.
pub(crate) fn refused(line: u64, problem: &Problem) -> String {
    format!("line {line}: {problem}")
}

pub(crate) fn column(name: &str) -> ListOptions {
    ListOptions {
        recipient_column: Some(name.into()),
        ..ListOptions::default()
    }
}

/// Reads a list that arrives in pieces. Returns its rows, and the error that ends the reading.
pub(crate) fn read_pieces<'b>(
    pieces: impl IntoIterator<Item = &'b [u8]>,
) -> (Vec<Row>, Option<ListError>) {
    let mut list = ListReader::new(ListOptions::default());
    let mut rows = Vec::new();
    let mut drain = |list: &mut ListReader| {
        loop {
            match list.next_row() {
                Ok(Some(row)) => rows.push(row),
                Ok(None) => return None,
                Err(error) => return Some(error),
            }
        }
    };
    for piece in pieces {
        list.push(piece);
        if let Some(error) = drain(&mut list) {
            return (rows, Some(error));
        }
    }
    list.finish();
    let error = drain(&mut list);
    (rows, error)
}

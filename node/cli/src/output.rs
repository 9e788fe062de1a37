//! Output of commands: tables, records and JSON. Printing fails if standard output is closed.
//!
//! A command prints the same result at a terminal and in a pipe, so nothing here asks which it is.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Mutex;

use anyhow::Result;
use console::{Alignment, measure_text_width, pad_str};
use serde_json::{Value, json};
use zajil_client::Reply;

mod value;

pub use crate::columns;
pub use value::{pace, shown, shown_time};

/// Title of a column, and the function that formats its value. See [`shown`].
pub type Column<T> = (&'static str, fn(&T) -> String);

/// Declares the columns of a table or record, each with a title and a value. Every value is
/// formatted by [`shown`], so no column can print control characters.
///
/// ```text
/// const COLUMNS: &[Column<ShownKey>] = columns! { |key|
///     "name" => key.name,
///     "expires" => shown_time(key.expires_at),
/// };
/// ```
#[macro_export]
macro_rules! columns {
    (|$row:ident| $($title:literal => $value:expr,)+) => {
        &[$(($title, |$row| $crate::output::shown(&$value))),+]
    };
}

/// Title and formatted value of a line in a record.
pub type Field = (&'static str, String);

/// Prints a list as an aligned table or as JSON.
pub fn print_table<T>(list: &Reply<Vec<T>>, columns: &[Column<T>], json: bool) -> Result<()> {
    print_reply(list, json, |rows| table(rows, columns))
}

/// Prints one object as JSON, or with a line for each column that has a value.
pub fn print_record<T>(reply: &Reply<T>, columns: &[Column<T>], json: bool) -> Result<()> {
    print_reply(reply, json, |thing| record(thing, columns))
}

/// Prints a response as the node has sent it, or its description for people.
pub fn print_reply<T>(
    reply: &Reply<T>,
    json: bool,
    describe: impl FnOnce(&T) -> String,
) -> Result<()> {
    if json {
        return print_json(&reply.json());
    }
    print(&describe(&reply.data))
}

/// Prints a result that the command has put together, as JSON or as a text for people.
pub fn print_either(value: &Value, text: &str, json: bool) -> Result<()> {
    if json { print_json(value) } else { print(text) }
}

/// Prints that something is done, for requests without data in the response.
pub fn print_done(sentence: &str, json: bool) -> Result<()> {
    print_either(
        &json!({ "message": sentence }),
        &format!("{sentence}\n"),
        json,
    )
}

/// Prints a value as JSON with line breaks.
pub fn print_json(value: &Value) -> Result<()> {
    print(&safe_json(&format!("{value:#}\n")))
}

/// Returns a list in a response as the node has sent it, for JSON that has this list alone or more
/// of it.
pub fn items<T>(reply: &Reply<T>, list: &str) -> Vec<Value> {
    serde_json::from_value(reply.json()[list].take()).unwrap_or_default()
}

/// Adds the members of one JSON object to another. They replace those with the same name.
pub fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(members), Value::Object(more)) = (&mut object, more) {
        members.extend(more);
    }
    object
}

/// Formats one object with a line for each column that has a value.
pub fn record<T>(thing: &T, columns: &[Column<T>]) -> String {
    aligned(&fields(thing, columns))
}

pub fn fields<T>(thing: &T, columns: &[Column<T>]) -> Vec<Field> {
    Vec::from_iter(columns.iter().map(|(title, value)| (*title, value(thing))))
}

/// Formats a line for each field that has a value.
pub fn aligned(fields: &[Field]) -> String {
    let width = fields.iter().map(|(title, _)| title.len()).max();
    let width = width.unwrap_or(0);
    let present = fields.iter().filter(|(_, value)| !value.is_empty());
    present
        .map(|(title, value)| format!("{title:<width$}  {value}\n"))
        .collect()
}

/// Prints a text. Unlike `print!`, does not panic if the reader has closed the pipe.
pub fn print(text: &str) -> Result<()> {
    Ok(io::stdout().lock().write_all(text.as_bytes())?)
}

/// Prints a line and ignores errors: a node continues even if its standard output is closed.
pub fn print_line(line: &str) {
    if let Err(error) = print(&format!("{line}\n")) {
        tracing::debug!(%error, "cannot write to standard output");
    }
}

/// Prints the warnings of a response to standard error.
pub fn warnings<T>(reply: &Reply<T>) {
    reply.warnings.iter().for_each(|text| warn_once(text));
}

/// Several requests of one command can get the same warning.
fn warn_once(text: &str) {
    static SHOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if SHOWN
        .lock()
        .is_ok_and(|mut all| all.insert(text.to_owned()))
    {
        warning(text);
    }
}

pub fn warning(text: &str) {
    eprintln!("warning: {}", escaped(text));
}

/// Shows the control characters of a message as escapes, except its line breaks.
pub fn escaped_lines(text: &str) -> String {
    let lines: Vec<_> = text.split('\n').map(escaped).collect();
    lines.join("\n")
}

/// Escapes the control characters that JSON allows in its strings. The values stay the same.
pub fn safe_json(json: &str) -> String {
    replace_controls(json, |control| match control {
        '\n' => control.to_string(),
        _ => format!("\\u{:04x}", u32::from(control)),
    })
}

fn escaped(text: &str) -> String {
    replace_controls(text, |control| control.escape_default().to_string())
}

/// People and customers write these texts, and a terminal would carry out their control characters:
/// also those that break a line, or reverse the direction of the following text.
fn replace_controls(text: &str, escape: impl Fn(char) -> String) -> String {
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        let changes_layout = matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if character.is_control() || changes_layout {
            shown.push_str(&escape(character));
        } else {
            shown.push(character);
        }
    }
    shown
}

/// Formats rows as an aligned table.
pub fn table<T>(rows: &[T], columns: &[Column<T>]) -> String {
    let titles = columns
        .iter()
        .map(|(title, _)| (*title).to_owned())
        .collect();
    let cells = rows
        .iter()
        .map(|row| columns.iter().map(|(_, value)| value(row)).collect());
    let lines: Vec<Vec<String>> = std::iter::once(titles).chain(cells).collect();
    grid(&lines)
}

/// Aligns lines that all have the same number of cells.
pub fn grid(lines: &[Vec<String>]) -> String {
    let columns = lines.first().map_or(0, Vec::len);
    let width = |i: usize| {
        lines
            .iter()
            .map(|line| measure_text_width(&line[i]))
            .max()
            .unwrap_or(0)
    };
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let mut text = String::new();
    for line in lines {
        let padded = line
            .iter()
            .zip(&widths)
            .map(|(cell, width)| pad_str(cell, *width, Alignment::Left, None));
        text.push_str(padded.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    type Row = (u64, Option<&'static str>);

    const ID: Column<Row> = ("id", |row| shown(&row.0));
    const NAME: Column<Row> = ("name", |row| shown(&row.1));

    #[test]
    fn columns_are_as_wide_as_their_longest_value() {
        let text = table(&[(1, Some("a long name")), (12_345, None)], &[ID, NAME]);

        assert_eq!(text, "id     name\n1      a long name\n12345\n");
    }

    #[test]
    fn no_control_character_reaches_the_terminal() {
        let text = "a\u{1b}\u{7f}\u{9b}\u{202e}\u{2028}\nب";

        let json = safe_json(&format!("{:#}", json!([text])));

        assert_eq!(
            escaped_lines(text),
            "a\\u{1b}\\u{7f}\\u{9b}\\u{202e}\\u{2028}\nب"
        );
        assert_eq!(json, "[\n  \"a\\u001b\\u007f\\u009b\\u202e\\u2028\\nب\"\n]");
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let text = table(&[(1, Some("東京")), (2, Some("shop"))], &[NAME, ID]);

        assert_eq!(text, "name  id\n東京  1\nshop  2\n");
    }
}

//! Output of commands: tables, records and JSON.

use std::io::{self, Write};

use console::{Alignment, measure_text_width, pad_str};
use serde_json::{Value, json};
use zajil_model::time::{Clock, Timestamp};

use crate::clock::SystemClock;

/// Title of a column, and the JSON pointer to its values.
pub type Column = (&'static str, &'static str);

/// Prints rows as an aligned table or as JSON.
///
/// # Errors
/// Standard output is closed.
pub fn print_table(rows: &Value, columns: &[Column], json: bool) -> io::Result<()> {
    if json {
        return print_json(rows);
    }
    let rows = rows.as_array().map(Vec::as_slice).unwrap_or_default();
    print(&table(rows, columns))
}

/// Prints one object as JSON, or with a line for each column that has a value.
///
/// # Errors
/// Standard output is closed.
pub fn print_record(thing: &Value, columns: &[Column], json: bool) -> io::Result<()> {
    if json {
        return print_json(thing);
    }
    print(&record(thing, columns))
}

/// Prints that something is done, for requests without data in the response.
///
/// # Errors
/// Standard output is closed.
pub fn print_done(sentence: &str, json: bool) -> io::Result<()> {
    if json {
        return print_json(&json!({ "message": sentence }));
    }
    print(&format!("{sentence}\n"))
}

/// Prints a value as JSON with line breaks.
///
/// # Errors
/// Standard output is closed.
pub fn print_json(value: &Value) -> io::Result<()> {
    print(&safe_json(&format!("{value:#}\n")))
}

/// Formats one object with a line for each column that has a value.
pub fn record(thing: &Value, columns: &[Column]) -> String {
    let width = columns
        .iter()
        .map(|(title, _)| title.len())
        .max()
        .unwrap_or(0);
    let line = |(title, at): &Column| {
        let value = format_value(thing, at);
        if value.is_empty() {
            value
        } else {
            format!("{title:<width$}  {value}\n")
        }
    };
    columns.iter().map(line).collect()
}

/// Prints a text. Unlike `print!`, does not panic if the reader has closed the pipe.
///
/// # Errors
/// Standard output is closed.
pub fn print(text: &str) -> io::Result<()> {
    io::stdout().lock().write_all(text.as_bytes())
}

/// Prints a line and ignores errors: a node continues even if its standard output is closed.
pub fn print_line(line: &str) {
    if let Err(error) = print(&format!("{line}\n")) {
        tracing::debug!(%error, "cannot write to standard output");
    }
}

/// Prints the warnings of a response to standard error.
pub fn warnings(answer: &Value) {
    let warnings = answer["warnings"].as_array().into_iter().flatten();
    warnings.filter_map(Value::as_str).for_each(warning);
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

/// Formats a value for people: no quotes, commas between members, only counts above zero, and
/// nothing for `null`.
pub fn format_value(thing: &Value, at: &str) -> String {
    match thing.pointer(at) {
        None | Some(Value::Null) => String::new(),
        Some(value @ Value::String(text)) => {
            let is_time = ["_at", "/at", "until", "since", "/time"]
                .iter()
                .any(|end| at.ends_with(end));
            let time = is_time.then(|| relative_time(value, SystemClock::new().now()));
            time.flatten().unwrap_or_else(|| escaped(text))
        }
        Some(Value::Number(number)) if number.is_f64() => {
            rounded(number.as_f64().unwrap_or_default()).to_string()
        }
        Some(Value::Array(items)) => items
            .iter()
            .map(|item| format_value(item, ""))
            .collect::<Vec<_>>()
            .join(", "),
        Some(Value::Object(members)) if members.contains_key("per") => {
            // A rate. JSON may contain its count as 12.0.
            let count = thing
                .pointer(&format!("{at}/count"))
                .and_then(Value::as_f64);
            format!(
                "{}/{}",
                count.unwrap_or_default(),
                format_value(thing, &format!("{at}/per"))
            )
        }
        Some(Value::Object(members)) if members.values().all(Value::is_u64) => {
            let some = members.iter().filter(|(_, count)| **count != 0);
            let texts: Vec<_> = some
                .map(|(name, count)| format!("{name} {count}"))
                .collect();
            if texts.is_empty() {
                "none".to_owned()
            } else {
                texts.join(", ")
            }
        }
        Some(Value::Object(members)) => {
            let present = members.iter().filter(|(_, value)| !value.is_null());
            let texts = present.map(|(name, value)| format!("{name} {}", format_value(value, "")));
            texts.collect::<Vec<_>>().join(", ")
        }
        Some(other) => other.to_string(),
    }
}

/// Formats a time of the API for people, with its distance from now.
pub fn relative_time(time: &Value, now: Timestamp) -> Option<String> {
    let time: jiff::Timestamp = time.as_str()?.parse().ok()?;
    let (text, time) = (
        time.strftime("%Y-%m-%d %H:%M:%S UTC"),
        Timestamp::from_micros(time.as_microsecond()),
    );
    let distance = match time.since(now).max(now.since(time)).as_secs() {
        0 => return Some(format!("{text} (now)")),
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} min", (seconds + 30) / 60),
        seconds @ ..259_200 => format!("{} h", (seconds + 1_800) / 3_600),
        seconds => format!("{} days", (seconds + 43_200) / 86_400),
    };
    Some(if time > now {
        format!("{text} (in {distance})")
    } else {
        format!("{text} ({distance} ago)")
    })
}

/// Formats a rate in the unit in which it is at least one.
pub fn pace(per_second: f64) -> String {
    let (rate, unit) = match per_second {
        rate if rate >= 1.0 || rate <= 0.0 => (rate, "s"),
        rate if rate * 60.0 >= 1.0 => (rate * 60.0, "min"),
        rate => (rate * 3_600.0, "h"),
    };
    format!("{}/{unit}", (rate * 10.0).round() / 10.0)
}

fn rounded(number: f64) -> f64 {
    let factor = if number < 1.0 { 10_000.0 } else { 10.0 };
    (number * factor).round() / factor
}

/// Formats rows as an aligned table.
pub fn table(rows: &[Value], columns: &[Column]) -> String {
    let titles = columns
        .iter()
        .map(|(title, _)| (*title).to_owned())
        .collect();
    let cells = rows.iter().map(|row| {
        columns
            .iter()
            .map(|(_, at)| format_value(row, at))
            .collect()
    });
    let lines: Vec<Vec<String>> = std::iter::once(titles).chain(cells).collect();
    let width = |i: usize| {
        lines
            .iter()
            .map(|it| measure_text_width(&it[i]))
            .max()
            .unwrap_or(0)
    };
    let widths: Vec<usize> = (0..columns.len()).map(width).collect();
    let mut text = String::new();
    for line in &lines {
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

    #[test]
    fn rates_and_counts_are_easy_to_read() {
        let thing = json!({
            "pacing": {"rate": {"count": 12.0, "per": "minute"}, "burst": 1, "daily_cap": null},
            "by_status": {"read": 3, "failed": 0, "sent": 1},
            "depth": {"high": 0, "normal": 0},
        });

        assert_eq!(format_value(&thing, "/pacing"), "burst 1, rate 12/minute");
        assert_eq!(format_value(&thing, "/by_status"), "read 3, sent 1");
        assert_eq!(format_value(&thing, "/depth"), "none");
    }

    #[test]
    fn columns_are_as_wide_as_their_longest_value() {
        let rows = json!([{"id": 1, "name": "a long name"}, {"id": 12345, "name": null}]);

        let text = table(
            rows.as_array().unwrap(),
            &[("id", "/id"), ("name", "/name")],
        );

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
        let rows = json!([{"name": "東京", "id": 1}, {"name": "shop", "id": 2}]);

        let text = table(
            rows.as_array().unwrap(),
            &[("name", "/name"), ("id", "/id")],
        );

        assert_eq!(text, "name  id\n東京  1\nshop  2\n");
    }
}

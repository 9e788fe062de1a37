//! Converts worksheet cells to the text that a spreadsheet program shows.

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;

use calamine::{DataRef, ExcelDateTime};
use ssfmt::{DateSystem, FormatOptions, NumberFormat};

/// Numbers from this value on are probably phone numbers or order ids. So they are never written as
/// 9.66E+11 or with thousands separators.
const LONG_NUMBER: f64 = 1e8;

/// Number formats of a workbook, by the style of the cell.
pub(super) struct CellFormats {
    formats: Vec<Option<Rc<NumberFormat>>>,
    options: FormatOptions,
}

impl CellFormats {
    pub(super) fn new(styles: &[calamine::Style], is_1904: bool) -> Self {
        // Thousands of styles can have the same format, which is parsed only once.
        let mut parsed = HashMap::new();
        let mut formats = Vec::with_capacity(styles.len());
        for code in styles.iter().map(format_code) {
            formats.push(code.and_then(|code| {
                let parse = || NumberFormat::parse(code).ok().map(Rc::new);
                parsed.entry(code).or_insert_with(parse).clone()
            }));
        }
        let date_system = if is_1904 {
            DateSystem::Date1904
        } else {
            DateSystem::Date1900
        };
        Self {
            formats,
            options: FormatOptions {
                date_system,
                ..FormatOptions::default()
            },
        }
    }

    /// Returns the text of a cell in the number format of its style.
    pub(super) fn text<'v>(&self, value: &'v DataRef<'_>, style: usize) -> Cow<'v, str> {
        let number = match value {
            DataRef::Int(number) => *number as f64,
            DataRef::Float(number) => *number,
            DataRef::DateTime(time) => time.as_f64(),
            _ => return plain_text(value),
        };
        let format = self.formats.get(style).and_then(Option::as_ref);
        let formatted = format.map(|format| format.format(number, &self.options));
        let formatted = formatted.map(|text| text.trim().to_owned());
        formatted
            .filter(|text| is_faithful(text, number))
            .map_or_else(|| plain_text(value), Cow::Owned)
    }
}

/// Returns the number format of a style, unless its cells are shown as plain text.
fn format_code(style: &calamine::Style) -> Option<&str> {
    let format = style.number_format.as_ref()?;
    // Ignore the formats 14 and 22: their dates depend on the settings of the computer that opens
    // the workbook.
    let local = matches!(format.format_id, Some(14 | 22));
    let plain = local || format.format_code.eq_ignore_ascii_case("general");
    (!plain).then_some(format.format_code.as_str())
}

/// Returns whether a formatted text still shows the whole number.
fn is_faithful(text: &str, number: f64) -> bool {
    let digits = |text: &str| {
        text.bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'+')
    };
    let short = number.abs() < LONG_NUMBER && !text.contains("E+") && !text.contains("##");
    !text.is_empty() && (short || digits(text))
}

/// Returns the text of a cell that has no number format.
pub(super) fn plain_text<'v>(value: &'v DataRef<'_>) -> Cow<'v, str> {
    match value {
        DataRef::Int(number) => number.to_string().into(),
        DataRef::Float(number) => plain_number(*number).into(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
            text.into()
        }
        DataRef::SharedString(text) => (*text).into(),
        DataRef::Bool(flag) => if *flag { "TRUE" } else { "FALSE" }.into(),
        DataRef::DateTime(time) => plain_time(time).into(),
        DataRef::Error(error) => error.to_string().into(),
        DataRef::Empty => "".into(),
    }
}

/// Returns the formatted text of a number, or all its digits if that text does not show the whole
/// number.
pub(super) fn number_text(formatted: &str, number: f64) -> String {
    if is_faithful(formatted, number) {
        formatted.to_owned()
    } else {
        plain_number(number)
    }
}

/// Formats a number with the 15 digits that Excel shows: 0.3 instead of 0.30000000000000004.
fn plain_number(number: f64) -> String {
    let rounded = format!("{number:.14e}").parse().unwrap_or(number);
    format!("{rounded}")
}

/// Formats a date as 2026-12-25, which has the same meaning in every country.
fn plain_time(time: &ExcelDateTime) -> String {
    let (year, month, day, hour, minute, ..) = time.to_ymd_hms_milli();
    let clock = format!("{hour:02}:{minute:02}");
    let date = format!("{year:04}-{month:02}-{day:02}");
    let value = time.as_f64();
    if value < 1.0 {
        clock
    } else if value.fract() == 0.0 {
        date
    } else {
        format!("{date} {clock}")
    }
}

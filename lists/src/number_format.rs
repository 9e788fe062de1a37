//! Shows a value as a spreadsheet does, by a format code such as `#,##0.00 "SAR"`.
//!
//! A code that is not understood gives a [`CellFault`], never a guess: the text goes to a customer.
//!
//! Formats apply to .xlsx and .xls workbooks, without their conditional formatting. An .ods
//! workbook already contains the text as it is displayed.
//!
//! - A number without a format has up to 15 digits, and never an exponent.
//! - The language in the format comes first: 1500 as `[$R$-416] #,##0` is `R$ 1.500`. A format
//!   without a language uses that of the list.
//! - A date becomes `2027-03-05` if it has the computer's default short or long format, or names of
//!   months or days in a language that `languages.tsv` lacks.
//! - A time in the computer's default format uses the format that is stored in the file, such as
//!   `2:31:03 PM`.
//! - The calendars are the Gregorian, the Thai and Umm al-Qura.
//! - `B1`, `bbbb` and language tags such as `[$-es-MX]` are supported, although LibreOffice 7.4
//!   does not understand them.

use std::cmp::Ordering;

use crate::cell_fault::CellFault;
use crate::limits::MAX_ROW_BYTES;

mod calendar;
mod clock;
mod code;
mod date;
mod language;
mod locale;
mod number;
mod writer;

pub(crate) use calendar::Epoch;
use code::{Section, Token};
pub(crate) use date::END_OF_DAYS;
pub use language::Language;
pub(crate) use number::plain_number;
pub(crate) use writer::Writer;

/// Maximum number of characters in a code, as in Excel. Each cell takes time for all of them.
const MAX_CODE: usize = 255;

/// Sections for positive numbers, negative ones and zero. A further one is for texts.
const NUMBER_SECTIONS: usize = 3;

#[derive(Debug)]
pub(crate) struct NumberFormat {
    numbers: Vec<Section>,
    text: Option<Section>,
}

impl NumberFormat {
    /// Returns `None` if the code is not understood.
    pub(crate) fn parse(code: &str, language: Language) -> Option<Self> {
        if code.chars().count() > MAX_CODE {
            return None;
        }
        let mut numbers = code::sections(if code.is_empty() { "General" } else { code }, language)?;
        let has_all = numbers.len() > NUMBER_SECTIONS;
        let text = numbers.pop_if(|last| has_all || last.tokens.contains(&Token::Text));
        (numbers.len() <= NUMBER_SECTIONS).then_some(Self { numbers, text })
    }

    pub(crate) fn number(
        &self,
        value: f64,
        epoch: Epoch,
        writer: Writer,
    ) -> Result<String, CellFault> {
        let Some((section, has_sign)) = self.section(value, writer) else {
            return self.with_certain_sign(self.without_section(value, writer), value, writer);
        };
        let text = if section.is_date() {
            date::show(section, value, epoch, writer)?
        } else {
            let value = if has_sign { value } else { value.abs() };
            let text = number::show(section, value, writer).ok_or(CellFault::Format)?;
            self.with_certain_sign(text, value, writer)?
        };
        Ok(section.locale.with_own_digits(text))
    }

    pub(crate) fn shows_gregorian_date(&self, value: f64, writer: Writer) -> bool {
        self.section(value, writer).is_some_and(|(section, _)| {
            section.locale.calendar == calendar::Calendar::Gregorian
                && date::shows_date(&section.tokens)
        })
    }

    /// Returns `None` if the format leaves texts as they are.
    pub(crate) fn text(&self, text: &str) -> Option<String> {
        let mut shown = String::new();
        for token in &self.text.as_ref()?.tokens {
            match token {
                // A longer row is refused anyway.
                Token::Text | Token::General if shown.len() <= MAX_ROW_BYTES => shown += text,
                other => shown.extend(other.character()),
            }
        }
        Some(shown)
    }

    /// LibreOffice drops the minus sign of a number that fails the first condition.
    fn with_certain_sign(
        &self,
        text: String,
        value: f64,
        writer: Writer,
    ) -> Result<String, CellFault> {
        let first = self.numbers.first().and_then(|section| section.condition);
        let is_dropped = writer != Writer::Excel && first.is_some_and(|it| !it.holds(value));
        if is_dropped && value < 0.0 && text.starts_with('-') {
            return Err(CellFault::Format);
        }
        Ok(text)
    }

    /// Only Excel applies a format for texts, such as `"No. "@`, to a number. A calling code stays
    /// in any case: without it, the phone number could be that of a stranger.
    fn without_section(&self, value: f64, writer: Writer) -> String {
        let plain = plain_number(value);
        let is_of_phone = |it: char| it == '+' || it.is_ascii_digit();
        let has_code = || self.text("").is_some_and(|it| it.contains(is_of_phone));
        let applies = self.numbers.is_empty() && (writer == Writer::Excel || has_code());
        self.text(&plain).filter(|_| applies).unwrap_or(plain)
    }

    /// Returns the section for a value, and whether it needs a minus sign. A section that is only
    /// for negative numbers has its own, or brackets.
    fn section(&self, value: f64, writer: Writer) -> Option<(&Section, bool)> {
        let count = self.numbers.len();
        let fits = |(index, section): &(usize, &Section)| match (section.condition, index, count) {
            (Some(condition), ..) => condition.holds(value),
            (None, 0, 2) => value >= 0.0,
            (None, 0, 3) => value > 0.0,
            (None, 1, 3) => value < 0.0,
            (None, ..) => true,
        };
        let (index, section) = self.numbers.iter().enumerate().find(fits)?;
        let is_for_negatives = match (section.condition, self.numbers[0].condition) {
            (Some(own), _) if writer != Writer::Excel && index == 0 && own.bound < 0.0 => false,
            (Some(own), _) => own.bound <= 0.0 && !(own.accepts)(Ordering::Greater),
            (None, Some(first)) if count == 2 => first.bound == 0.0 && first.holds(1.0),
            (None, _) => index == 1,
        };
        Some((section, !is_for_negatives))
    }
}

//! Cells whose text must not appear in a message.
//!
//! A cell that Zajil cannot show gets an error value, as a failed formula does in a spreadsheet. So
//! it is still refused after its row has been through `refused.csv`.
//!
//! Zajil's own error values are `#NO_RESULT!`, `#CALENDAR!`, `#NO_DATE!` and `#FORMAT!`. A row that
//! needs such a cell is refused even if the placeholder has a default.

use zajil_model::problem::{self, Problem};

/// Results of failed formulas in Excel, LibreOffice and Google Sheets. CSV files have them in the
/// language of the program.
#[rustfmt::skip]
const ERROR_VALUES: &[&str] = &[
    "#N/A", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NULL!", "#NUM!", "#ERROR!", "#SPILL!",
    "#CALC!", "#FIELD!", "#BLOCKED!", "#CONNECT!", "#BUSY!", "#UNKNOWN!", "#EXTERNAL!", "#PYTHON!",
    "#TIMEOUT!", "#GETTING_DATA", "#FMT",
    // German, Dutch, French, Italian
    "#NV", "#BEZUG!", "#WERT!", "#ZAHL!", "#ÜBERLAUF!", "#N/B", "#VERW!", "#WAARDE!", "#DEEL/0!",
    "#NAAM?", "#GETAL!", "#VALEUR!", "#NOM?", "#NOMBRE!", "#NUL!", "#RIF!", "#VALORE!",
    // Spanish, Portuguese
    "#N/D", "#¡REF!", "#¡VALOR!", "#¡DIV/0!", "#¿NOMBRE?", "#¡NUM!", "#¡NULO!", "#VALOR!", "#NOME?",
    "#NÚM!", "#NULO!",
    // Turkish, Russian
    "#YOK", "#BAŞV!", "#DEĞER!", "#SAYI/0!", "#AD?", "#SAYI!", "#Н/Д", "#ССЫЛКА!", "#ЗНАЧ!",
    "#ДЕЛ/0!", "#ИМЯ?", "#ЧИСЛО!",
];

/// The date 0 in the CSV files of Excel, and of other spreadsheets.
#[rustfmt::skip]
const ZERO_DATES: [&str; 9] = [
    "1/0/1900", "01/00/1900", "00/01/1900", "00.01.1900", "1900-01-00",
    "12/30/1899", "30/12/1899", "30.12.1899", "1899-12-30",
];

/// Reason why a cell has no text for a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CellFault {
    /// A formula has failed.
    ErrorValue,
    /// A library wrote a formula, and no spreadsheet has calculated it.
    NoResult,
    /// The calendar of a date is not known, or not the same on every computer.
    Calendar,
    /// The number format is not understood, does not fit the value, or may hide its minus sign.
    Format,
    /// A date is 0, as after the lookup of an empty cell.
    NoDate,
}

impl CellFault {
    /// Returns why a row is refused that needs such a cell from `column`.
    pub fn problem(self, column: &str) -> Problem {
        match self {
            Self::ErrorValue | Self::NoResult => problem::cell_formula(column, self.reason()),
            Self::Calendar | Self::NoDate => problem::cell_date(column, self.reason()),
            Self::Format => problem::cell_format(column, self.reason()),
        }
    }

    /// Completes a sentence that begins with a cell or a field, without a full stop.
    pub const fn reason(self) -> Problem {
        match self {
            Self::ErrorValue => problem::cell_error_value(),
            Self::NoResult => problem::cell_without_result(),
            Self::Calendar => problem::cell_calendar(),
            Self::Format => problem::cell_not_shown(),
            Self::NoDate => problem::cell_day_zero(),
        }
    }

    /// Returns the fault for which the text of a cell stands.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        if let Some(code) = text.strip_prefix("Err:") {
            return matches!(code.parse(), Ok(500..600_u16)).then_some(Self::ErrorValue);
        }
        if ZERO_DATES.contains(&text) {
            return Some(Self::NoDate);
        }
        if !text.starts_with('#') {
            return None;
        }
        // Excel fills a cell with these if it cannot show its value.
        if text.starts_with("###") && text.bytes().all(|byte| byte == b'#') {
            return Some(Self::Format);
        }
        let mut own = [Self::NoResult, Self::Calendar, Self::Format, Self::NoDate].into_iter();
        own.find(|fault| fault.text() == text)
            .or_else(|| ERROR_VALUES.contains(&text).then_some(Self::ErrorValue))
    }

    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::ErrorValue => "#ERROR!",
            Self::NoResult => "#NO_RESULT!",
            Self::Calendar => "#CALENDAR!",
            Self::Format => "#FORMAT!",
            Self::NoDate => "#NO_DATE!",
        }
    }
}

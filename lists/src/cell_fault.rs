//! Cells whose text must not appear in a message.
//!
//! A cell that Zajil cannot show gets an error value, as a failed formula does in a spreadsheet. So
//! it is still refused after its row has been through `refused.csv`.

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

/// Reason why a cell has no text for a message. Its message completes "The cell …".
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CellFault {
    /// A formula has failed.
    #[error("has an error value: correct its formula, or type the value")]
    ErrorValue,
    /// A library wrote a formula, and no spreadsheet has calculated it.
    #[error(
        "has a formula without a result: open the workbook in a spreadsheet, recalculate it, \
         and save it"
    )]
    NoResult,
    /// The calendar of a date is not known, or not the same on every computer.
    #[error(
        "has a date in a calendar that is unknown or differs between programs: format it as \
         Gregorian, save it as Umm al-Qura with Excel, or save the list as `CSV UTF-8`"
    )]
    Calendar,
    /// The number format is not understood, does not fit the value, or may hide its minus sign.
    #[error(
        "cannot be shown in its number format: choose another one, or save the list as `CSV UTF-8`"
    )]
    Format,
    /// A date is 0, as after the lookup of an empty cell.
    #[error("has the date 0, which stands for an empty cell: type the date, or empty the cell")]
    NoDate,
}

impl CellFault {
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

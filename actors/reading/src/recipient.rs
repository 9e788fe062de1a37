//! Reads the recipient of a row, with the calling code that another column may have.

use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::problem::{self, Problem};

/// A cell that has a calling code, or may have one.
#[derive(Debug)]
pub(super) struct CodeCell<'r> {
    pub(super) column: &'r str,
    pub(super) is_certain: bool,
    pub(super) text: &'r str,
}

/// `alone` reads the text without the calling code of any column. The error completes the
/// sentence "The recipient field …".
pub(super) fn read(
    text: &str,
    codes: &[CodeCell<'_>],
    alone: &dyn Fn() -> Result<Address, Problem>,
) -> Result<Address, Problem> {
    if text.is_empty() {
        return Err(problem::required());
    }
    if codes.is_empty() || !Phone::is_national(text) {
        return alone();
    }
    let is_certain = |code: &&CodeCell<'_>| code.is_certain;
    let joined = |code: &CodeCell<'_>| Phone::read_with_code(text, code.text).map(Address::Phone);
    if let Some(first) = codes.iter().find(is_certain) {
        let mut readings = codes.iter().filter(is_certain).filter_map(joined);
        let agreed = readings
            .next()
            .filter(|first| readings.all(|other| other == *first));
        return agreed.ok_or_else(|| problem::phone_code_differs(first.column));
    }
    let alone = alone();
    let contradicts = |code: &&CodeCell<'_>| {
        joined(code).is_some_and(|address| alone.as_ref().ok() != Some(&address))
    };
    codes
        .iter()
        .find(contradicts)
        .map_or(alone, |code| Err(problem::phone_code_column(code.column)))
}

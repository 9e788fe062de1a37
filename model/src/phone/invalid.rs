//! Errors for texts that are not valid phone numbers.

use super::calling_code::lengths_in_words;
use super::written::MAX_TEXT;
use super::{Country, Phone};

/// Reason why a text is not a phone number.
///
/// The message completes a sentence that begins with the name of the field: "The recipient field
/// must start with + …".
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPhone {
    #[error("must not be empty: write it like +966501234567")]
    Empty,
    /// The text consists of digits only.
    #[error("must start with + and the country code, like +966501234567")]
    MissingPlus,
    /// There is a 0 where the country code begins, as in `+0…`, `00966…` or a national number.
    #[error("must have the country code after the + and no 0 before it, like +966501234567")]
    LeadingZero,
    /// There is a character other than the first `+` and digits.
    #[error("must not contain {0:?}: after the + only the digits 0 to 9 are allowed")]
    BadCharacter(char),
    #[error("must have at least 7 digits after the +; it has {0}")]
    TooShort(usize),
    #[error("must have at most 15 digits after the +; it has {0}")]
    TooLong(usize),
    #[error(
        "was changed to scientific notation by a spreadsheet and its digits are lost: format the \
         column as text and export it again"
    )]
    Spreadsheet,
    /// The text is longer than a number with all its separators can be.
    #[error("must be one phone number: the text is longer than {MAX_TEXT} bytes")]
    TooMuchText,
    /// There is a character that no notation of phone numbers has.
    #[error("must be a phone number like +966501234567, without {0:?}")]
    Unreadable(char),
    /// The text has two numbers, as some address books export them.
    #[error("must be one phone number, but holds two: keep one of them")]
    TwoNumbers,
    /// The number has an extension, which messages cannot reach.
    #[error("must not have an extension: write the number only, like +966501234567")]
    Extension,
    /// The number has no calling code, and no country is set.
    #[error(
        "must start with + and the country code, like +966501234567; to send to numbers without \
         them, set country, like SA"
    )]
    NoCountry,
    #[error("must start with a country code that exists: there is none that begins +{0}")]
    UnknownCode(u16),
    #[error("must have {} digits after +{code}; it has {digits}", lengths_in_words(*code))]
    WrongLength {
        code: u16,
        /// Number of digits after the calling code.
        digits: u32,
    },
    /// There is a 0 for calls within the country, and the number does not exist without it, either.
    #[error("must not have a 0 after +{0}: check the number")]
    TrunkZero(u16),
    /// The number does not exist in this country. If its first digits are read as a calling code,
    /// it does not exist in another country, either.
    #[error(
        "must be a phone number of the country {0}: check its digits, or write it with + and the \
         country code, like +966501234567"
    )]
    NotInCountry(Country),
    /// The digits are one number within the country, and another one behind a plus.
    #[error("must start with + and the country code, because it can mean {0} or {1}")]
    TwoReadings(Phone, Phone),
}

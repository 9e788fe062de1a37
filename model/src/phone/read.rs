//! Parser for phone numbers in the notations that people and spreadsheets use.

use rlibphonenumber::{PHONE_NUMBER_UTIL, PhoneNumber, PhoneNumberType};

use super::calling_code::{self, Parts};
use super::written::Written;
use super::{Country, InvalidPhone, Phone, fault, number};

impl Phone {
    /// Parses a number that contains the separators, digits and prefixes that people and
    /// spreadsheets use.
    ///
    /// Without a plus or 00, the number belongs to `country`. Parsing takes nanoseconds for E.164,
    /// and microseconds for other notations.
    ///
    /// # Errors
    /// The number is impossible, or the text contains several numbers.
    pub fn read(text: &str, country: Option<Country>) -> Result<Self, InvalidPhone> {
        let clean = text
            .strip_prefix('+')
            .and_then(|digits| number(digits.as_bytes()));
        match clean {
            Some(phone) if calling_code::check(phone).is_ok() => Ok(phone),
            _ => read_written(text, country),
        }
    }
}

/// Parses any notation, including E.164.
#[cold]
pub(super) fn read_written(text: &str, country: Option<Country>) -> Result<Phone, InvalidPhone> {
    let written = Written::scan(text)?;
    let digits = written.digits.as_str();
    if digits.is_empty() && !written.has_plus {
        return Err(InvalidPhone::Empty);
    }
    if !written.has_plus && !digits.starts_with("00") {
        let country = country.ok_or(InvalidPhone::NoCountry)?;
        return national(digits, country);
    }
    let phone = international(digits);
    // Some people write (0) after the calling code even if the country has no such prefix. So try
    // the number without the 0.
    match (&phone, written.bracketed_zero) {
        (Err(_), Some(at)) => {
            let without = [&digits[..at], &digits[at + 1..]].concat();
            international(&without).or(phone)
        }
        _ => phone,
    }
}

/// Parses digits that begin with a calling code, or with 00 and a calling code.
pub(super) fn international(digits: &str) -> Result<Phone, InvalidPhone> {
    let digits = digits.strip_prefix("00").unwrap_or(digits);
    let phone = number(digits.as_bytes()).ok_or_else(|| fault(&format!("+{digits}"), true))?;
    match calling_code::check(phone) {
        Ok(()) => Ok(phone),
        Err(error) => without_prefix(phone).ok_or(error),
    }
}

/// Removes the prefix for calls within the country if it stands after the calling code by mistake.
fn without_prefix(phone: Phone) -> Option<Phone> {
    let parsed = PHONE_NUMBER_UTIL.parse(phone.to_string(), None).ok()?;
    let stripped = Phone::parse(&parsed.to_string()).ok()?;
    // Some short numbers, for example toll-free ones, really begin with 0.
    let is_right =
        calling_code::check(stripped).is_ok() || (stripped == phone && is_assigned(phone));
    is_right.then_some(stripped)
}

/// Parses digits without an international prefix. They may begin with a calling code, but the
/// reading as a number of `country` takes precedence, because a person chose that country.
fn national(digits: &str, country: Country) -> Result<Phone, InvalidPhone> {
    let home = PHONE_NUMBER_UTIL.parse(digits, Some(country.region())).ok();
    let home = home.and_then(|parsed| Phone::parse(&parsed.to_string()).ok());
    home.filter(|phone| is_assigned(*phone))
        .or_else(|| {
            international(digits)
                .ok()
                .filter(|phone| is_assigned(*phone))
        })
        .ok_or(InvalidPhone::NotInCountry(country))
}

/// Returns whether the number is in a range that is in use.
pub(super) fn is_assigned(phone: Phone) -> bool {
    // The library knows only the current form of Mexican and Brazilian numbers. This is the form of
    // `duplicate_key`.
    let parts = Parts::of(phone.duplicate_key());
    parts.is_some_and(|parts| {
        PHONE_NUMBER_UTIL.get_number_type(&PhoneNumber::from(parts)) != PhoneNumberType::Unknown
    })
}

impl From<Parts> for PhoneNumber {
    fn from(parts: Parts) -> Self {
        let zeros = parts.leading_zeros();
        Self {
            country_code: parts.code().into(),
            national_number: parts.national,
            italian_leading_zero: (zeros > 0).then_some(true),
            number_of_leading_zeros: i32::try_from(zeros).ok().filter(|zeros| *zeros > 1),
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests;

//! Parsers for the values of fields, such as texts, numbers, times and phone numbers.
//!
//! Their errors end a sentence that begins with the field: "must be a string."

use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::str::FromStr;

use zajil_egress::Target;
pub use zajil_model::people::address::written::{read_address, read_chat};
use zajil_model::people::address::{Address, InvalidAddress};
use zajil_model::people::phone::{Country, InvalidPhone, Phone};
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Day, Timestamp};

use crate::json::{JsonValue, Member};
use crate::time::{self, parse_day};

/// Limit below which JSON numbers keep all digits: 2^53.
const EXACT: f64 = 9_007_199_254_740_992.0;

/// Reads a text of `min` to `max` characters (Unicode scalars).
pub fn text(min: usize, max: usize) -> impl FnOnce(JsonValue<'_>) -> Result<String, Problem> {
    move |value| {
        let JsonValue::Text(text) = value else {
            return Err(problem::not_a_string());
        };
        // A character takes 1 to 4 bytes, so most texts need not be counted.
        let short = text.len() <= max && text.len() >= min.saturating_mul(4);
        if !short {
            let length = text.chars().count();
            if length < min && min == 1 {
                return Err(problem::empty());
            }
            if length < min {
                return Err(problem::too_short(min));
            }
            if length > max {
                return Err(problem::too_long(max));
            }
        }
        Ok(text.into_owned())
    }
}

pub fn any_text(value: JsonValue<'_>) -> Result<String, Problem> {
    match value {
        JsonValue::Text(text) => Ok(text.into_owned()),
        _ => Err(problem::not_a_string()),
    }
}

/// Reads a URL. The error for a malformed one contains `example`.
pub(crate) fn url(example: &'static str) -> impl FnOnce(JsonValue<'_>) -> Result<Target, Problem> {
    move |value| {
        let url: Result<Target, _> = any_text(value)?.parse();
        url.map_err(|error| {
            if error == problem::not_a_url() {
                problem::url_like(error, example)
            } else {
                problem::with_stop(error)
            }
        })
    }
}

/// Reads a text. Accepts numbers and booleans, because many programs send them without quotes.
pub fn scalar(value: JsonValue<'_>) -> Result<String, Problem> {
    match value {
        JsonValue::Text(text) => Ok(text.into_owned()),
        JsonValue::Whole(number) => Ok(number.to_string()),
        JsonValue::Float(number) if number.abs() < EXACT => Ok(number.to_string()),
        JsonValue::Bool(flag) => Ok(flag.to_string()),
        JsonValue::Float(_) => Err(problem::number_too_long()),
        other => Err(problem::string_expected(other.kind())),
    }
}

/// Reads an array. PHP writes one that was filtered or sorted as an object with numbers as names.
pub fn list(value: JsonValue<'_>) -> Result<Vec<JsonValue<'_>>, Problem> {
    let is_item = |(name, _): &Member<'_>| name.parse::<u64>().is_ok();
    match value {
        JsonValue::List(items) => Ok(items),
        JsonValue::Object(members) if !members.is_empty() && members.iter().all(is_item) => {
            Ok(members.into_iter().map(|(_, item)| item).collect())
        }
        _ => Err(problem::not_an_array()),
    }
}

/// Reads an array of at most `max` items, each with `read`.
pub(crate) fn list_of<'a, T>(
    value: JsonValue<'a>,
    max: usize,
    read: impl FnMut(JsonValue<'a>) -> Result<T, Problem>,
) -> Result<Vec<T>, Problem> {
    let items = list(value)?;
    if items.len() > max {
        return Err(problem::too_many(max));
    }
    items.into_iter().map(read).collect()
}

/// Reads a boolean, also as forms and PHP write it.
pub fn boolean(value: JsonValue<'_>) -> Result<bool, Problem> {
    match scalar(value).as_deref() {
        Ok("true" | "1") => Ok(true),
        Ok("false" | "0") => Ok(false),
        _ => Err(problem::not_boolean()),
    }
}

/// Reads an integer from `min` to `max`, as a JSON number or a text of digits.
pub fn whole(min: i64, max: i64) -> impl FnOnce(JsonValue<'_>) -> Result<i64, Problem> {
    move |value| {
        let number = match value {
            JsonValue::Whole(number) => Some(number),
            JsonValue::Text(text) => text.parse().ok(),
            _ => None,
        };
        match number {
            Some(number) if (min..=max).contains(&number) => Ok(number),
            Some(_) => Err(problem::out_of_range(min, max)),
            None if max == i64::MAX => Err(problem::not_whole()),
            None => Err(problem::not_whole_in_range(min, max)),
        }
    }
}

pub fn number(range: RangeInclusive<f64>) -> impl FnOnce(JsonValue<'_>) -> Result<f64, Problem> {
    move |value| {
        let number = match value {
            JsonValue::Whole(number) => number as f64,
            JsonValue::Float(number) => number,
            JsonValue::Text(text) => {
                let number = text.parse().ok().filter(|number: &f64| number.is_finite());
                number.ok_or(problem::not_a_number())?
            }
            _ => return Err(problem::not_a_number()),
        };
        if range.contains(&number) {
            Ok(number)
        } else {
            Err(problem::out_of_range(range.start(), range.end()))
        }
    }
}

/// Reads an id, as a JSON number or a text of digits.
pub fn id<T: FromStr<Err = Problem>>(value: JsonValue<'_>) -> Result<T, Problem> {
    match value {
        JsonValue::Whole(number) => number.to_string().parse(),
        JsonValue::Text(text) => text.parse(),
        _ => return Err(problem::not_an_id()),
    }
    .map_err(problem::not_valid)
}

pub fn country(value: JsonValue<'_>) -> Result<Country, Problem> {
    let text = any_text(value)?;
    let country: Result<Country, _> = text.parse();
    country.map_err(problem::with_stop)
}

/// Reads the text of a phone number, which some programs send as an integer.
pub fn number_text(value: JsonValue<'_>) -> Result<Cow<'_, str>, Problem> {
    match value {
        JsonValue::Text(text) => Ok(text),
        JsonValue::Whole(digits @ 0..) => Ok(digits.to_string().into()),
        _ => Err(problem::phone_not_a_string()),
    }
}

/// Reads a phone number as people write it.
pub fn read_phone(text: &str, country: Option<Country>) -> Result<Phone, Problem> {
    Phone::read(text, country).or_else(|error| match read_address(text, country) {
        // An address may also be a number in a form that only older accounts have.
        Ok(Address::Phone(phone)) => Ok(phone),
        _ => Err(not_valid(error.into())),
    })
}

/// Reads a phone number or user id that selects stored data. Accepts more than [`read_address`]
/// does for new data: numbers that were valid when they were stored, and numbers without a plus
/// sign.
pub fn stored_address(text: &str, country: Option<Country>) -> Result<Address, Problem> {
    let text = text.trim();
    let other_form = || match text.strip_prefix('+') {
        Some(_) => Address::parse(text),
        None => Address::read(&format!("+{text}"), None),
    };
    let address = Address::read_chat(text, country);
    address.or_else(|error| match error {
        InvalidAddress::Phone(InvalidPhone::TwoReadings(..)) => Err(not_valid(error)),
        _ => other_form().map_err(|_| not_valid(error)),
    })
}

/// Like [`stored_address`], for a query. If the client did not encode the plus sign, it arrives as
/// a space.
pub fn address_filter(text: &str, country: Option<Country>) -> Result<Address, Problem> {
    let Some(digits) = text.strip_prefix(' ') else {
        return stored_address(text, country);
    };
    let with_plus = format!("+{digits}");
    Address::read(&with_plus, None)
        .or_else(|_| stored_address(text, country))
        .or_else(|error| Address::parse(&with_plus).map_err(|_| error))
}

fn not_valid(error: InvalidAddress) -> Problem {
    problem::not_valid(error.into())
}

/// Reads a time in RFC 3339.
pub fn time(value: JsonValue<'_>) -> Result<Timestamp, Problem> {
    let JsonValue::Text(text) = value else {
        return Err(problem::time_not_a_string());
    };
    time::parse(&text).ok_or(problem::not_a_time())
}

pub fn day(value: JsonValue<'_>) -> Result<Day, Problem> {
    let JsonValue::Text(text) = value else {
        return Err(problem::not_a_day());
    };
    parse_day(&text).ok_or(problem::not_a_day())
}

pub fn choice<T: Copy>(
    words: &[(&'static str, T)],
) -> impl FnOnce(JsonValue<'_>) -> Result<T, Problem> {
    move |value| {
        let entry = match &value {
            JsonValue::Text(text) => words.iter().find(|(word, _)| word == text),
            _ => return Err(problem::not_a_string()),
        };
        entry.map(|(_, meaning)| *meaning).ok_or_else(|| {
            let list: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            problem::not_a_choice(list.join(", "))
        })
    }
}

/// Reads the name of a number, or its id as an integer or a text of digits.
pub fn instance(value: JsonValue<'_>) -> Result<String, Problem> {
    match value {
        JsonValue::Text(text) if text.is_empty() => Err(problem::required()),
        JsonValue::Text(text) => Ok(text.into_owned()),
        JsonValue::Whole(number) if number >= 0 => Ok(number.to_string()),
        _ => Err(problem::not_an_instance()),
    }
}

/// Reads an object of texts, in the order of the document. Leaves out members that are null. The
/// items of an array get the names `1`, `2` and so on.
pub(crate) fn pairs(value: JsonValue<'_>) -> Result<Vec<(String, String)>, Problem> {
    let members = match value {
        JsonValue::Object(members) => members,
        JsonValue::List(items) => (1_u32..)
            .map(|number| number.to_string().into())
            .zip(items)
            .collect(),
        _ => return Err(problem::not_an_object_of_strings()),
    };
    let present = members
        .into_iter()
        .filter(|(_, value)| *value != JsonValue::Null);
    let pair = |(name, value): (Cow<'_, str>, JsonValue<'_>)| match scalar(value) {
        Ok(text) => Ok((name.into_owned(), text)),
        Err(error) => Err(problem::member_not_a_string(name, error)),
    };
    present.map(pair).collect()
}

#[cfg(test)]
mod tests {
    use zajil_model::problem::code;

    use super::*;

    #[test]
    fn text_length_is_measured_in_characters() {
        let arabic = || JsonValue::Text("زاجل".into());

        assert!(text(1, 4)(arabic()).is_ok());
        assert!(text(1, 3)(arabic()).is_err());
        assert_eq!(
            text(1, 3)(JsonValue::Text("".into())),
            Err(problem::empty())
        );
        assert_eq!(
            text(1, 3)(JsonValue::Whole(1)),
            Err(problem::not_a_string())
        );
    }

    #[test]
    fn error_of_limited_integer_names_its_range() {
        let error = |max| whole(1, max)(JsonValue::Text("all".into())).unwrap_err();

        assert_eq!(error(200), problem::not_whole_in_range(1, 200));
        assert_eq!(error(i64::MAX), problem::not_whole());
    }

    #[test]
    fn unquoted_values_become_texts() {
        let body = br#"{"order":4711,"price":19.5,"new":true,"note":null,"name":"Sara"}"#;
        let values = pairs(crate::json::parse(body).unwrap()).unwrap();

        let shown: Vec<String> = values
            .iter()
            .map(|(name, text)| format!("{name}={text}"))
            .collect();
        assert_eq!(shown, ["order=4711", "price=19.5", "new=true", "name=Sara"]);
        for body in [r#"{"id":12345678901234567890}"#, r#"{"id":[1]}"#] {
            let error = pairs(crate::json::parse(body.as_bytes()).unwrap()).unwrap_err();
            assert!(
                error.code() == code::WRONG_TYPE && error.value("name") == Some("id"),
                "{error}"
            );
        }
    }

    #[test]
    fn instance_is_an_id_or_a_name() {
        assert_eq!(instance(JsonValue::Whole(12)), Ok("12".to_owned()));
        assert_eq!(instance(JsonValue::Text("12".into())), Ok("12".to_owned()));
        assert_eq!(
            instance(JsonValue::Text("12a".into())),
            Ok("12a".to_owned())
        );
        assert!(instance(JsonValue::Text("".into())).is_err());
        assert!(instance(JsonValue::Whole(-1)).is_err());
        assert!(instance(JsonValue::Bool(true)).is_err());
    }

    #[test]
    fn invalid_choice_lists_the_valid_ones() {
        let error =
            choice(&[("high", 1), ("normal", 2)])(JsonValue::Text("low".into())).unwrap_err();

        assert_eq!(error, problem::not_a_choice("high, normal"));
    }
}

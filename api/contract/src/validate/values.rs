//! Value types for the fields of request bodies, such as a text with a maximum length. Each type
//! checks its input.

use zajil_lists::Language;
use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::typed::{FromMember, FromValue};

/// A text of `MIN` to `MAX` characters.
#[derive(Debug, Default)]
pub struct Text<const MIN: usize, const MAX: usize>(pub String);

/// An integer from `MIN` to `MAX`, as a JSON number or a text of digits.
#[derive(Clone, Copy, Debug, Default)]
pub struct Whole<const MIN: i64, const MAX: i64>(pub i64);

/// A text that the `model` crate validates later. An absent text is read as an empty one.
#[derive(Debug, Default)]
pub struct TextOrEmpty(pub String);

/// A text that may be written as a number or a boolean.
#[derive(Debug, Default)]
pub struct Scalar(pub String);

/// Id or name of an instance or account.
#[derive(Debug, Default)]
pub struct IdOrName(pub String);

/// A phone number or user id as the client wrote it. It is parsed later, because that needs the
/// default country.
#[derive(Debug, Default)]
pub struct WrittenAddress(pub String);

impl<const MIN: usize, const MAX: usize> FromValue for Text<MIN, MAX> {
    const KEEPS_EMPTY: bool = MIN == 0;

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::text(MIN, MAX)(value).map(Self)
    }
}

impl<const MIN: i64, const MAX: i64> FromValue for Whole<MIN, MAX> {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::whole(MIN, MAX)(value).map(Self)
    }
}

impl FromMember for TextOrEmpty {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        Option::<String>::from_member(value).map(|text| Self(text.unwrap_or_default()))
    }
}

impl FromValue for Scalar {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::scalar(value).map(Self)
    }
}

impl FromValue for IdOrName {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::instance(value).map(Self)
    }
}

impl FromValue for WrittenAddress {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Ok(Self(field::number_text(value)?.into_owned()))
    }
}

impl FromValue for String {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::any_text(value)
    }
}

impl FromValue for bool {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::boolean(value)
    }
}

impl FromValue for i64 {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::whole(Self::MIN, Self::MAX)(value)
    }
}

impl FromValue for f64 {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::number(Self::MIN..=Self::MAX)(value)
    }
}

impl FromValue for Country {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::country(value)
    }
}

impl FromValue for Language {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Self::named(&field::any_text(value)?).ok_or(problem::unknown_list_language())
    }
}

impl FromValue for Timestamp {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::time(value)
    }
}

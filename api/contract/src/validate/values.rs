//! Value types for the fields of request bodies, such as a text with a maximum length. Each type
//! checks its input.

use std::ops::Deref;

use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_lists::Language;
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Day, Timestamp};

use crate::json::JsonValue;
use crate::schema;
use crate::validate::typed::{FromMember, FromValue};
use crate::validate::{FieldSchema, ObjectReader, field};

/// A text of `MIN` to `MAX` characters.
#[derive(Debug, Default)]
pub struct Text<const MIN: usize, const MAX: usize>(pub String);

/// An integer of the type `T` from `MIN` to `MAX`, as a JSON number or a text of digits.
#[derive(Clone, Copy, Debug, Default)]
pub struct Whole<T, const MIN: i64, const MAX: i64>(pub T);

/// An integer from 0 on, with no limit of its own.
pub type Count = Whole<u64, 0, { i64::MAX }>;

/// A text that the `model` crate validates later. An absent text is read as an empty one.
#[derive(Debug, Default)]
pub struct TextOrEmpty(pub String);

/// A text that may be written as a number or a boolean.
#[derive(Debug, Default)]
pub struct Scalar(pub String);

/// Id or name of a number or account.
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

impl<T: TryFrom<i64> + PartialSchema, const MIN: i64, const MAX: i64> FromValue
    for Whole<T, MIN, MAX>
{
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let number = T::try_from(field::whole(MIN, MAX)(value)?);
        number
            .map(Self)
            .map_err(|_| problem::out_of_range(MIN, MAX))
    }

    fn value_schema() -> RefOr<Schema> {
        T::schema()
    }
}

impl<const MIN: usize, const MAX: usize> Deref for Text<MIN, MAX> {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl Deref for IdOrName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl FromMember for TextOrEmpty {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        Self(<Option<String> as FromMember>::take(form, name).unwrap_or_default())
    }

    fn describe() -> FieldSchema {
        String::describe()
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

    fn value_schema() -> RefOr<Schema> {
        Self::schema()
    }
}

impl FromValue for i64 {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::whole(Self::MIN, Self::MAX)(value)
    }

    fn value_schema() -> RefOr<Schema> {
        Self::schema()
    }
}

impl FromValue for f64 {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::number(Self::MIN..=Self::MAX)(value)
    }

    fn value_schema() -> RefOr<Schema> {
        Self::schema()
    }
}

impl FromValue for Country {
    const EXAMPLE: Option<&str> = Some("SA");

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::country(value)
    }
}

impl FromValue for Language {
    const EXAMPLE: Option<&str> = Some("pt-BR");

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Self::named(&field::any_text(value)?).ok_or(problem::unknown_list_language())
    }
}

impl FromValue for Timestamp {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::time(value)
    }

    fn value_schema() -> RefOr<Schema> {
        schema::text("date-time")
    }
}

impl FromValue for Day {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::day(value)
    }

    fn value_schema() -> RefOr<Schema> {
        schema::text("date")
    }
}

/// Lets a request choose a value of an enum by its word. The literal is the name of the enum in the
/// OpenAPI documents, which [`words::lists`](crate::words::lists) must have. Without a name, the
/// documents describe the value as a string.
macro_rules! choice {
    ($type:ty, $($name:literal,)? $choices:path) => {
        impl $crate::validate::typed::FromValue for $type {
            fn from_value(
                value: $crate::json::JsonValue<'_>,
            ) -> Result<Self, zajil_model::problem::Problem> {
                $crate::validate::field::choice($choices)(value)
            }

            $(fn value_schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                $crate::schema::text($name)
            })?
        }
    };
}

pub(crate) use choice;

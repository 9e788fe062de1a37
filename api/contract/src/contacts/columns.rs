//! The columns of contacts in requests and responses.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_lists::limits::MAX_COLUMNS;
use zajil_model::problem::{self, Problem};

use crate::json::{JsonValue, Member};
use crate::validate::field;
use crate::validate::typed::FromValue;

/// Texts by the names of their columns: a JSON object that keeps its order. In a request, `null`
/// becomes an empty text, which removes the column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContactColumns(pub Vec<(String, String)>);

/// The parameter `skip_columns`.
#[derive(Clone, Debug, Default)]
pub struct SkippedColumns(pub Vec<String>);

impl FromValue for ContactColumns {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let JsonValue::Object(members) = value.or_empty_object() else {
            return Err(problem::not_an_object_of_strings());
        };
        // A change may remove all columns of one list, and add those of another.
        if members.len() > 2 * MAX_COLUMNS {
            return Err(problem::too_many(2 * MAX_COLUMNS));
        }
        let read = |(name, value): Member<'_>| match value.present().map(field::scalar) {
            Some(Err(error)) => Err(problem::member_not_a_string(name, error)),
            Some(Ok(text)) => Ok((name.trim().to_owned(), text.trim().to_owned())),
            None => Ok((name.trim().to_owned(), String::new())),
        };
        let columns = members.into_iter().map(read);
        columns.collect::<Result<_, _>>().map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        BTreeMap::<String, String>::schema()
    }
}

impl Serialize for ContactColumns {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, text)| (name, text)))
    }
}

impl<'de> Deserialize<'de> for ContactColumns {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(InOrder)
    }
}

impl FromValue for SkippedColumns {
    const IS_LIST: bool = true;

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::list_of(value, MAX_COLUMNS, field::any_text).map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        Vec::<String>::schema()
    }
}

struct InOrder;

impl<'de> Visitor<'de> for InOrder {
    type Value = ContactColumns;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of texts")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<ContactColumns, A::Error> {
        let columns = std::iter::from_fn(|| members.next_entry::<String, String>().transpose());
        columns.collect::<Result<_, _>>().map(ContactColumns)
    }
}

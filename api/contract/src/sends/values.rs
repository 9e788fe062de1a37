//! Value types for the fields of requests that send messages. Each type checks its input.

use std::collections::BTreeMap;

use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_model::message::{Lane, OnAmbiguous, Purpose, limits};
use zajil_model::problem::{self, Problem};

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::typed::FromValue;
use crate::validate::values::{Whole, choice};
use crate::words;

pub const PRIORITIES: &[(&str, Lane)] = &[("high", Lane::High), ("normal", Lane::Normal)];

pub const PURPOSES: &[(&str, Purpose)] = &[
    ("marketing", Purpose::Marketing),
    ("service", Purpose::Service),
];

/// Time to live in seconds.
pub type Ttl = Whole<u32, { limits::MIN_TTL_SECONDS as i64 }, { limits::MAX_TTL_SECONDS as i64 }>;

/// Text of a message.
#[derive(Debug)]
pub struct Content(pub String);

/// Values by the names of the variables.
#[derive(Clone, Debug, Default)]
pub struct Parameters(pub Vec<(String, String)>);

/// Id of the message to quote: written as its `message_key`, or as the `id` in it.
#[derive(Debug)]
pub struct ReplyTo(pub Box<str>);

#[derive(Debug)]
pub struct ClientRef(pub Box<str>);

impl FromValue for Content {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let text = field::text(0, limits::MAX_CONTENT)(value)?;
        if text.is_empty() {
            return Err(problem::required());
        }
        Ok(Self(text))
    }
}

impl FromValue for Parameters {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::pairs(value).map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        BTreeMap::<String, String>::schema()
    }
}

impl FromValue for ReplyTo {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let id = match value {
            JsonValue::Object(members) => {
                let id = members.into_iter().find(|(name, _)| name == "id");
                let id = id.ok_or(problem::key_without_id())?;
                field::any_text(id.1)?
            }
            other => field::any_text(other)?,
        };
        let most = limits::MAX_KEY_ID;
        if (1..=most).contains(&id.len()) {
            Ok(Self(id.into()))
        } else {
            Err(problem::wrong_length(most))
        }
    }
}

impl FromValue for ClientRef {
    const KEEPS_EMPTY: bool = true;

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let value = match value {
            JsonValue::Whole(number) => JsonValue::Text(number.to_string().into()),
            other => other,
        };
        let text = field::text(0, limits::MAX_CLIENT_REF)(value)?;
        Ok(Self(text.into_boxed_str()))
    }
}

choice!(Lane, "Priority", PRIORITIES);

choice!(OnAmbiguous, "OnAmbiguous", words::OnAmbiguous::CHOICES);

choice!(Purpose, "Purpose", PURPOSES);

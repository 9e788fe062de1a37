//! Value types for the fields of webhook requests. Each type checks its input.

use zajil_egress::Target;
use zajil_model::problem::{self, Problem};
use zajil_model::webhook::{EventKind, MAX_EVENTS_PER_POST, StatusEvents, WebhookFormat};
use zajil_transport::Secrets;

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::typed::FromValue;
use crate::words;

/// Replaces the values of headers in responses, because they are secret.
pub const HIDDEN: &str = "********";

/// URL to which the events of a webhook are posted.
#[derive(Debug)]
pub struct ReceiverUrl(pub Target);

/// Headers of a webhook by name.
#[derive(Debug, Default)]
pub struct Headers(pub Secrets);

/// Maximum number of events in a post.
#[derive(Debug)]
pub struct EventsPerPost(pub usize);

impl FromValue for ReceiverUrl {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::url("https://example.com/hook")(value).map(Self)
    }
}

impl FromValue for EventsPerPost {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let count = field::whole(1, MAX_EVENTS_PER_POST as i64)(value)?;
        Ok(Self(count as usize))
    }
}

impl FromValue for Headers {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let JsonValue::Object(members) = value.or_empty_object() else {
            return Err(problem::not_an_object_of_strings());
        };
        let mut headers = Secrets::default();
        for (name, value) in members {
            let JsonValue::Text(value) = value else {
                return Err(problem::header_not_a_string(name));
            };
            if value == HIDDEN {
                // The client may have copied the asterisks from a response.
                return Err(problem::header_hidden(name));
            }
            headers.set(&name, &*value);
        }
        Ok(Self(headers))
    }
}

impl FromValue for EventKind {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let word = field::any_text(value)?;
        Self::parse(&word).ok_or_else(|| {
            let words = Self::ALL.map(Self::label).join(", ");
            problem::not_a_choice(words)
        })
    }
}

impl FromValue for StatusEvents {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(words::StatusEvents::CHOICES)(value)
    }
}

impl FromValue for WebhookFormat {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(words::WebhookFormat::CHOICES)(value)
    }
}

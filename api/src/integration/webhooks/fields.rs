//! Parsers for the fields of webhook requests: URL, headers, event types and delivery ids.

use zajil_actors::media::Target;
use zajil_actors::webhooks::{DeliveryRef, EndpointError, read_headers};
use zajil_model::webhook::{EventKind, MAX_EVENTS_PER_POST, StatusEvents};
use zajil_transport::Secrets;

use crate::json::JsonValue;
use crate::state::ApiState;
use crate::validate::typed::FromValue;
use crate::validate::{FieldError, ValidationReport, field};

/// Replaces the values of headers in responses, because they are secret.
pub(super) const HIDDEN: &str = "********";

const STATUSES: &[(&str, StatusEvents)] = &[
    ("each", StatusEvents::Each),
    ("final", StatusEvents::Final),
    ("none", StatusEvents::None),
];

/// URL to which the events of a webhook are posted.
#[derive(Debug)]
pub(crate) struct ReceiverUrl(pub(crate) Target);

/// Headers of a webhook by name.
#[derive(Debug, Default)]
pub(crate) struct Headers(Secrets);

/// Maximum number of events in a post.
#[derive(Debug)]
pub(crate) struct EventsPerPost(pub(crate) usize);

impl ReceiverUrl {
    /// If `report` already has errors, also checks whether this node may post to the URL, so that
    /// the response lists all errors at once.
    ///
    /// If `report` has no errors, the URL is checked later, when the webhook is stored. A repeated
    /// request with an `Idempotency-Key` gets the stored response before that check, so it succeeds
    /// even if the host can no longer be resolved.
    pub(super) async fn check(&self, api: &ApiState, report: &mut ValidationReport) {
        if report.is_clean() {
            return;
        }
        let checked = api.engine.webhooks().check_url(&self.0).await;
        if let Err(EndpointError::Field { field, message }) = checked {
            report.add_sentence(field.to_owned(), message);
        }
    }
}

impl Headers {
    /// Reports the first header that cannot be used.
    pub(super) fn check(self, report: &mut ValidationReport) -> Secrets {
        if let Err(EndpointError::Field { field, message }) = read_headers(&self.0) {
            report.add_sentence(field.to_owned(), message);
        }
        self.0
    }
}

impl FromValue for ReceiverUrl {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::url("https://example.com/hook")(value).map(Self)
    }
}

impl FromValue for EventsPerPost {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let count = field::whole(1, MAX_EVENTS_PER_POST as i64)(value)?;
        Ok(Self(count as usize))
    }
}

impl FromValue for Headers {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let JsonValue::Object(members) = value.or_empty_object() else {
            return Err("must be an object of strings.".into());
        };
        let mut headers = Secrets::default();
        for (name, value) in members {
            let JsonValue::Text(value) = value else {
                return Err(format!("must be an object of strings: {name} is no string.").into());
            };
            if value == HIDDEN {
                // The client may have copied the asterisks from a response.
                let error = format!(
                    "must contain the value of {name}, not asterisks. Leave the field out to keep \
                     all headers."
                );
                return Err(error.into());
            }
            headers.set(&name, &*value);
        }
        Ok(Self(headers))
    }
}

impl FromValue for EventKind {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let word = field::any_text(value)?;
        Self::parse(&word).ok_or_else(|| {
            let words = Self::ALL.map(Self::label).join(", ");
            format!("must be one of: {words}.").into()
        })
    }
}

impl FromValue for StatusEvents {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::choice(STATUSES)(value)
    }
}

impl FromValue for DeliveryRef {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let id: Result<Self, _> = field::any_text(value)?.parse();
        id.map_err(|_| "must be the id of a delivery.".into())
    }
}

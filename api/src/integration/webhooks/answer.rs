//! Response of a webhook endpoint to a posted event, as the API shows it.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::webhooks::ResponseSummary;

/// How the URL of a webhook answered a post.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ReceiverAnswer {
    /// HTTP status. Only 2xx means that the event was accepted. `null` if there was no response.
    status: Option<u16>,
    /// Time until the response, in milliseconds.
    duration_ms: u32,
    /// Why there was no response.
    error: Option<Box<str>>,
    /// Beginning of the response. The log of deliveries has it for failures only.
    response: Option<Box<str>>,
}

impl ReceiverAnswer {
    pub(super) fn is_accepted(&self) -> bool {
        self.status
            .is_some_and(|status| (200..300).contains(&status))
    }
}

impl From<ResponseSummary> for ReceiverAnswer {
    fn from(summary: ResponseSummary) -> Self {
        let text = Some(summary.text).filter(|text| !text.is_empty());
        let (response, error) = match summary.status {
            Some(_) => (text, None),
            None => (None, text),
        };
        Self {
            status: summary.status,
            duration_ms: summary.duration_ms,
            error,
            response,
        }
    }
}

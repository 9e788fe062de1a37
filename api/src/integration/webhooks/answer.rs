//! Response of a webhook endpoint to a posted event, as the API shows it.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::webhooks::ResponseSummary;

/// How the URL of a webhook answered a post.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ReceiverAnswer {
    /// Whether the URL accepted the event.
    #[schema(required = false)]
    pub(super) accepted: bool,
    /// HTTP status. `null` if there was no response.
    status: Option<u16>,
    /// Time until the response, in milliseconds.
    duration_ms: u32,
    /// Why there was no response.
    error: Option<Box<str>>,
    /// Beginning of the response. The log of deliveries has it for failures only.
    response: Option<Box<str>>,
}

impl From<ResponseSummary> for ReceiverAnswer {
    fn from(summary: ResponseSummary) -> Self {
        let accepted = summary.is_accepted();
        let text = Some(summary.text).filter(|text| !text.is_empty());
        let (response, error) = match summary.status {
            Some(_) => (text, None),
            None => (None, text),
        };
        Self {
            accepted,
            status: summary.status,
            duration_ms: summary.duration_ms,
            error,
            response,
        }
    }
}

//! Posts a body to a webhook endpoint over HTTP, and evaluates the response.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use http::header::{LOCATION, RETRY_AFTER};
use http::{HeaderMap, StatusCode};
use serde::{Deserialize, Serialize};
use zajil_egress::{Limits, PostResponse};
use zajil_model::problem::{Problem, ProblemCode};
use zajil_model::time::{Clock, Timestamp};
use zajil_model::webhooks::ReceiverResponse;

use super::EndpointClient;
use super::receiver::Receiver;

/// Time limit of a post. The specification of Standard Webhooks recommends 15 to 30 s.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Maximum size of a response that is stored for people: enough for the error message of a
/// framework.
const MAX_RESPONSE_BYTES: usize = 1_024;

/// Response of an endpoint to a post, as it is stored and shown to people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResponseSummary {
    /// HTTP status; `None` if there was no response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Beginning of the response, or the reason why there was none. The log of deliveries leaves it
    /// out for successes.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub text: Box<str>,
    /// The code of the reason why there was no response, if one was stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<Box<ProblemCode>>,
    pub duration_ms: u32,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_accepted_redirect: bool,
}

impl ResponseSummary {
    pub fn is_accepted(&self) -> bool {
        self.is_accepted_redirect
            || self
                .status
                .is_some_and(|status| (200..300).contains(&status))
    }
}

pub(super) struct PostResult {
    pub(super) summary: ResponseSummary,
    pub(super) response: ReceiverResponse,
    pub(super) took: Duration,
}

impl PostResult {
    /// Creates the result of a post that got no response. `reason` says why.
    pub(super) fn none(reason: &Problem, took: Duration) -> Self {
        Self {
            summary: ResponseSummary {
                status: None,
                text: reason.to_string().into(),
                code: Some(Box::new(reason.to_code())),
                is_accepted_redirect: false,
                duration_ms: millis(took),
            },
            response: ReceiverResponse::Unavailable { retry_after: None },
            took,
        }
    }

    fn of(posted: &PostResponse, accept_redirects: bool, took: Duration, now: Timestamp) -> Self {
        let is_accepted_redirect = accept_redirects && leads_to_result(posted.status);
        let (text, response) = if is_accepted_redirect {
            (String::new(), ReceiverResponse::Delivered)
        } else {
            (explain(posted), classify(posted, now))
        };
        let summary = ResponseSummary {
            status: Some(posted.status.as_u16()),
            text: text.into(),
            code: None,
            duration_ms: millis(took),
            is_accepted_redirect,
        };
        Self {
            summary,
            response,
            took,
        }
    }
}

/// Posts a body under a `webhook-id`.
pub(super) async fn post(
    client: &dyn EndpointClient,
    clock: &dyn Clock,
    receiver: &Receiver,
    (id, body): (String, Bytes),
) -> PostResult {
    let (now, begun) = (clock.now(), clock.mono());
    let headers = receiver.headers(&id, now, &body);
    let limits = Limits {
        timeout: TIMEOUT,
        max_response_bytes: MAX_RESPONSE_BYTES,
    };
    let posted = client.post(&receiver.url, headers, body, limits).await;
    let took = clock.mono().since(begun);
    match posted {
        Ok(response) => PostResult::of(&response, receiver.accept_redirects, took, clock.now()),
        Err(error) => PostResult::none(&error.problem(), took),
    }
}

/// Whether a status can mean that a post was processed. The other redirects say that it was not.
fn leads_to_result(status: StatusCode) -> bool {
    matches!(status, StatusCode::FOUND | StatusCode::SEE_OTHER)
}

/// Returns the body of a response, or for a redirect, where it leads and what to do.
fn explain(response: &PostResponse) -> String {
    let location = response.headers.get(LOCATION);
    let Some(location) = location.filter(|_| response.status.is_redirection()) else {
        return String::from_utf8_lossy(&response.body).into_owned();
    };
    let shown = &location.as_bytes()[..location.len().min(MAX_RESPONSE_BYTES)];
    let remedy = if leads_to_result(response.status) {
        "Set accept_redirects if the URL has stored the event, or else change the URL"
    } else {
        "Change the URL"
    };
    format!(
        "{remedy}. It redirects to {}",
        String::from_utf8_lossy(shown)
    )
}

fn millis(duration: Duration) -> u32 {
    u32::try_from(duration.as_millis()).unwrap_or(u32::MAX)
}

fn classify(response: &PostResponse, now: Timestamp) -> ReceiverResponse {
    let retry_after = match response.status {
        status if status.is_success() => return ReceiverResponse::Delivered,
        StatusCode::GONE => return ReceiverResponse::Gone,
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
            retry_after(&response.headers, now)
        }
        // Gateways report with 502, 504 and codes of their own that the receiver is down.
        status if status >= StatusCode::BAD_GATEWAY || status == StatusCode::REQUEST_TIMEOUT => {
            None
        }
        _ => return ReceiverResponse::Refused,
    };
    ReceiverResponse::Unavailable { retry_after }
}

/// Reads the header `Retry-After`: a number of seconds, or a date.
fn retry_after(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = httpdate::parse_http_date(value).ok()?;
    let since_1970 = date.duration_since(SystemTime::UNIX_EPOCH).ok()?;
    Some((Timestamp::default() + since_1970).since(now))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn classified(status: u16, retry_after: Option<&'static str>) -> ReceiverResponse {
        let mut headers = HeaderMap::new();
        if let Some(value) = retry_after {
            headers.insert(RETRY_AFTER, HeaderValue::from_static(value));
        }
        let response = PostResponse {
            status: StatusCode::from_u16(status).unwrap(),
            headers,
            body: Bytes::new(),
        };
        classify(&response, NOW)
    }

    const fn unavailable(seconds: Option<u64>) -> ReceiverResponse {
        let retry_after = match seconds {
            Some(seconds) => Some(Duration::from_secs(seconds)),
            None => None,
        };
        ReceiverResponse::Unavailable { retry_after }
    }

    #[test]
    fn only_success_counts_and_only_410_ends() {
        assert_eq!(classified(204, None), ReceiverResponse::Delivered);
        assert_eq!(classified(410, None), ReceiverResponse::Gone);
        for status in [301, 400, 404, 500] {
            assert_eq!(classified(status, None), ReceiverResponse::Refused);
        }
        for status in [408, 429, 502, 503, 504, 521] {
            assert_eq!(classified(status, None), unavailable(None), "{status}");
        }
    }

    #[test]
    fn throttling_endpoint_names_seconds_or_a_date() {
        assert_eq!(classified(429, Some("30")), unavailable(Some(30)));
        let date = "Fri, 15 Jan 2027 08:01:00 GMT";
        assert_eq!(classified(503, Some(date)), unavailable(Some(60)));
        assert_eq!(classified(503, Some("soon")), unavailable(None));
        assert_eq!(classified(502, Some("30")), unavailable(None));
    }
}

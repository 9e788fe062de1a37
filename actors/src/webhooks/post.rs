//! Posts a body to a webhook endpoint over HTTP, and evaluates the response.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use http::header::RETRY_AFTER;
use http::{HeaderMap, StatusCode};
use serde::{Deserialize, Serialize};
use zajil_egress::{Egress, Limits, PostResponse};
use zajil_model::time::{Clock, Timestamp};
use zajil_model::webhook::ReceiverResponse;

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
    pub duration_ms: u32,
}

impl ResponseSummary {
    /// Creates the result of a post that got no response. `reason` says why.
    pub(super) fn none(reason: &str, duration: Duration) -> Self {
        Self {
            status: None,
            text: reason.into(),
            duration_ms: millis(duration),
        }
    }
}

/// Posts a body. `id` is the same for every attempt.
pub(super) async fn post(
    egress: &Egress,
    clock: &dyn Clock,
    receiver: &Receiver,
    id: &str,
    body: Bytes,
) -> (ResponseSummary, ReceiverResponse) {
    let (now, begun) = (clock.now(), clock.mono());
    let headers = receiver.headers(id, now, &body);
    let limits = Limits {
        timeout: TIMEOUT,
        max_response_bytes: MAX_RESPONSE_BYTES,
    };
    let posted = egress.post(&receiver.url, headers, body, limits).await;
    let duration = clock.mono().since(begun);
    match posted {
        Ok(response) => {
            let summary = ResponseSummary {
                status: Some(response.status.as_u16()),
                text: String::from_utf8_lossy(&response.body).into(),
                duration_ms: millis(duration),
            };
            (summary, classify(&response, clock.now()))
        }
        Err(error) => {
            let summary = ResponseSummary::none(&error.to_string(), duration);
            (summary, ReceiverResponse::Failed { retry_after: None })
        }
    }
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
        _ => None,
    };
    ReceiverResponse::Failed { retry_after }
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

    const fn failed(seconds: Option<u64>) -> ReceiverResponse {
        let retry_after = match seconds {
            Some(seconds) => Some(Duration::from_secs(seconds)),
            None => None,
        };
        ReceiverResponse::Failed { retry_after }
    }

    #[test]
    fn only_success_counts_and_only_410_ends() {
        assert_eq!(classified(204, None), ReceiverResponse::Delivered);
        assert_eq!(classified(410, None), ReceiverResponse::Gone);
        for status in [301, 400, 404, 429, 500, 503] {
            assert_eq!(classified(status, None), failed(None), "{status}");
        }
    }

    #[test]
    fn throttling_endpoint_names_seconds_or_a_date() {
        assert_eq!(classified(429, Some("30")), failed(Some(30)));
        let date = "Fri, 15 Jan 2027 08:01:00 GMT";
        assert_eq!(classified(503, Some(date)), failed(Some(60)));
        assert_eq!(classified(503, Some("soon")), failed(None));
        assert_eq!(classified(500, Some("30")), failed(None));
    }
}

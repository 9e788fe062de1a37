//! Responses of a node, and the errors of requests.

use std::time::Duration;

use http::header::RETRY_AFTER;
use http::{Response, StatusCode};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use serde_json::Value;

use super::FileError;
use crate::exit::Failure;

/// Maximum size of a response. A page of 200 messages with the longest text is below 4 MiB.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// Name of the account header in the validation errors of the API.
const ACCOUNT_FIELD: &str = "X-Account";

/// `error_code` of requests whose outcome is unknown: the node may have carried them out.
const OUTCOME_UNKNOWN: &str = "outcome_unknown";

#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    #[error("no node responds at {at}; start one with `zajil serve`, or check the address")]
    Unreachable {
        at: String,
        source: hyper_util::client::legacy::Error,
    },
    #[error("{text}")]
    Refused {
        status: StatusCode,
        /// `error_code` of the response.
        code: String,
        /// `message` of the response. It repeats the first validation error.
        message: String,
        /// Description for people, with every validation error once.
        text: String,
        /// Validation errors as in the response.
        errors: Option<Box<Value>>,
        /// Value of the `Retry-After` header.
        retry_after: Option<Duration>,
    },
    /// The connection broke or the request timed out. The node may have carried out the request.
    #[error("no response from {at}; the request may have been carried out")]
    ResponseLost { at: String },
    #[error("{url} is not a Zajil node")]
    NotZajil { url: String },
    #[error("no secure connection to {at}: {reason}")]
    Tls { at: String, reason: String },
    #[error(
        "a proxy refused the request to {url} as too large; raise its limit, which nginx calls \
         client_max_body_size"
    )]
    TooLargeForProxy { url: String },
    /// The file to upload could not be read to its end.
    #[error(transparent)]
    File(FileError),
}

impl RequestError {
    /// Returns the `error_code` of the HTTP API that describes the error.
    pub fn code(&self) -> &str {
        match self {
            Self::Unreachable { .. } => "unavailable",
            Self::Refused { code, .. } => code,
            Self::ResponseLost { .. } => OUTCOME_UNKNOWN,
            Self::NotZajil { .. }
            | Self::Tls { .. }
            | Self::TooLargeForProxy { .. }
            | Self::File(_) => "failed",
        }
    }

    /// Whether the node refused a field, or a part of it.
    pub fn refuses(&self, field: &str) -> bool {
        let Self::Refused { errors, .. } = self else {
            return false;
        };
        let errors = errors.as_deref().and_then(Value::as_object);
        let mut paths = errors.into_iter().flat_map(|errors| errors.keys());
        paths.any(|path| path.split('.').next() == Some(field))
    }

    pub fn failure(&self) -> Failure {
        // Do not return `Unavailable`: it invites scripts to repeat the command, and a repeated
        // command could send a message twice.
        if self.code() == OUTCOME_UNKNOWN {
            return Failure::Other;
        }
        match self {
            Self::Unreachable { .. } => Failure::Unavailable,
            Self::Refused { status, .. } => failure_of(*status),
            Self::ResponseLost { .. }
            | Self::NotZajil { .. }
            | Self::Tls { .. }
            | Self::TooLargeForProxy { .. }
            | Self::File(_) => Failure::Other,
        }
    }
}

fn failure_of(status: StatusCode) -> Failure {
    match status {
        StatusCode::NOT_FOUND => Failure::NotFound,
        StatusCode::REQUEST_TIMEOUT
        | StatusCode::TOO_MANY_REQUESTS
        | StatusCode::SERVICE_UNAVAILABLE => Failure::Unavailable,
        status if status.is_client_error() => Failure::Refused,
        _ => Failure::Other,
    }
}

/// Response of a node, successful or not.
pub(super) struct Answer {
    status: StatusCode,
    retry_after: Option<Duration>,
    pub(super) body: Value,
}

impl Answer {
    pub(super) async fn read(
        url: &str,
        response: Response<Incoming>,
    ) -> Result<Self, RequestError> {
        let status = response.status();
        let retry_after = response
            .headers()
            .get(RETRY_AFTER)
            .and_then(|value| value.to_str().ok()?.parse().ok())
            .map(Duration::from_secs);
        let limited = http_body_util::Limited::new(response.into_body(), MAX_RESPONSE_BYTES);
        let body = limited
            .collect()
            .await
            .map_err(|_| RequestError::ResponseLost { at: url.to_owned() })?;
        let body = serde_json::from_slice(&body.to_bytes())
            .map_err(|_| foreign(status, url.to_owned()))?;
        Ok(Self {
            status,
            retry_after,
            body,
        })
    }

    /// Returns the body of a successful response.
    pub(super) fn success(self, url: &str) -> Result<Value, RequestError> {
        let Self {
            status,
            retry_after,
            body,
        } = self;
        if status.is_success() {
            return Ok(body);
        }
        let text = |name: &str| body[name].as_str().unwrap_or_default().to_owned();
        let (message, code, errors) = (text("message"), text("error_code"), &body["errors"]);
        let mut text = with_options(&describe(&message, &code, errors));
        if status == StatusCode::NOT_FOUND {
            text.push_str(&format!("\n  {url}"));
        }
        if errors.get(ACCOUNT_FIELD).is_some() {
            text.push_str("\n  choose one with --account, by id or name");
        }
        Err(RequestError::Refused {
            status,
            code,
            message,
            text,
            errors: (!errors.is_null()).then(|| Box::new(errors.clone())),
            retry_after,
        })
    }
}

/// Returns the error for a response that is not JSON, such as the error page of a proxy.
const fn foreign(status: StatusCode, url: String) -> RequestError {
    match status {
        StatusCode::PAYLOAD_TOO_LARGE => RequestError::TooLargeForProxy { url },
        // The proxy does not tell whether the node has received the request.
        StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => {
            RequestError::ResponseLost { at: url }
        }
        _ => RequestError::NotZajil { url },
    }
}

/// Replaces the names of fields in a sentence of the API by the options that set them.
pub fn with_options(text: &str) -> String {
    let options = [
        ("X-Account", "account"),
        ("account id", "account"),
        ("send at", "send-at"),
        ("start at", "start-at"),
        ("end at", "end-at"),
        ("expires at", "expires-at"),
        ("rate limit", "limit"),
    ];
    let named = |text: String, (field, option)| {
        text.replace(&format!("The {field} field"), &format!("--{option}"))
    };
    options
        .into_iter()
        .fold(text.replace("set country", "set --country"), named)
}

fn describe(message: &str, code: &str, errors: &Value) -> String {
    match &sentences(errors)[..] {
        [] => format!("{message} ({code})"),
        [only] => format!("{only} ({code})"),
        all => {
            let (count, lines) = (all.len(), all.join("\n  "));
            format!("the request has {count} errors ({code}):\n  {lines}")
        }
    }
}

/// Returns the texts of the validation errors. If a text does not contain the name of its field,
/// puts the path of the field before the text.
fn sentences(errors: &Value) -> Vec<String> {
    let mut sentences = Vec::new();
    for (path, texts) in errors.as_object().into_iter().flatten() {
        let names = [path.to_lowercase(), path.to_lowercase().replace('_', " ")];
        let texts = texts.as_array().into_iter().flatten();
        for sentence in texts.filter_map(Value::as_str) {
            let lower = sentence.to_lowercase();
            let is_named = names.iter().any(|name| lower.contains(name.as_str()));
            sentences.push(if is_named {
                sentence.to_owned()
            } else {
                format!("{path}: {sentence}")
            });
        }
    }
    sentences
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_validation_error_is_shown_once() {
        let url = "The url field is required.";
        let one = json!({ "url": [url] });
        let two = json!({ "messages.3.content": ["The content field is required."], "url": [url] });

        assert_eq!(
            describe(url, "validation", &one),
            "The url field is required. (validation)"
        );
        assert_eq!(
            describe(
                "The content field is required. (and 1 more error)",
                "validation",
                &two
            ),
            "the request has 2 errors (validation):\n  \
             messages.3.content: The content field is required.\n  \
             The url field is required."
        );
        assert_eq!(
            describe("Not found.", "not_found", &Value::Null),
            "Not found. (not_found)"
        );
    }

    #[test]
    fn refused_list_is_recognized_by_its_items() {
        let error = RequestError::Refused {
            status: StatusCode::UNPROCESSABLE_ENTITY,
            code: "validation".to_owned(),
            message: String::new(),
            text: String::new(),
            errors: Some(Box::new(json!({ "instances.0": ["It is unknown."] }))),
            retry_after: None,
        };

        assert!(error.refuses("instances") && !error.refuses("instance"));
    }
}

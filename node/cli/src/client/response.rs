//! Errors of requests to a node, and their texts for people.

use http::StatusCode;
use zajil_client::{Refusal, ReplyError};
use zajil_contract::envelope;
use zajil_contract::validate::FieldErrors;
use zajil_contract::words::ErrorCode;
use zajil_model::problem;

use super::FileError;
use crate::exit::Failure;

/// Name of the account header in the validation errors of the API.
const ACCOUNT_FIELD: &str = "X-Account";

/// `error_code` of errors for which the HTTP API has none.
const FAILED: &str = "failed";

#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    #[error("no node responds at {at}; start one with `zajil serve`, or check the address")]
    Unreachable {
        at: String,
        source: hyper_util::client::legacy::Error,
    },
    #[error("{text}")]
    Refused {
        refusal: Box<Refusal>,
        /// Description for people, with every validation error once.
        text: String,
    },
    /// The connection broke, the request timed out, or a proxy responded in place of the node.
    #[error("{}", lost_text(.at, .proxy.as_ref(), *.has_written))]
    ResponseLost {
        at: String,
        proxy: Option<StatusCode>,
        /// Whether this or an earlier request of the command may have changed something.
        has_written: bool,
    },
    #[error("this command needs the other address of the node: {0}")]
    MissingAddress(&'static str),
    #[error("{url} is not a Zajil node")]
    NotZajil { url: String },
    #[error(
        "cannot read the response from {url} ({cause}). Check the address, and use the version of \
         zajil that the node runs. If the command changes something, check before you repeat it"
    )]
    Unreadable {
        url: String,
        cause: serde_json::Error,
    },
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
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Unreachable { .. }
            | Self::ResponseLost {
                has_written: false, ..
            } => ErrorCode::Unavailable,
            Self::Refused { refusal, .. } => refusal.failure.error_code.clone(),
            Self::ResponseLost { .. } => ErrorCode::OutcomeUnknown,
            Self::MissingAddress(_) => "usage".into(),
            _ => FAILED.into(),
        }
    }

    pub fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Refused { refusal, .. } => Some(refusal),
            _ => None,
        }
    }

    /// Whether the node refused a field, or a part of it.
    pub fn refuses(&self, field: &str) -> bool {
        let errors = self
            .refusal()
            .and_then(|refusal| refusal.failure.errors.as_ref());
        let mut paths = errors.into_iter().flat_map(FieldErrors::keys);
        paths.any(|path| path.split('.').next() == Some(field))
    }

    /// Whether the same request can succeed later: the node restarts, a shard moves, or a limit was
    /// reached.
    pub fn is_transient(&self) -> bool {
        self.failure() == Failure::Unavailable || self.code() == ErrorCode::OutcomeUnknown
    }

    pub fn failure(&self) -> Failure {
        match self {
            // Do not return `Unavailable`: it invites scripts to repeat the command, and a repeated
            // command could send a message twice.
            _ if self.code() == ErrorCode::OutcomeUnknown => Failure::Other,
            Self::Unreachable { .. } | Self::ResponseLost { .. } => Failure::Unavailable,
            Self::MissingAddress(_) => Failure::Usage,
            Self::Refused { refusal, .. } => failure_of(refusal.status),
            _ => Failure::Other,
        }
    }

    pub const fn lost(at: String, has_written: bool) -> Self {
        Self::ResponseLost {
            at,
            proxy: None,
            has_written,
        }
    }

    pub fn of(error: ReplyError, url: String, has_written: bool) -> Self {
        match error {
            ReplyError::Refused(refusal) => Self::refused(refusal, &url),
            ReplyError::Interrupted => Self::lost(url, has_written),
            ReplyError::Foreign { status, cause } if !cause.is_data() => {
                foreign(status, url, has_written)
            }
            ReplyError::Foreign { status, cause } if status.is_success() => {
                Self::Unreadable { url, cause }
            }
            // A gateway has refused the request with JSON of its own.
            ReplyError::Foreign { status, .. } => Self::refused(bare_refusal(status), &url),
        }
    }

    fn refused(refusal: Box<Refusal>, url: &str) -> Self {
        let mut text = with_options(&describe(&refusal.failure));
        if refusal.status == StatusCode::NOT_FOUND {
            text.push_str(&format!("\n  {url}"));
        }
        let errors = refusal.failure.errors.as_ref();
        if errors.is_some_and(|errors| errors.contains_key(ACCOUNT_FIELD)) {
            text.push_str("\n  choose one with --account, by id or name");
        }
        Self::Refused { refusal, text }
    }
}

fn lost_text(at: &str, proxy: Option<&StatusCode>, has_written: bool) -> String {
    let advice = if has_written {
        "the request may have been carried out"
    } else {
        "nothing was changed, so check that the node runs, and repeat the command"
    };
    match proxy {
        Some(status) => format!("a proxy responded with {status} to {at}; {advice}"),
        None => format!("no response from {at}; {advice}"),
    }
}

fn bare_refusal(status: StatusCode) -> Box<Refusal> {
    let failure = envelope::Failure {
        success: false,
        message: status.to_string(),
        error_code: FAILED.into(),
        errors: None,
        causes: Vec::new(),
        expected_row: None,
    };
    Box::new(Refusal {
        status,
        failure,
        retry_after: None,
    })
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

/// Returns the error for a response that is not JSON, such as the error page of a proxy.
const fn foreign(status: StatusCode, url: String, has_written: bool) -> RequestError {
    match status {
        StatusCode::PAYLOAD_TOO_LARGE => RequestError::TooLargeForProxy { url },
        // The proxy does not tell whether the node has received the request.
        StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => {
            RequestError::ResponseLost {
                at: url,
                proxy: Some(status),
                has_written,
            }
        }
        _ => RequestError::NotZajil { url },
    }
}

/// Makes the sentences that refer to a second field name the option of the command.
/// [`crate::exit::describe_for`] replaces the name of the field that was refused.
pub fn with_options(text: &str) -> String {
    let sentences = [
        (
            problem::phone_needs_country(),
            problem::phone_needs_country_option(),
        ),
        (
            problem::required_without("template id"),
            problem::required_without("--template"),
        ),
        (
            problem::required_without("channel_template or template_id"),
            problem::required_without("--template"),
        ),
    ];
    sentences
        .iter()
        .fold(text.to_owned(), |text, (of_api, of_command)| {
            text.replace(&of_api.to_string(), &of_command.to_string())
        })
}

fn describe(failure: &envelope::Failure) -> String {
    let (message, code) = (&failure.message, &failure.error_code);
    match &failure.errors.as_ref().map_or_default(sentences)[..] {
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
fn sentences(errors: &FieldErrors) -> Vec<String> {
    let mut sentences = Vec::new();
    for (path, texts) in errors {
        let names = [path.to_lowercase(), path.to_lowercase().replace('_', " ")];
        for sentence in texts {
            let lower = sentence.to_lowercase();
            let is_named = names.iter().any(|name| lower.contains(name.as_str()));
            sentences.push(if is_named {
                sentence.clone()
            } else {
                format!("{path}: {sentence}")
            });
        }
    }
    sentences
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    impl RequestError {
        /// Returns a refusal with the message "No." and one validation error.
        pub(crate) fn sample(status: u16, code: ErrorCode, retry_after: Option<Duration>) -> Self {
            let mut refusal = bare_refusal(StatusCode::from_u16(status).unwrap());
            refusal.failure = failure(code, &[("instances.0", "It is unknown.")]);
            refusal.retry_after = retry_after;
            Self::refused(refusal, "http://node")
        }
    }

    fn failure(error_code: ErrorCode, errors: &[(&str, &str)]) -> envelope::Failure {
        let errors = errors
            .iter()
            .map(|(path, text)| ((*path).to_owned(), vec![(*text).to_owned()]));
        envelope::Failure {
            success: false,
            message: "No.".to_owned(),
            error_code,
            errors: Some(errors.collect()),
            causes: Vec::new(),
            expected_row: None,
        }
    }

    #[test]
    fn every_validation_error_is_shown_once() {
        let url = ("url", "The url field is required.");
        let content = ("messages.3.content", "The content field is required.");
        let described = |errors: &[_]| describe(&failure(ErrorCode::Validation, errors));

        assert_eq!(described(&[]), "No. (validation)");
        assert_eq!(described(&[url]), "The url field is required. (validation)");
        assert_eq!(
            described(&[content, url]),
            "the request has 2 errors (validation):\n  \
             messages.3.content: The content field is required.\n  \
             The url field is required."
        );
    }

    #[test]
    fn overload_is_transient_and_a_mistake_is_not() {
        let is_transient = |status, code| RequestError::sample(status, code, None).is_transient();

        assert!(is_transient(503, ErrorCode::Unavailable));
        assert!(is_transient(429, ErrorCode::RateLimited));
        assert!(!is_transient(404, ErrorCode::NotFound));
    }

    #[test]
    fn refused_list_is_recognized_by_its_items() {
        let error = RequestError::sample(422, ErrorCode::Validation, None);

        assert!(error.refuses("instances") && !error.refuses("instance"));
    }

    #[test]
    fn foreign_json_keeps_the_meaning_of_its_status() {
        let error = |status| {
            let cause = serde_json::from_str::<envelope::Failure>("{}").unwrap_err();
            RequestError::of(ReplyError::Foreign { status, cause }, String::new(), false)
        };

        assert_eq!(
            error(StatusCode::TOO_MANY_REQUESTS).failure(),
            Failure::Unavailable
        );
        assert!(matches!(
            error(StatusCode::OK),
            RequestError::Unreadable { .. }
        ));
    }
}

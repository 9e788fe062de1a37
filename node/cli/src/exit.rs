//! Exit codes of commands, and their errors as JSON.

use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::process::ExitCode;

use serde_json::{Value, json};
use zajil_contract::words::ErrorCode;
use zajil_node_host::settings::{ConfigError, ConfigErrors};

use crate::client::{NoNode, RequestError, Unfinished};

mod arguments;

pub use arguments::describe_for;

/// Part of `zajil --help`. The documentation has the same table, with the codes of a node.
pub const HELP: &str = "\
Exit codes:
  0  success
  1  another error, or a check that found a problem
  2  wrong command line or settings
  3  the node has nothing with this id or name
  4  the node refused the request
  5  unavailable: nothing was done, so repeat the command later";

/// Reason why a command failed. The number is its exit code.
///
/// Failed checks and nodes that fail exit with code 1, which is what supervisors expect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    Other = 1,
    Usage = 2,
    NotFound = 3,
    Refused = 4,
    Unavailable = 5,
}

/// The command line could be parsed, but an argument is wrong.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(pub String);

/// The command has searched a list of the node for a name, and found no match.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NotFound(pub String);

/// The node has accepted a request, and refused it later.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Refused(pub String);

/// The command has stopped waiting for something that the node cannot do at present.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unavailable(pub String);

impl Failure {
    pub fn of(error: &anyhow::Error) -> Self {
        if error.is::<Unfinished>() {
            Self::Other
        } else if let Some(error) = error.downcast_ref::<RequestError>() {
            error.failure()
        } else if error.is::<NotFound>() {
            Self::NotFound
        } else if error.is::<Refused>() {
            Self::Refused
        } else if error.is::<NoNode>() || error.is::<Unavailable>() {
            Self::Unavailable
        } else if error.is::<UsageError>() || error.is::<ConfigErrors>() {
            Self::Usage
        } else {
            Self::Other
        }
    }
}

impl From<Failure> for ExitCode {
    fn from(failure: Failure) -> Self {
        Self::from(failure as u8)
    }
}

/// Whether a command line asks for JSON. Also works if it cannot be parsed.
pub fn wants_json(arguments: &[OsString]) -> bool {
    let mut options = arguments
        .iter()
        .take_while(|argument| argument.as_os_str() != "--");
    options.any(|argument| argument.as_os_str() == "--json")
}

/// Describes a command line that cannot be parsed, without the usage help that clap adds.
pub fn usage_error(error: &clap::Error) -> UsageError {
    let text = error.render().to_string();
    let text = text.split("\n\nUsage:").next().unwrap_or_default();
    let text = text.strip_prefix("error: ").unwrap_or(text);
    UsageError(text.trim().to_owned())
}

/// Returns an error in the format of the HTTP API.
pub fn to_json(error: &anyhow::Error) -> Value {
    let mut body = json!({
        "success": false,
        "message": message(error),
        "error_code": code(error),
    });
    if let Some(refusal) = error.downcast_ref().and_then(RequestError::refusal) {
        if let Some(errors) = &refusal.failure.errors {
            body["errors"] = json!(errors);
        }
        if !refusal.failure.causes.is_empty() {
            body["causes"] = json!(refusal.failure.causes);
        }
        if let Some(wait) = refusal.retry_after {
            body["retry_after"] = wait.as_secs().into();
        }
    }
    let unfinished = error.downcast_ref::<Unfinished>();
    if let Some(command) = unfinished.and_then(|work| work.continue_with.as_ref()) {
        body["continue_with"] = json!(command);
    }
    if let Some(ConfigErrors(errors)) = error.downcast_ref::<ConfigErrors>() {
        body["errors"] = settings_errors(errors);
    }
    body
}

/// Joins an error and its causes. Leaves out the code and the fields of a refused request, which
/// the JSON object contains separately.
fn message(error: &anyhow::Error) -> String {
    joined(error.chain().map(cause))
}

/// Returns an error and its causes, for people.
pub fn describe(error: &anyhow::Error) -> String {
    joined(error.chain().map(ToString::to_string))
}

/// Leaves out a cause that its error has named already.
fn joined(causes: impl Iterator<Item = String>) -> String {
    causes
        .reduce(|text, cause| {
            if text.contains(&cause) {
                text
            } else {
                format!("{text}: {cause}")
            }
        })
        .unwrap_or_default()
}

fn cause(error: &(dyn Error + 'static)) -> String {
    match error.downcast_ref().and_then(RequestError::refusal) {
        Some(refusal) => refusal.failure.message.clone(),
        None => error.to_string(),
    }
}

pub fn code(error: &anyhow::Error) -> ErrorCode {
    if error.is::<Unfinished>() {
        return ErrorCode::OutcomeUnknown;
    }
    if let Some(error) = error.downcast_ref::<RequestError>() {
        return error.code();
    }
    match Failure::of(error) {
        Failure::Usage => "usage".into(),
        Failure::Unavailable => ErrorCode::Unavailable,
        Failure::NotFound => ErrorCode::NotFound,
        Failure::Other | Failure::Refused => "failed".into(),
    }
}

/// Returns the errors of each setting. The format is that of validation errors in the HTTP API,
/// with settings in place of request fields.
pub fn settings_errors(errors: &[ConfigError]) -> Value {
    let mut fields = BTreeMap::<String, Vec<String>>::new();
    for error in errors {
        let name = match error {
            ConfigError::Value { key, .. } | ConfigError::Unknown { key, .. } => key.clone(),
            ConfigError::Pair { text, .. } => text.clone(),
            ConfigError::File { path, .. } => path.display().to_string(),
        };
        fields.entry(name).or_default().push(error.to_string());
    }
    json!(fields)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use anyhow::Context;

    use super::*;

    fn refused(status: u16, code: &str) -> anyhow::Error {
        let retry_after = (status == 503).then_some(Duration::from_secs(2));
        RequestError::sample(status, code.into(), retry_after).into()
    }

    #[test]
    fn failures_of_requests_have_different_codes() {
        let codes = [
            (404, "not_found", Failure::NotFound),
            (403, "recipient_suppressed", Failure::Refused),
            (422, "validation", Failure::Refused),
            (429, "rate_limited", Failure::Unavailable),
            (503, "unavailable", Failure::Unavailable),
            (500, "internal", Failure::Other),
        ];
        for (status, code, failure) in codes {
            assert_eq!(Failure::of(&refused(status, code)), failure, "{code}");
        }
    }

    #[test]
    fn request_with_unknown_outcome_does_not_invite_a_repetition() {
        let answered = refused(503, "outcome_unknown");
        let at = "127.0.0.1:1".to_owned();
        let lost = anyhow::Error::from(RequestError::lost(at, true));

        assert_eq!(Failure::of(&answered), Failure::Other);
        assert_eq!(Failure::of(&lost), Failure::Other);
        assert_eq!(to_json(&lost)["error_code"], "outcome_unknown");
    }

    #[test]
    fn context_hides_neither_code_nor_fields() {
        let error = refused(503, "unavailable").context("cannot upload");

        let expected = json!({
            "success": false,
            "message": "cannot upload: No.",
            "error_code": "unavailable",
            "errors": { "instances.0": ["It is unknown."] },
            "retry_after": 2,
        });
        assert_eq!(to_json(&error), expected);
        assert_eq!(Failure::of(&error), Failure::Unavailable);
    }

    #[test]
    fn local_error_has_the_same_format() {
        let missing = std::fs::read("/nowhere").context("cannot read it");
        let error = missing.unwrap_err();

        let body = to_json(&error);

        assert_eq!(body["error_code"], "failed");
        let message = body["message"].as_str().unwrap();
        assert!(message.starts_with("cannot read it: "), "{message}");
    }

    #[test]
    fn json_is_an_option_and_no_message() {
        let wants = |line: &str| {
            let arguments: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            wants_json(&arguments)
        };

        assert!(wants("zajil message list --json --wrong"));
        assert!(!wants("zajil message send --instance sales +966 -- --json"));
    }
}

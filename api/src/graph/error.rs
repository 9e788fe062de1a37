//! Errors in Meta's shape, with the code of Meta that makes a client react in the right way.

use axum::body::to_bytes;
use axum::response::Response;
use http::header::CONTENT_LENGTH;
use http::{HeaderValue, Method, StatusCode};
use serde_json::json;
use zajil_contract::envelope;
use zajil_contract::validate::sentences_by_field;
use zajil_contract::words::ErrorCode;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::problem::{self, Problem};

use crate::edge::error::{ApiError, MetaCode};
use crate::edge::response;

const PERMISSION_DENIED: u32 = 10;
const INVALID_PARAMETER: u32 = 100;
const INVALID_TOKEN: u32 = 190;
const UNKNOWN_PATH: u32 = 2_500;
const RATE_LIMIT: u32 = 130_429;
pub(super) const UNKNOWN_ERROR: u32 = 131_000;
const UNAVAILABLE: u32 = 131_016;
const UNDELIVERABLE: u32 = 131_026;
const ACCOUNT_LOCKED: u32 = 131_031;
const PAYMENT_MISSING: u32 = 131_042;
const NO_OPEN_WINDOW: u32 = 131_047;
const MARKETING_LIMIT: u32 = 131_049;
const OPTED_OUT: u32 = 131_050;
pub(super) const UNSUPPORTED_TYPE: u32 = 131_051;
const TEMPLATE_INCOMPLETE: u32 = 132_000;
const TEMPLATE_UNAVAILABLE: u32 = 132_001;
const NOT_REGISTERED: u32 = 133_010;

/// A subcode of [`INVALID_PARAMETER`].
const UNKNOWN_OBJECT: u32 = 33;

pub(crate) fn not_offered(method: &Method) -> ApiError {
    ApiError::Meta(UNKNOWN_PATH, problem::path_not_offered(method))
}

/// Gives the faults of a template their own codes.
pub(super) fn of_content(error: ApiError) -> ApiError {
    for (path, code) in [
        ("template.name", TEMPLATE_UNAVAILABLE),
        ("template.language", TEMPLATE_UNAVAILABLE),
        ("template.components", TEMPLATE_INCOMPLETE),
    ] {
        if let ApiError::Invalid(problems) = &error
            && let Some(sentences) = sentences_by_field(problems).get(path)
        {
            return ApiError::Meta(code, problem::quoted(sentences.join(" ")));
        }
    }
    error
}

/// Meta's clients take the code of an opt-out for the person's own word, which a mark is not.
pub(super) fn of_mark(error: ApiError) -> ApiError {
    match error {
        ApiError::Refused(problem) if problem == problem::recipient_marked() => {
            ApiError::Meta(UNDELIVERABLE, problem)
        }
        other => other,
    }
}

/// Returns the error with which Meta refuses messages during a hold.
pub(super) fn of_hold(failure: Failure, remedy: Problem) -> ApiError {
    let problem = problem::followed_by(failure.reason.message(), remedy);
    ApiError::Meta(code_of(failure.reason, failure.code), problem)
}

/// Rewrites the response of an [`ApiError`]. Its headers stay.
pub(crate) async fn reshape(response: Response, request_id: &HeaderValue) -> Response {
    let (mut parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let Ok(failure) = serde_json::from_slice::<envelope::Failure>(&body) else {
        return Response::from_parts(parts, body.into());
    };
    let (status, code) = status_and_code(&failure.error_code, parts.status);
    let code = parts.extensions.get::<MetaCode>().map_or(code, |own| own.0);
    // Clients of Meta also know an expired token by its status.
    let status = if code == INVALID_TOKEN {
        StatusCode::UNAUTHORIZED
    } else {
        status
    };
    let details = details(&failure);
    let mut error = json!({
        "message": format!("(#{code}) {details}"),
        "type": "OAuthException",
        "code": code,
        "error_data": { "messaging_product": "whatsapp", "details": details },
        "fbtrace_id": request_id.to_str().ok(),
    });
    if failure.error_code == ErrorCode::NotFound {
        error["type"] = "GraphMethodException".into();
        error["error_subcode"] = UNKNOWN_OBJECT.into();
    }
    parts.status = status;
    parts.headers.remove(CONTENT_LENGTH);
    Response::from_parts(
        parts,
        response::json(status, &json!({ "error": error })).into_body(),
    )
}

/// Returns the code and the reason of a message whose status is `failed` in Meta's format.
pub(super) fn failure_of(status: Status, failure: Option<Failure>) -> Option<(u32, Problem)> {
    Some(match status {
        Status::Failed => match failure {
            Some(Failure { reason, code }) => (code_of(reason, code), reason.message()),
            None => (UNKNOWN_ERROR, problem::message_failed()),
        },
        Status::Suppressed => (OPTED_OUT, problem::recipient_suppressed()),
        Status::Expired => (UNKNOWN_ERROR, problem::message_expired()),
        Status::Cancelled => (UNKNOWN_ERROR, problem::message_cancelled()),
        Status::Unknown => (UNKNOWN_ERROR, problem::message_outcome_unknown()),
        Status::Scheduled
        | Status::Pending
        | Status::Processing
        | Status::Sent
        | Status::Delivered
        | Status::Read => return None,
    })
}

pub(super) fn code_of(reason: Reason, channel_code: u32) -> u32 {
    // Linked phones have codes like those of HTTP, which Meta's clients do not know.
    if !matches!(channel_code, 0 | 400..600) {
        return channel_code;
    }
    match reason {
        Reason::Throttled => RATE_LIMIT,
        Reason::Temporary | Reason::AttemptsExhausted => UNAVAILABLE,
        Reason::NoSuchRecipient
        | Reason::NotAllowed
        | Reason::AlreadySent
        | Reason::ContactDeleted
        | Reason::NoConsent
        | Reason::LeftGroup
        | Reason::NotInFilter
        | Reason::InvalidValues
        | Reason::NewerMarketing
        | Reason::RecipientMoved
        | Reason::Excluded
        | Reason::OutcomeChanged => UNDELIVERABLE,
        Reason::InvalidContent | Reason::TemplateEdited => INVALID_PARAMETER,
        Reason::Session => NOT_REGISTERED,
        Reason::Poison | Reason::Dropped => UNKNOWN_ERROR,
        Reason::NoOpenWindow => NO_OPEN_WINDOW,
        Reason::TemplateUnavailable => TEMPLATE_UNAVAILABLE,
        Reason::Restricted => ACCOUNT_LOCKED,
        Reason::InvalidToken => INVALID_TOKEN,
        Reason::MissingPermission => PERMISSION_DENIED,
        Reason::PaymentRequired => PAYMENT_MISSING,
        Reason::MarketingCap => MARKETING_LIMIT,
    }
}

/// As at Meta, most mistakes are a 400. Errors that pass keep their status, by which HTTP libraries
/// decide to repeat a request.
const fn status_and_code(error: &ErrorCode, status: StatusCode) -> (StatusCode, u32) {
    let refused = StatusCode::BAD_REQUEST;
    match error {
        ErrorCode::InvalidKey => (status, INVALID_TOKEN),
        ErrorCode::MissingPermission | ErrorCode::IpNotAllowed => (status, PERMISSION_DENIED),
        ErrorCode::RateLimited => (status, RATE_LIMIT),
        ErrorCode::Unavailable | ErrorCode::IdempotencyInFlight | ErrorCode::RequestTimeout => {
            (status, UNAVAILABLE)
        }
        ErrorCode::OutcomeUnknown | ErrorCode::Internal => (status, UNKNOWN_ERROR),
        ErrorCode::RecipientSuppressed => (refused, OPTED_OUT),
        ErrorCode::UnsupportedByChannel => (refused, UNSUPPORTED_TYPE),
        ErrorCode::InstanceUnavailable => (refused, NOT_REGISTERED),
        _ => (refused, INVALID_PARAMETER),
    }
}

fn details(failure: &envelope::Failure) -> String {
    if let Some(fields) = &failure.errors {
        return Vec::from_iter(fields.values().flatten().map(String::as_str)).join(" ");
    }
    let sentence = match failure.error_code {
        ErrorCode::InvalidKey => "The access token must be a valid API key of Zajil.",
        ErrorCode::NotFound => "The id in the path does not exist, or this API key may not use it.",
        _ => &failure.message,
    };
    sentence.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_failures_have_a_code_of_meta() {
        let code = |reason, code| {
            failure_of(Status::Failed, Some(Failure { reason, code }))
                .unwrap()
                .0
        };

        assert_eq!(code(Reason::NotAllowed, 130_472), 130_472);
        assert_eq!(code(Reason::NoSuchRecipient, 404), 131_026);
        assert_eq!(code(Reason::MarketingCap, 0), 131_049);
        assert_eq!(failure_of(Status::Sent, Some(Failure::CAPPED)), None);
    }
}

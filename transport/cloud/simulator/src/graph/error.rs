//! Error responses of the simulated Graph API, in Meta's format and wording.

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use serde_json::{Value, json};

use crate::graph::respond;

#[derive(Clone, Debug)]
pub(crate) struct ApiError {
    pub(crate) code: u32,
    pub(crate) status: StatusCode,
    subcode: Option<u32>,
    /// Replaces the title of the code.
    message: Option<&'static str>,
    details: Option<String>,
    user_message: Option<&'static str>,
    retry_after_s: Option<u32>,
}

impl ApiError {
    /// Creates an error with Meta's HTTP status for the code.
    pub(crate) fn new(code: u32) -> Self {
        Self {
            code,
            status: status_and_title(code).0,
            subcode: None,
            message: None,
            details: None,
            user_message: None,
            retry_after_s: None,
        }
    }

    /// Creates an error with an explanation for this request.
    pub(crate) fn with_details(code: u32, details: impl Into<String>) -> Self {
        Self {
            details: Some(details.into()),
            ..Self::new(code)
        }
    }

    /// Creates an error of the Graph API itself, which has its explanation in `message`.
    pub(crate) fn with_message(code: u32, message: &'static str) -> Self {
        Self {
            message: Some(message),
            ..Self::new(code)
        }
    }

    /// Creates the refusal of a change to a template, which has its explanation in `error_user_msg`.
    pub(crate) fn for_user(message: &'static str) -> Self {
        Self {
            user_message: Some(message),
            ..Self::new(100)
        }
    }

    /// Creates the error for an unknown id. Meta never responds with 404.
    pub(crate) fn unknown_object(id: &str) -> Self {
        Self {
            subcode: Some(33),
            ..Self::with_details(100, format!("Object with ID '{id}' does not exist"))
        }
    }

    /// Creates the error for a request that only a Messaging account takes.
    pub(crate) fn of_whatsapp_account() -> Self {
        Self {
            subcode: Some(2_388_339),
            ..Self::for_user("WhatsApp accounts cannot be used with this API.")
        }
    }

    /// Creates the error of a fault rule.
    pub(crate) fn simulated(code: u32, status: Option<u16>, retry_after_s: Option<u32>) -> Self {
        let error = Self::with_details(code, "Caused by a fault rule of the simulator");
        let status = status.and_then(|status| StatusCode::from_u16(status).ok());
        Self {
            status: status.unwrap_or(error.status),
            retry_after_s,
            ..error
        }
    }

    /// Returns the item for `errors` in a `failed` status.
    pub(crate) fn in_status(code: u32) -> Value {
        let title = status_and_title(code).1;
        json!({
            "code": code,
            "title": title,
            "message": title,
            "error_data": {"details": title},
            "href": "https://developers.facebook.com/docs/whatsapp/cloud-api/support/error-codes/",
        })
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (code, title) = (
            self.code,
            self.message.unwrap_or(status_and_title(self.code).1),
        );
        let mut error = json!({
            "message": format!("(#{code}) {title}"),
            "type": "OAuthException",
            "code": code,
            "fbtrace_id": "Asimulated",
        });
        if let Some(subcode) = self.subcode {
            error["error_subcode"] = json!(subcode);
        }
        if let Some(message) = self.user_message {
            error["error_user_msg"] = json!(message);
        }
        if let Some(details) = self.details {
            error["error_data"] = json!({"messaging_product": "whatsapp", "details": details});
        }
        let mut response = respond(self.status, &json!({"error": error}));
        if let Some(seconds) = self.retry_after_s {
            response
                .headers_mut()
                .insert(header::RETRY_AFTER, seconds.into());
        }
        response
    }
}

/// Returns HTTP status and title of a code. The statuses are Meta's, even where they are
/// misleading.
fn status_and_title(code: u32) -> (StatusCode, &'static str) {
    let (status, title) = match code {
        0 | 190 => (401, "Invalid OAuth access token"),
        1 => (400, "API Unknown"),
        2 => (503, "API Service"),
        3 => (500, "API Method"),
        4 => (400, "API Too Many Calls"),
        10 | 200..=299 => (403, "Permission denied"),
        33 => (400, "Parameter value is not valid"),
        100 => (400, "Invalid parameter"),
        368 => (403, "Temporarily blocked for policies violations"),
        2200 => (400, "Callback verification failed"),
        2500 => (400, "Unknown path components"),
        80007 | 80008 => (400, "Rate limit issues"),
        130429 => (400, "Rate limit hit"),
        130472 => (400, "User's number is part of an experiment"),
        130497 => (
            403,
            "Business account is restricted from messaging users in this country",
        ),
        131000 => (500, "Something went wrong"),
        131005 => (403, "Access denied"),
        131008 => (400, "Required parameter is missing"),
        131009 => (400, "Parameter value is not valid"),
        131016 => (500, "Service unavailable"),
        131021 => (400, "Recipient cannot be sender"),
        131026 => (400, "Message undeliverable"),
        131031 => (403, "Account has been locked"),
        131037 => (
            400,
            "WhatsApp provided number needs display name approval before message can be sent",
        ),
        131042 => (400, "Business eligibility payment issue"),
        131045 => (500, "Incorrect certificate"),
        131047 => (400, "Re-engagement message"),
        131048 => (400, "Spam rate limit hit"),
        131049 => (400, "Meta chose not to deliver"),
        131050 => (
            400,
            "User has stopped marketing messages from this business",
        ),
        131051 => (400, "Unsupported message type"),
        131052 => (400, "Media download error"),
        131053 => (400, "Media upload error"),
        131056 => (
            400,
            "Business account, consumer account pair rate limit hit",
        ),
        131057 => (500, "Account in maintenance mode"),
        131062 => (
            400,
            "Business-scoped user id is not supported for this message",
        ),
        131065 => (400, "Max price is not available in the recipient's country"),
        131066 => (
            400,
            "Not delivered because of the template's quality or max price",
        ),
        131070 => (400, "Another app owns the conversation"),
        132000 => (
            400,
            "Number of parameters does not match the expected number of params",
        ),
        132001 => (404, "Template name does not exist in the translation"),
        132005 => (400, "Translated text too long"),
        132007 => (400, "Template format character policy violated"),
        132012 => (
            400,
            "Parameter format does not match format in the created template",
        ),
        132015 => (400, "Template is paused"),
        132016 => (400, "Template is disabled"),
        132018 => (
            400,
            "There is an issue with the parameters in your template",
        ),
        133004 => (503, "Server temporarily unavailable"),
        133010 => (400, "Phone number not registered"),
        135000 => (400, "Generic user error"),
        _ => (400, "Simulated error"),
    };
    (
        StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST),
        title,
    )
}

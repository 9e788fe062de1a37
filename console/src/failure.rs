//! A request that was refused or has failed, and the page that says why.

use std::fmt::Display;

use askama::Template;
use axum::response::Response;
use http::StatusCode;
use zajil_client::Refusal;
use zajil_contract::route::encoded;
use zajil_contract::validate::FieldErrors;
use zajil_contract::words::ErrorCode;

use crate::visit::Visit;

pub(crate) type Outcome = Result<Response, Failure>;

/// An error of the API, or one of the console in the same form.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) status: StatusCode,
    pub(crate) error_code: ErrorCode,
    message: String,
    errors: FieldErrors,
}

#[derive(Template)]
#[template(path = "failure.html")]
struct FailurePage<'a> {
    visit: &'a Visit,
    failure: &'a Failure,
}

impl From<Refusal> for Failure {
    fn from(
        Refusal {
            status, failure, ..
        }: Refusal,
    ) -> Self {
        Self {
            status,
            error_code: failure.error_code,
            message: failure.message,
            errors: failure.errors.unwrap_or_default(),
        }
    }
}

impl Failure {
    pub(crate) const fn new(status: StatusCode, error_code: ErrorCode) -> Self {
        Self {
            status,
            error_code,
            message: String::new(),
            errors: FieldErrors::new(),
        }
    }

    pub(crate) const fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, ErrorCode::NotFound)
    }

    pub(crate) const fn malformed() -> Self {
        Self::new(StatusCode::BAD_REQUEST, ErrorCode::Malformed)
    }

    pub(crate) const fn forbidden(error_code: ErrorCode) -> Self {
        Self::new(StatusCode::FORBIDDEN, error_code)
    }

    pub(crate) const fn signed_out() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, ErrorCode::InvalidKey)
    }

    pub(crate) fn field(name: &str, text: &str) -> Self {
        Self {
            errors: [(name.to_owned(), vec![text.to_owned()])].into(),
            ..Self::new(StatusCode::UNPROCESSABLE_ENTITY, ErrorCode::Validation)
        }
    }

    /// A fault of the program. Its cause is for the log, and not for the browser.
    pub(crate) fn defect(error: impl Display) -> Self {
        tracing::error!(%error, "cannot make a page of the console");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, ErrorCode::Internal)
    }

    /// Without a session, leads to the login, which then returns to the page.
    pub(crate) fn response(&self, visit: &Visit) -> Response {
        if self.status == StatusCode::UNAUTHORIZED && visit.path() != "/console/login" {
            let ended = if visit.token().is_some() {
                "&done=expired"
            } else {
                ""
            };
            let login = format!("/console/login?next={}{ended}", encoded(visit.page()));
            if let Ok(response) = visit.redirect_with_session(&login, None) {
                return response;
            }
        }
        let mut response = visit
            .render(&FailurePage {
                visit,
                failure: self,
            })
            .unwrap_or_default();
        *response.status_mut() = self.status;
        response
    }

    /// Whether the sentence of the API says more than the words for its code.
    fn has_detail(&self) -> bool {
        self.errors.is_empty()
            && !matches!(
                self.error_code,
                ErrorCode::NotFound | ErrorCode::InvalidCredentials
            )
    }
}

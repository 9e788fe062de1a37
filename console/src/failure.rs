//! A request that was refused or has failed, and the page that says why.

use std::fmt::Display;

use askama::Template;
use axum::response::Response;
use http::StatusCode;
use zajil_client::Refusal;
use zajil_contract::causes::{Cause, code};
use zajil_contract::route::encoded;
use zajil_contract::words::ErrorCode;

use crate::view::OrEmpty;
use crate::view::sentence::{TRANSLATED, Told};
use crate::visit::Visit;

/// Causes that help a program, but tell a person no more than the heading of the error does.
const SAID_BY_HEADING: &[&str] = &[
    code::BODY_TOO_LARGE,
    code::CHANGE_IN_PROGRESS,
    code::NODE_NOT_SERVING,
    code::OVERLOADED,
    code::OWNER_UNAVAILABLE,
    code::PERMISSION_NEEDED,
    code::ROLE_NEEDED,
    code::STORE_UNAVAILABLE,
];

pub(crate) type Outcome = Result<Response, Failure>;

/// An error of the API, or one of the console in the same form.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) status: StatusCode,
    pub(crate) error_code: ErrorCode,
    causes: Vec<Cause>,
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
        let mut causes = failure.causes;
        causes.retain(|cause| !SAID_BY_HEADING.contains(&cause.code.as_str()));
        for cause in &mut causes {
            // The API names the parts of a list, and a form has controls for its file and its column.
            if cause.code == code::RECIPIENT_COLUMN_NEEDED {
                cause.field = Some("recipient_column".to_owned());
            } else if matches!(cause.field.or_empty(), "header" | "row") {
                cause.field = Some("file".to_owned());
            }
        }
        Self {
            status,
            error_code: failure.error_code,
            causes,
        }
    }
}

impl Failure {
    pub(crate) const fn new(status: StatusCode, error_code: ErrorCode) -> Self {
        Self {
            status,
            error_code,
            causes: Vec::new(),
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

    /// A refusal of the console that concerns no field.
    pub(crate) fn conflict(text: &str) -> Self {
        let mut failure = Self::field("", text);
        (failure.status, failure.error_code) = (StatusCode::CONFLICT, ErrorCode::WrongState);
        failure
    }

    pub(crate) fn field(name: &str, text: &str) -> Self {
        Self {
            causes: vec![Cause {
                code: TRANSLATED.to_owned(),
                field: Some(name.to_owned()),
                message: text.to_owned(),
                ..Cause::default()
            }],
            ..Self::new(StatusCode::UNPROCESSABLE_ENTITY, ErrorCode::Validation)
        }
    }

    /// A fault of the program. Its cause is for the log, and not for the browser.
    pub(crate) fn defect(error: impl Display) -> Self {
        tracing::error!(%error, "cannot make a page of the console");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, ErrorCode::Internal)
    }

    /// Without a session, leads to the login, which then returns to the page. A script gets the
    /// error instead, so that it can ask for the password without losing what was typed.
    pub(crate) fn response(&self, visit: &Visit) -> Response {
        let needs_login =
            self.status == StatusCode::UNAUTHORIZED && visit.path() != "/console/login";
        if needs_login && !visit.is_scripted() {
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

    pub(crate) fn cause(&self, code: &str) -> Option<&Cause> {
        self.causes.iter().find(|cause| cause.code == code)
    }

    /// Whether this is the question about dates, which the fields of the filter ask themselves.
    pub(crate) fn is_date_question(&self) -> bool {
        self.cause(code::DATE_ORDER_NEEDED).is_some()
    }

    /// Moves the errors of a field of the API, and those of its parts, to a control of another name.
    pub(crate) fn at(mut self, path: &str, control: &str) -> Self {
        for field in self
            .causes
            .iter_mut()
            .filter_map(|cause| cause.field.as_mut())
        {
            if format!("{field}.").starts_with(&format!("{path}.")) {
                control.clone_into(field);
            }
        }
        self
    }

    /// A code of the list `error`. A node that names a cause is not merely busy.
    pub(crate) fn heading(&self) -> &str {
        match self.error_code {
            ErrorCode::Unavailable | ErrorCode::RecipientSuppressed if !self.causes.is_empty() => {
                "wrong_state"
            }
            _ => self.error_code.as_str(),
        }
    }

    /// Each error after the path of its field, which may be empty.
    pub(crate) fn lines(&self, visit: &Visit) -> Vec<(&str, Told)> {
        let causes = self.causes.iter();
        causes
            .map(|cause| (cause.field.or_empty(), visit.tell(cause)))
            .collect()
    }
}

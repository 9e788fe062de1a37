//! A request that was refused or has failed, and the page that says why.

use std::collections::BTreeMap;
use std::fmt::Display;

use askama::Template;
use axum::response::Response;
use http::StatusCode;
use serde::Deserialize;

use crate::form::encoded;
use crate::visit::Visit;

pub(crate) type Outcome = Result<Response, Failure>;

/// An error of the API, or one of the console in the same form.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Failure {
    #[serde(skip)]
    pub(crate) status: StatusCode,
    pub(crate) error_code: String,
    pub(crate) message: String,
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, Vec<String>>,
}

#[derive(Template)]
#[template(path = "failure.html")]
struct FailurePage<'a> {
    v: &'a Visit,
    failure: &'a Failure,
}

impl Failure {
    pub(crate) fn new(status: StatusCode, code: &str) -> Self {
        Self {
            status,
            error_code: code.to_owned(),
            ..Self::default()
        }
    }

    pub(crate) fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "not_found")
    }

    pub(crate) fn forbidden(code: &str) -> Self {
        Self::new(StatusCode::FORBIDDEN, code)
    }

    pub(crate) fn signed_out() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "invalid_key")
    }

    pub(crate) fn field(name: &str, text: &str) -> Self {
        Self {
            errors: [(name.to_owned(), vec![text.to_owned()])].into(),
            ..Self::new(StatusCode::UNPROCESSABLE_ENTITY, "validation")
        }
    }

    pub(crate) fn defect(error: impl Display) -> Self {
        tracing::error!(%error, "cannot make a page of the console");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal")
    }

    pub(crate) fn response(&self, v: &Visit) -> Response {
        if self.status == StatusCode::UNAUTHORIZED && v.path() != "/console/login" {
            let ended = if v.token().is_some() {
                "&done=expired"
            } else {
                ""
            };
            let login = format!("/console/login?next={}{ended}", encoded(v.page()));
            if let Ok(response) = v.redirect_with_session(&login, None) {
                return response;
            }
        }
        let mut response = v
            .render(&FailurePage { v, failure: self })
            .unwrap_or_default();
        *response.status_mut() = self.status;
        response
    }

    /// Whether the sentence of the API says more than the words for its code.
    fn has_detail(&self) -> bool {
        self.errors.is_empty() && !matches!(&*self.error_code, "not_found" | "invalid_credentials")
    }
}

//! Successful responses of handlers, in the envelope of the contract.

use std::marker::PhantomData;

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use serde::Serialize;
use zajil_actors::runtime::Barrier;
use zajil_contract::causes::Cause;
use zajil_contract::envelope::{Data, Done};
use zajil_contract::route::File;
use zajil_model::problem::Problem;

use crate::error::ApiError;
use crate::response::{USUAL_BODY, raw_json, serialize};

/// Result of a handler whose route returns a `T`.
pub(crate) type HandlerResult<T> = Result<Reply<T>, ApiError>;

/// A response whose `data` is a `T`. The router takes a handler only for a route that returns it.
#[derive(Debug)]
pub(crate) struct Reply<T>(Response, PhantomData<fn() -> T>);

/// The body of a response whose `data` is a `T`, for callers that store it before they send it.
#[derive(Debug)]
pub(crate) struct Json<T>(pub(crate) Vec<u8>, PhantomData<fn() -> T>);

/// A successful response that is being put together.
#[derive(Debug)]
pub(crate) struct Success<T> {
    status: StatusCode,
    message: Option<String>,
    /// `None` leaves the field out.
    data: Option<T>,
    warnings: Vec<Problem>,
}

/// The `data` of routes that may respond without any.
pub(crate) trait MayBeAbsent {}

impl MayBeAbsent for () {}

impl<T> MayBeAbsent for Option<T> {}

/// A 200 response with data.
pub(crate) const fn data<T>(data: T) -> Success<T> {
    Success {
        status: StatusCode::OK,
        message: None,
        data: Some(data),
        warnings: Vec::new(),
    }
}

/// A 200 response with a message and no data.
pub(crate) fn message_only<T: MayBeAbsent>(message: &str) -> Success<T> {
    Success {
        status: StatusCode::OK,
        message: Some(message.to_owned()),
        data: None,
        warnings: Vec::new(),
    }
}

impl<T: Serialize> Success<T> {
    pub(crate) fn status(mut self, status: StatusCode) -> Self {
        self.status = status;
        self
    }

    pub(crate) fn message(mut self, message: impl Into<String>) -> Self {
        self.message = Some(message.into());
        self
    }

    pub(crate) fn warnings(mut self, warnings: Vec<Problem>) -> Self {
        self.warnings.extend(warnings);
        self
    }

    pub(crate) fn answer(self) -> HandlerResult<T> {
        let status = self.status;
        let json = self.into_json(USUAL_BODY);
        Ok(Reply::unchecked(raw_json(status, json.0)))
    }

    /// `size` is about the size of the body in bytes.
    pub(crate) fn into_json(self, size: usize) -> Json<T> {
        let (success, message) = (true, self.message);
        let warnings = Vec::from_iter(self.warnings.iter().map(Problem::to_string));
        let causes = Cause::of_warnings(&self.warnings);
        let bytes = match self.data {
            Some(data) => serialize(
                &Data {
                    success,
                    message,
                    data,
                    warnings,
                    causes,
                },
                size,
            ),
            None => {
                let message = message.unwrap_or_default();
                serialize(
                    &Done {
                        success,
                        message,
                        warnings,
                        causes,
                    },
                    size,
                )
            }
        };
        Json(bytes, PhantomData)
    }
}

impl Json<File> {
    pub(crate) fn without_envelope(body: &impl Serialize) -> Self {
        Self(serialize(body, USUAL_BODY), PhantomData)
    }
}

impl<T> Reply<T> {
    /// For a body that was not made from a `T` here: a stored one, a stream or a file.
    pub(crate) const fn unchecked(response: Response) -> Self {
        Self(response, PhantomData)
    }
}

impl<T> IntoResponse for Reply<T> {
    fn into_response(self) -> Response {
        self.0
    }
}

/// Returns the status `confirmed`, or 202 if some instances or nodes have not confirmed the change
/// yet.
pub(crate) const fn status(barrier: &Barrier, confirmed: StatusCode) -> StatusCode {
    if barrier.is_confirmed() {
        confirmed
    } else {
        StatusCode::ACCEPTED
    }
}

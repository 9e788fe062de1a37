//! Format of successful responses: `{"success": true, "message"?, "data"?, "warnings"?}`.

use std::borrow::Cow;

use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue, X_CONTENT_TYPE_OPTIONS};
use serde::Serialize;
use utoipa::ToSchema;

use crate::error::ApiError;

/// Initial capacity of a body, in bytes: enough for the response to a single message.
const USUAL_BODY: usize = 512;

/// Initial capacity for headers. Ordinary responses have at most 10 headers, so their header map
/// never grows.
const USUAL_HEADERS: usize = 10;

pub(crate) type HandlerResult = Result<Response, ApiError>;

/// A successful response.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Data<T> {
    /// Always `true`.
    success: bool,
    /// Result as a sentence for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    message: Option<Cow<'static, str>>,
    /// Result of the request.
    data: T,
    /// Fields that were ignored, and other warnings.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>)]
    warnings: Vec<String>,
    #[serde(skip)]
    status: StatusCode,
}

/// A successful response without data.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Done {
    /// Always `true`.
    success: bool,
    /// Result as a sentence for people.
    #[schema(value_type = Option<String>)]
    message: &'static str,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    warnings: Vec<String>,
    #[serde(skip)]
    status: StatusCode,
}

/// A 200 response with data.
pub(crate) const fn data<T: Serialize>(data: T) -> Data<T> {
    Data {
        success: true,
        message: None,
        data,
        warnings: Vec::new(),
        status: StatusCode::OK,
    }
}

/// A 200 response with a message and no data.
pub(crate) const fn message_only(message: &'static str) -> Done {
    Done {
        success: true,
        message,
        warnings: Vec::new(),
        status: StatusCode::OK,
    }
}

impl<T: Serialize> Data<T> {
    pub(crate) fn status(mut self, status: StatusCode) -> Self {
        self.status = status;
        self
    }

    pub(crate) fn message(mut self, message: impl Into<Cow<'static, str>>) -> Self {
        self.message = Some(message.into());
        self
    }

    pub(crate) fn warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings = warnings;
        self
    }

    pub(crate) fn answer(self) -> HandlerResult {
        Ok(json(self.status, &self))
    }
}

impl Done {
    pub(crate) fn status(mut self, status: StatusCode) -> Self {
        self.status = status;
        self
    }

    pub(crate) fn warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings = warnings;
        self
    }

    pub(crate) fn answer(self) -> HandlerResult {
        Ok(json(self.status, &self))
    }
}

/// Body of a successful response, for callers that store it before they send it.
pub(crate) fn to_json<T: Serialize>(
    message: &'static str,
    data: &T,
    warnings: Vec<String>,
) -> Vec<u8> {
    to_large_json(USUAL_BODY, message, data, warnings)
}

/// Like [`to_json`], for a body of about `size` bytes.
pub(crate) fn to_large_json<T: Serialize>(
    size: usize,
    message: &'static str,
    data: &T,
    warnings: Vec<String>,
) -> Vec<u8> {
    let success = self::data(data).message(message).warnings(warnings);
    // Serialization fails only for maps whose keys are not strings. No response contains such a
    // map.
    serialize(&success, size).unwrap_or_default()
}

fn serialize(body: &impl Serialize, size: usize) -> serde_json::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(size);
    serde_json::to_writer(&mut bytes, body)?;
    Ok(bytes)
}

pub(crate) fn json(status: StatusCode, body: &impl Serialize) -> Response {
    match serialize(body, USUAL_BODY) {
        Ok(bytes) => raw_json(status, bytes),
        Err(error) => {
            tracing::error!(%error, "cannot serialize a response");
            let bytes = br#"{"success":false,"message":"Something went wrong on our side.","error_code":"internal"}"#;
            raw_json(StatusCode::INTERNAL_SERVER_ERROR, bytes.to_vec())
        }
    }
}

pub(crate) fn raw_json(status: StatusCode, bytes: impl Into<Body>) -> Response {
    let mut response = Response::new(bytes.into());
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.reserve(USUAL_HEADERS);
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

/// A response that browsers save as a file.
pub(crate) fn download(content_type: &'static str, file_name: &str, body: Body) -> Response {
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Ok(disposition) = HeaderValue::from_str(&format!("attachment; filename=\"{file_name}\""))
    {
        headers.insert(http::header::CONTENT_DISPOSITION, disposition);
    }
    response
}

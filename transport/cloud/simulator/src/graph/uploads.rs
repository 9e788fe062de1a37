//! Graph API routes that turn the example of a template's header into a handle. The id of an upload
//! and its handle contain all that is checked later, so nothing is stored.

use axum::extract::{Path, Query};
use axum::response::Response;
use http::request::Parts;
use serde_json::json;

use super::account::{Parameters, ok};
use super::{ApiError, Target};
use crate::credentials::APP_ID;

/// As at Meta, the id of an upload ends with a query.
const SIGNATURE: &str = "sig=simulated";

pub(super) async fn begin(
    Path(target): Path<Target>,
    Query(query): Parameters,
) -> Result<Response, ApiError> {
    if target.id != APP_ID {
        return Err(ApiError::unknown_object(&target.id));
    }
    let format = match query.get("file_type").map(String::as_str) {
        Some("image/jpeg" | "image/png") => "IMAGE",
        Some("video/mp4") => "VIDEO",
        Some("application/pdf") => "DOCUMENT",
        _ => {
            return Err(ApiError::for_user(
                "The file must be JPEG, PNG, MP4 or PDF.",
            ));
        }
    };
    let length = query
        .get("file_length")
        .and_then(|length| length.parse::<usize>().ok());
    let length = length.ok_or_else(|| ApiError::for_user("The length is required."))?;
    Ok(ok(
        &json!({"id": format!("upload:{format}-{length}?{SIGNATURE}")}),
    ))
}

pub(super) fn finish(session: &str, head: &Parts, file: &[u8]) -> Result<Response, ApiError> {
    let is_signed = head
        .uri
        .query()
        .is_some_and(|query| query.starts_with(SIGNATURE));
    let Some((format, length)) = session.split_once('-').filter(|_| is_signed) else {
        return Err(ApiError::unknown_object(session));
    };
    let is_from_start = head
        .headers
        .get("file_offset")
        .is_some_and(|offset| offset == "0");
    if !is_from_start || length != file.len().to_string() {
        return Err(ApiError::for_user("The upload must have the whole file."));
    }
    Ok(ok(&json!({"h": format!("4::{format}")})))
}

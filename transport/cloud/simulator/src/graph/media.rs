//! Graph API routes for the upload, download and deletion of files.

use std::collections::HashMap;
use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::extract::{Path, Query, Request, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};
use multer::{Constraints, Multipart, SizeLimit};
use serde_json::json;

use super::{ApiError, Target, authorize, respond};
use crate::media::StoredFile;
use crate::simulator::Simulator;

/// Path for downloading the bytes of a file. At Meta, it is at another host.
pub(super) const BYTES_PATH: &str = "/whatsapp_business/attachments/";

/// Seconds for which an address of a file is valid.
const ADDRESS_LIFETIME: i64 = 300;

const MEGABYTE: usize = 1 << 20;

/// Maximum size of documents, the largest kind of file.
pub(crate) const MAX_FILE: usize = 100 * MEGABYTE;

/// Maximum size of an upload form without its file.
const MAX_FORM: usize = 64 << 10;

/// Types that Meta accepts.
const TYPES: [&str; 18] = [
    "audio/aac",
    "audio/mp4",
    "audio/mpeg",
    "audio/amr",
    "audio/ogg",
    "application/vnd.ms-powerpoint",
    "application/msword",
    "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
    "application/vnd.openxmlformats-officedocument.presentationml.presentation",
    "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
    "application/pdf",
    "text/plain",
    "application/vnd.ms-excel",
    "image/jpeg",
    "image/png",
    "image/webp",
    "video/mp4",
    "video/3gpp",
];

pub(super) async fn upload(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    request: Request,
) -> Result<Response, ApiError> {
    let number = simulator.number(&target.id)?;
    let file = read_form(request, number).await?;
    check(&file)?;
    simulator.sends.uploads.fetch_add(1, Ordering::Relaxed);
    let id = simulator.media.lock().add(file);
    Ok(respond(StatusCode::OK, &json!({"id": id})))
}

async fn read_form(request: Request, number: u32) -> Result<StoredFile, ApiError> {
    let malformed = |error: multer::Error| ApiError::with_details(100, error.to_string());
    let content_type = request.headers().get(header::CONTENT_TYPE);
    let content_type = content_type.and_then(|value| value.to_str().ok());
    let boundary = multer::parse_boundary(content_type.unwrap_or_default()).map_err(malformed)?;
    let limit = SizeLimit::new().whole_stream((MAX_FILE + MAX_FORM) as u64);
    let constraints = Constraints::new().size_limit(limit);
    let body = request.into_body().into_data_stream();
    let mut fields = Multipart::with_constraints(body, boundary, constraints);
    let (mut product, mut file) = (String::new(), None);
    while let Some(field) = fields.next_field().await.map_err(malformed)? {
        match field.name() {
            Some("messaging_product") => product = field.text().await.map_err(malformed)?,
            Some("file") => {
                let mime_type = field
                    .content_type()
                    .map(|media_type| media_type.essence_str().to_owned());
                file = Some(StoredFile {
                    number,
                    mime_type: mime_type.unwrap_or_default(),
                    bytes: field.bytes().await.map_err(malformed)?,
                });
            }
            _ => {}
        }
    }
    if product != "whatsapp" {
        let details = "Parameter 'messaging_product' must be 'whatsapp'";
        return Err(ApiError::with_details(100, details));
    }
    file.ok_or_else(|| ApiError::with_details(100, "Parameter 'file' is required"))
}

fn check(file: &StoredFile) -> Result<(), ApiError> {
    let mime_type = file.mime_type.as_str();
    if !TYPES.contains(&mime_type) {
        let details = format!(
            "Param file must be a file with one of the following types: {}. Received file of type \
             '{mime_type}'.",
            TYPES.join(", ")
        );
        return Err(ApiError::with_details(100, details));
    }
    let limit = match mime_type.split_once('/') {
        Some(("image", "webp")) => 500 << 10,
        Some(("image", _)) => 5 * MEGABYTE,
        Some(("audio" | "video", _)) => 16 * MEGABYTE,
        _ => MAX_FILE,
    };
    if file.bytes.len() > limit {
        let details = format!("A file of type '{mime_type}' can have at most {limit} bytes");
        return Err(ApiError::with_details(131_053, details));
    }
    Ok(())
}

/// Returns the address of a file. `None` if no file has this id.
pub(super) fn address(simulator: &Simulator, id: &str, headers: &HeaderMap) -> Option<Response> {
    let file = simulator.media.lock().find(id)?;
    let host = headers.get(header::HOST)?.to_str().ok()?;
    let expires = simulator.clock.now().as_seconds() + ADDRESS_LIFETIME;
    let mut sha256 = String::new();
    for byte in file.sha256().as_ref() {
        write!(sha256, "{byte:02x}").ok()?;
    }
    let address = json!({
        "messaging_product": "whatsapp",
        "url": format!("http://{host}{BYTES_PATH}?mid={id}&ext={expires}"),
        "mime_type": file.mime_type,
        "sha256": sha256,
        "file_size": file.bytes.len(),
        "id": id,
    });
    Some(respond(StatusCode::OK, &address))
}

/// Responds with the bytes of a file, or with 404 if the address is too old.
pub(super) async fn bytes(
    State(simulator): State<Arc<Simulator>>,
    Query(query): Query<HashMap<String, String>>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    authorize(&headers)?;
    let expires: Option<i64> = query.get("ext").and_then(|text| text.parse().ok());
    let is_new = expires.is_some_and(|expires| simulator.clock.now().as_seconds() < expires);
    // Meta refuses clients without the header `User-Agent`.
    let is_valid = is_new && headers.contains_key(header::USER_AGENT);
    let file = query.get("mid").filter(|_| is_valid);
    let file = file.and_then(|id| simulator.media.lock().find(id));
    Ok(match file {
        Some(file) => ([(header::CONTENT_TYPE, file.mime_type)], file.bytes).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    })
}

pub(super) async fn delete(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
) -> Result<Response, ApiError> {
    if simulator.media.lock().forget(&target.id) {
        Ok(respond(StatusCode::OK, &json!({"success": true})))
    } else {
        Err(ApiError::unknown_object(&target.id))
    }
}

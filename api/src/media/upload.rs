//! Route that uploads a file. The file is stored while it arrives, so it is never in memory as a
//! whole.

use std::io;

use axum::extract::{Request, State};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _};
use http::StatusCode;
use zajil_actors::media::{MediaError, StoredMedia, stated_file_name};
use zajil_contract::media::{Media, UploadMedia};
use zajil_contract::validate::field;
use zajil_model::message::limits::MAX_FILE_NAME;
use zajil_model::message::link::base_name;
use zajil_model::problem;

use super::{MAX_FILE, show_media};
use crate::auth::{Authorized, Caller};
use crate::body::form::{malformed, read_form};
use crate::body::{self, BodyReader, UPLOAD_RATE};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

/// Maximum size of a form without its file: boundaries, headers and short fields.
const MAX_FORM: usize = 64 << 10;

pub(super) async fn upload_media(
    State(api): State<ApiState>,
    caller: Authorized<UploadMedia>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult<Media> {
    let name = validate::query(url.uri(), |form| {
        form.optional("filename", field::text(1, MAX_FILE_NAME))
    })?;
    let name = name.and_then(|name| base_name(&name));
    let stored = read(&api, &caller, name, request).await?;
    envelope::data(show_media(stored))
        .status(StatusCode::CREATED)
        .message("File uploaded successfully")
        .answer()
}

/// Stores the body, or the field `file` of a form.
pub(crate) async fn read(
    api: &ApiState,
    caller: &Caller,
    name: Option<String>,
    request: Request,
) -> Result<StoredMedia, ApiError> {
    let (parts, body) = request.into_parts();
    let headers = &parts.headers;
    let declared = body::media_type(headers).unwrap_or_default();
    if !declared.eq_ignore_ascii_case("multipart/form-data") {
        let pieces = BodyReader::new(headers, body, MAX_FILE, UPLOAD_RATE)?.into_pieces();
        return store(api, caller, name.as_deref(), pieces).await;
    }
    let mut fields = read_form(headers, body, MAX_FILE + MAX_FORM, UPLOAD_RATE)?;
    while let Some(field) = fields.next_field().await.map_err(malformed)? {
        if field.name() == Some("file") {
            let name = name.or_else(|| stated_file_name(field.headers()));
            return store(api, caller, name.as_deref(), field.map_err(malformed)).await;
        }
    }
    Err(ApiError::field("file", problem::required()))
}

/// Stores a file. If reading `pieces` fails, returns that error.
async fn store(
    api: &ApiState,
    caller: &Caller,
    name: Option<&str>,
    pieces: impl Stream<Item = Result<Bytes, ApiError>> + Send,
) -> Result<StoredMedia, ApiError> {
    let mut failure = None;
    let pieces = pieces.map(|piece| {
        piece.map_err(|error| {
            failure = Some(error);
            io::Error::other("the body ended early")
        })
    });
    let library = api.engine.media();
    let stored = library.upload(caller.account, name, pieces).await;
    match (stored, failure) {
        (Err(MediaError::Interrupted(_)), Some(error)) => Err(error),
        (stored, _) => Ok(stored?),
    }
}

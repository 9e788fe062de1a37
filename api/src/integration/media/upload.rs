//! Route that uploads a file. The file is stored while it arrives, so it is never in memory as a
//! whole.

use std::io;

use axum::extract::{Request, State};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _};
use http::StatusCode;
use utoipa::ToSchema;
use zajil_actors::media::{MediaError, StoredMedia, stated_file_name};
use zajil_model::message::limits::MAX_FILE_NAME;
use zajil_model::message::link::base_name;

use super::{MAX_FILE, Media};
use crate::auth::{Authorized, Caller, SendGrant};
use crate::body::form::{malformed, read_form};
use crate::body::{self, BodyReader, UPLOAD_RATE};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

/// Maximum size of a form without its file: boundaries, headers and short fields.
const MAX_FORM: usize = 64 << 10;

/// Form with a file.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "documents the form, which is read piece by piece")]
pub(crate) struct MediaForm {
    /// The file.
    #[schema(value_type = String, format = Binary)]
    file: Vec<u8>,
}

/// Stores a file for messages.
///
/// The body is the file itself, or a form with the file. Repeating an upload is safe: the same
/// content takes space only once.
#[utoipa::path(
    post, path = "", operation_id = "upload_media", tag = "Media",
    params(
        ("filename" = Option<String>, Query, description = "Name that recipients of a document see. Default: the name in the form")
    ),
    request_body(content(
        (String = "application/octet-stream", example = "Today: soup and bread"),
        (MediaForm = "multipart/form-data")
    ), description = "The file, of at most 100 MB. Its type is detected from the content."),
    responses((status = 201, body = Data<Media>, description = "The file is stored."))
)]
pub(crate) async fn upload_media(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    url: RequestUrl,
    request: Request,
) -> HandlerResult {
    let name = validate::query(url.uri(), |form| {
        form.optional("filename", field::text(1, MAX_FILE_NAME))
    })?;
    let name = name.and_then(|name| base_name(&name));
    let stored = read(&api, &caller, name, request).await?;
    envelope::data(Media::from(stored))
        .status(StatusCode::CREATED)
        .message("File uploaded successfully")
        .answer()
}

/// Stores the body, or the field `file` of a form.
async fn read(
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
    Err(ApiError::field("file", "is required."))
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

//! Routes that show and delete stored files: pictures, videos, audio and documents of messages.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::media::{MAX_FILE_BYTES, MediaError, StoredMedia};
use zajil_model::id::MediaId;

use crate::api_time::ApiTime;
use crate::auth::{Authorized, Caller, SendGrant, SendOrReadGrant};
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::request::PathParam;
use crate::state::ApiState;

pub(crate) mod choice;
pub(crate) mod chosen_file;
pub(crate) mod content;
mod file_name;
mod file_rules;
pub(crate) mod header;
pub(crate) mod upload;

const MAX_FILE: usize = MAX_FILE_BYTES as usize;

/// A stored file.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Media {
    /// Id of the file.
    id: u64,
    /// Media type of the file, detected from its content.
    #[schema(value_type = String, example = "image/jpeg")]
    mime_type: Box<str>,
    /// Size in bytes.
    size: u64,
    /// SHA-256 of the content, in hexadecimal.
    sha256: String,
    /// Name that recipients of a document see.
    filename: Option<Box<str>>,
    /// Time at which the file was stored.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// The file is deleted after this time. Messages with the file extend it.
    #[schema(value_type = String, format = DateTime)]
    expires_at: ApiTime,
}

impl From<StoredMedia> for Media {
    fn from(stored: StoredMedia) -> Self {
        Self {
            id: stored.id.get(),
            sha256: stored.file.sha256_hex(),
            mime_type: stored.file.mime_type,
            size: stored.file.size,
            filename: stored.name,
            created_at: ApiTime(stored.created_at),
            expires_at: ApiTime(stored.expires_at),
        }
    }
}

/// Describes a file.
#[utoipa::path(
    get, path = "/{id}", operation_id = "get_media", tag = "Media",
    params(("id" = u64, Path, description = "The id of the file")),
    responses((status = 200, body = Data<Media>, description = "The file."))
)]
pub(crate) async fn get_media(
    State(api): State<ApiState>,
    caller: Authorized<SendOrReadGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let stored = find(&api, &caller, &id).await?;
    envelope::data(Media::from(stored)).answer()
}

/// Deletes a file.
///
/// Messages that were accepted with the file are still sent.
#[utoipa::path(
    delete, path = "/{id}", operation_id = "delete_media", tag = "Media",
    params(("id" = u64, Path, description = "The id of the file")),
    responses((status = 200, body = Done, description = "The file is deleted."))
)]
pub(crate) async fn delete_media(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let stored = find(&api, &caller, &id).await?;
    api.engine.media().delete(caller.account, stored.id).await?;
    envelope::message_only("File deleted successfully").answer()
}

async fn find(api: &ApiState, caller: &Caller, id: &str) -> Result<StoredMedia, ApiError> {
    let id = id.parse().map_err(|_| ApiError::NotFound)?;
    find_by_id(api, caller, id).await
}

/// Finds a file. Also returns `NotFound` if an instance received the file and the caller may not
/// use this instance.
async fn find_by_id(api: &ApiState, caller: &Caller, id: MediaId) -> Result<StoredMedia, ApiError> {
    let stored = api.engine.media().find(caller.account, id).await?;
    if stored.instance.is_none_or(|to| caller.may_use(to)) {
        Ok(stored)
    } else {
        Err(ApiError::NotFound)
    }
}

impl From<MediaError> for ApiError {
    fn from(error: MediaError) -> Self {
        match error {
            MediaError::NotFound => Self::NotFound,
            MediaError::Empty => Self::field("file", "must not be empty."),
            MediaError::WrongContent(why) => {
                let remedy = "Send the bytes of the file, not base64 or JSON, or correct its name.";
                Self::field("file", format!("is refused: {why}. {remedy}"))
            }
            MediaError::TooLarge => Self::TooLarge(MAX_FILE),
            MediaError::Unfit(_) => Self::field("file", "is not accepted by the channel."),
            MediaError::AccountFull(most) => Self::WrongState(
                format!(
                    "The files of the account must not be larger than {} MB together. Delete some \
                     first.",
                    most >> 20
                )
                .into(),
            ),
            MediaError::Busy => Self::unavailable("too many files are being transferred"),
            // The route for uploads has already returned errors in reading the body, so
            // `Interrupted` means that the upload took too long. `WrongHash` cannot occur: only
            // files from channels are compared with a given SHA-256.
            MediaError::Interrupted(_) | MediaError::WrongHash(_) => Self::TooSlow,
            MediaError::Link(reason) => {
                Self::field("link", format!("cannot be downloaded: {reason}."))
            }
            MediaError::Store(error) => error.into(),
        }
    }
}

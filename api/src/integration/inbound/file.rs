//! Response type for the files of inbound messages, and its lookup.

use futures_util::future::try_join_all;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::inbound::InboundRecord;
use zajil_actors::media::{self, StoredMedia};
use zajil_model::id::AccountId;
use zajil_model::inbound::InboundMedia;

use crate::error::ApiError;
use crate::request::RequestUrl;
use crate::state::ApiState;

/// A file that a person sent.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InboundFile {
    /// `available`, `pending` while Zajil still downloads the file, or `gone` if that failed or the
    /// file was deleted.
    #[schema(format = "FileStatus")]
    status: &'static str,
    /// Id of the file, if it is available.
    id: Option<u64>,
    /// Media type of the file, such as `image/jpeg`.
    mime_type: Box<str>,
    /// Size in bytes.
    size: Option<u64>,
    /// Name of the file, if it is a document.
    filename: Option<Box<str>>,
    /// Address of the content. It needs the same authentication as this request.
    url: Option<String>,
}

impl InboundFile {
    /// Describes the file of the message `record`. `state` tells whether the file is stored.
    /// Returns `None` if the message has no file.
    pub(crate) fn new(
        record: &InboundRecord,
        state: Option<media::InboundFile>,
        url: &RequestUrl,
    ) -> Option<Self> {
        let media = record.message.media.as_ref()?;
        Some(match state? {
            media::InboundFile::Stored(stored) => Self::available(stored, url),
            media::InboundFile::Awaited => Self::missing("pending", media),
            media::InboundFile::Gone => Self::missing("gone", media),
        })
    }

    fn available(stored: StoredMedia, url: &RequestUrl) -> Self {
        let id = stored.id.get();
        Self {
            status: "available",
            id: Some(id),
            mime_type: stored.file.mime_type,
            size: Some(stored.file.size),
            filename: stored.name,
            url: Some(url.of_api(&format!("/media/{id}/content"))),
        }
    }

    /// Describes a file that is not stored, with the data that the channel reported.
    fn missing(status: &'static str, media: &InboundMedia) -> Self {
        Self {
            status,
            id: None,
            mime_type: media.mime_type.clone(),
            size: None,
            filename: media.file_name.clone(),
            url: None,
        }
    }
}

/// Returns the file of each message, or `None` if it has none.
pub(crate) async fn files_of(
    api: &ApiState,
    account: AccountId,
    url: &RequestUrl,
    records: &[InboundRecord],
) -> Result<Vec<Option<InboundFile>>, ApiError> {
    let mut states = Vec::with_capacity(records.len());
    for record in records {
        states.push(api.engine.media().inbound_file(account, record));
    }
    let states = try_join_all(states).await?;
    let files = records.iter().zip(states);
    let files = files.map(|(record, state)| InboundFile::new(record, state, url));
    Ok(files.collect())
}

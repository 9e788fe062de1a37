//! Media files that commands send: a local file, the id of a stored file, or a link.

use std::path::Path;

use anyhow::{Result, ensure};
use axum::body::Body;
use zajil_client::Reply;
use zajil_contract::media::{DeleteMedia, Media, MediaChoice, UploadMedia};
use zajil_contract::route::Fields;
use zajil_model::message::MAX_FILE_BYTES;

use crate::client::{Client, FileBody, NodeClient, RequestError};
use crate::input;

/// How WhatsApp can show a file.
pub(in crate::command) const KINDS: [&str; 5] = ["image", "video", "audio", "document", "sticker"];

/// The file of a message or batch.
#[derive(Debug)]
pub(in crate::command) struct Choice {
    pub(in crate::command) kind: Option<String>,
    /// `None` for a link.
    pub(in crate::command) id: Option<u64>,
    pub(in crate::command) link: Option<String>,
    /// Whether the command has uploaded the file.
    is_uploaded: bool,
}

impl Choice {
    /// `media` is a path, `-`, the id of a stored file, or a link. Uploads the file if necessary.
    pub(in crate::command) async fn new(
        client: &NodeClient,
        media: &str,
        kind: Option<&str>,
    ) -> Result<Self> {
        let is_link = media.starts_with("https://") || media.starts_with("http://");
        let mut id = media.parse().ok();
        let is_uploaded = !is_link && id.is_none();
        if is_uploaded {
            id = Some(upload(client, Path::new(media), None).await?.data.id);
        }
        Ok(Self {
            kind: kind.map(str::to_owned),
            id,
            link: is_link.then(|| media.to_owned()),
            is_uploaded,
        })
    }

    pub(in crate::command) fn fields(&self) -> Fields<MediaChoice> {
        MediaChoice::fields()
            .r#type(&self.kind)
            .media_id(self.id)
            .link(&self.link)
    }

    /// Deletes the file from the node if this command uploaded it.
    pub(in crate::command) async fn discard(self, client: &NodeClient) -> Result<(), RequestError> {
        if let Some(id) = self.id.filter(|_| self.is_uploaded) {
            client.call(DeleteMedia::call(id)).await?;
        }
        Ok(())
    }
}

/// Uploads a file, or standard input for `-`. Returns the description of the stored file.
pub(super) async fn upload(
    client: &NodeClient,
    file: &Path,
    name: Option<&str>,
) -> Result<Reply<Media>> {
    let input = input::open(file)?;
    // A file that is too large is refused before any of it is uploaded. Pipes have no size.
    let size = match std::fs::metadata(file) {
        Ok(metadata) if !input::is_stdin(file) => metadata.len(),
        _ => 0,
    };
    let source = input::name(file);
    let limit = MAX_FILE_BYTES;
    ensure!(size <= limit, "{source} is larger than {} MB", limit >> 20);
    let content = FileBody::read(input, source, limit).await?;
    let own_name = file.file_name().filter(|name| *name != "-");
    let own_name = own_name.map(|name| name.to_string_lossy().into_owned());
    let call = UploadMedia::call().filename(name.or(own_name.as_deref()));
    let stored = client.upload(call, "application/octet-stream", Body::new(content));
    Ok(stored.await?)
}

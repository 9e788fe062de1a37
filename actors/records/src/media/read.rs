//! Reads the bytes of a file, part by part.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use zajil_model::id::AccountId;
use zajil_model::message::MediaFile;
use zajil_storage::StoreError;
use zajil_tasks::boxed;
use zajil_transport::MediaBytes;

use super::rows::{CONTENTS, part_count, part_row};
use super::{MediaError, MediaLibrary};

impl MediaLibrary {
    /// Returns the bytes of a file for a client of its account.
    ///
    /// # Errors
    /// `NotFound` if the account no longer has the file, `Busy` if too many are being downloaded.
    #[boxed]
    pub async fn download(
        &self,
        account: AccountId,
        file: &MediaFile,
    ) -> Result<MediaBytes, MediaError> {
        let slot = self.0.content_downloads.acquire(account);
        let slot = slot.ok_or(MediaError::Busy)?;
        let bytes = self.read(account, file).await?;
        let bytes = bytes.ok_or(MediaError::NotFound)?;
        let length = bytes.length();
        // The slot is in use until the client has the last part, or disconnects.
        let parts = stream::unfold((bytes, slot), |(mut bytes, slot)| async move {
            let part = bytes.next().await?;
            Some((part, (bytes, slot)))
        });
        Ok(MediaBytes::new(length, parts))
    }

    /// Returns the bytes of a file, or `None` if the account no longer has it. If the file is
    /// deleted while it is being read, the bytes end with an error.
    #[boxed]
    pub async fn read(
        &self,
        account: AccountId,
        file: &MediaFile,
    ) -> Result<Option<MediaBytes>, StoreError> {
        let row = CONTENTS.row((account, file.sha256), ());
        let Some(content) = row.get(self.store()).await? else {
            return Ok(None);
        };
        let store = Arc::clone(&self.0.ports.store);
        let parts = stream::iter(0..part_count(content.size)).then(move |part| {
            let (store, row) = (Arc::clone(&store), part_row(account, content.parts, part));
            async move {
                let bytes = row.get_bytes(&*store).await.map_err(io::Error::other)?;
                let deleted = || io::Error::new(io::ErrorKind::NotFound, "the file was deleted");
                bytes.map(Bytes::from).ok_or_else(deleted)
            }
        });
        Ok(Some(MediaBytes::new(content.size, parts)))
    }
}

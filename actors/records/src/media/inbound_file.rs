//! State of the files of inbound messages, which are downloaded after their messages have arrived.

use std::convert::Infallible;

use zajil_actors_runtime::rows::{Change, UpdateError};
use zajil_model::id::{AccountId, MediaId};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::rows::{CONTENTS, ContentRecord, FILES};
use super::{MediaError, MediaLibrary, StoredMedia};
use crate::inbound::{self, InboundRecord};

/// State of a file that a person sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InboundFile {
    Stored(StoredMedia),
    /// A node still tries to download the file.
    Awaited,
    /// The file could not be downloaded, was deleted or has expired.
    Gone,
}

impl MediaLibrary {
    /// Deletes the file of an erased message, if it has one, even if waiting messages need it.
    #[boxed]
    pub async fn delete_inbound(
        &self,
        account: AccountId,
        record: &InboundRecord,
    ) -> Result<(), StoreError> {
        let Some(id) = record.message.media.as_ref().and_then(|media| media.stored) else {
            return Ok(());
        };
        match self.delete(account, id).await {
            Ok(()) | Err(MediaError::NotFound) => self.release_content(account, id).await,
            Err(MediaError::Store(error)) => Err(error),
            Err(_) => Err(StoreError::Overloaded),
        }
    }

    /// Deletes the content of a deleted file, unless another file has it or the account had it
    /// first: a person who sends a leaflet back must not end its campaign.
    async fn release_content(&self, account: AccountId, id: MediaId) -> Result<(), StoreError> {
        let Some(record) = FILES.row(account, id).get(self.store()).await? else {
            return Ok(());
        };
        let first = FILES.row(account, record.parts).get(self.store()).await?;
        if first.is_none_or(|first| first.instance.is_none()) {
            return Ok(());
        }
        let release = |content: &mut ContentRecord| {
            if content.files > 0 || content.parts != record.parts {
                return Ok::<_, Infallible>(Change::Keep);
            }
            content.needed_until = Timestamp::default();
            Ok(Change::Put(Vec::new()))
        };
        let row = CONTENTS.row((account, record.file.sha256), ());
        match row.update(self.store(), release).await {
            Ok(_) | Err(UpdateError::Missing(_)) => self
                .delete_expired_content(account, &record)
                .await
                .map(drop),
            Err(UpdateError::Store(error)) => Err(error),
            Err(_) => Err(StoreError::Overloaded),
        }
    }

    /// Returns the state of the file of a message. `None` if the message has no file.
    #[boxed]
    pub async fn inbound_file(
        &self,
        account: AccountId,
        record: &InboundRecord,
    ) -> Result<Option<InboundFile>, MediaError> {
        let Some(media) = &record.message.media else {
            return Ok(None);
        };
        let mut id = media.stored;
        if id.is_none() {
            if self.is_awaited(record.id).await? {
                return Ok(Some(InboundFile::Awaited));
            }
            // The file may have arrived since the caller read the message.
            let record = inbound::find(self.store(), account, record.id).await?;
            id = record.and_then(|record| record.message.media?.stored);
        }
        let Some(id) = id else {
            return Ok(Some(InboundFile::Gone));
        };
        match self.find(account, id).await {
            Ok(stored) => Ok(Some(InboundFile::Stored(stored))),
            Err(MediaError::NotFound) => Ok(Some(InboundFile::Gone)),
            Err(error) => Err(error),
        }
    }
}

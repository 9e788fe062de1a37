//! State of the files of inbound messages, which are downloaded after their messages have arrived.

use zajil_model::id::AccountId;
use zajil_storage::StoreError;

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
    /// Deletes the file of a message, if it has one.
    pub(crate) async fn delete_inbound(
        &self,
        account: AccountId,
        record: &InboundRecord,
    ) -> Result<(), StoreError> {
        let Some(id) = record.message.media.as_ref().and_then(|media| media.stored) else {
            return Ok(());
        };
        match self.delete(account, id).await {
            Ok(()) | Err(MediaError::NotFound) => Ok(()),
            Err(MediaError::Store(error)) => Err(error),
            Err(_) => Err(StoreError::Overloaded),
        }
    }

    /// Returns the state of the file of a message. `None` if the message has no file.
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

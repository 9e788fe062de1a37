//! One attempt to download the file of an inbound message, and the pause until the next.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, InstanceId, MessageId, Shard};
use zajil_model::instance::Instance;
use zajil_model::message::FileOrigin;
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_transport::{ManagementError, SecretsError};

use crate::directory::DirectoryError;
use crate::inbound::{self, InboundRecord};
use crate::media::save::NewFile;
use crate::media::{MediaError, MediaLibrary, MediaSource};
use crate::rows::{TypedRow, TypedTable};

pub(super) const DOWNLOADS: TypedTable<Shard, MessageId, PendingDownload> =
    TypedTable::new(Table::MediaDownloads, "missing file");

/// Pause after the first failure. It doubles with each further failure.
const FIRST_PAUSE: Duration = Duration::from_secs(30);

/// Longest pause between two attempts. A file gets about 35 attempts in a week.
const MAX_PAUSE: Duration = Duration::from_secs(6 * 3_600);

/// Meta deletes a file a week after its message.
const KEPT_BY_CHANNEL: Duration = Duration::from_secs(7 * 86_400);

/// How long a refused download is retried. A refusal mostly means that the channel has deleted the
/// file. But the cause can also be an expired token, which a person replaces within a day.
const REFUSAL_PATIENCE: Duration = Duration::from_secs(86_400);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct PendingDownload {
    account: AccountId,
    instance: InstanceId,
    failures: u32,
    /// Time of the next attempt.
    pub(super) next_at: Timestamp,
    /// SHA-256 of content that arrived, if it differs from the hash that the channel stated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unexpected: Option<[u8; 32]>,
}

#[derive(Debug, thiserror::Error)]
enum DownloadError {
    #[error(transparent)]
    Channel(#[from] ManagementError),
    #[error(transparent)]
    Media(#[from] MediaError),
    #[error("the secrets of the instance cannot be read: {0}")]
    Secrets(#[from] SecretsError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn row_of(message: MessageId) -> TypedRow<PendingDownload> {
    DOWNLOADS.row(message.issuing_shard(), message)
}

/// Returns the row that makes the owner of an instance download the file of a message.
pub(crate) fn download_row(instance: &Instance, message: MessageId) -> RowWrite {
    let pending = PendingDownload {
        account: instance.account,
        instance: instance.id,
        failures: 0,
        next_at: Timestamp::default(),
        unexpected: None,
    };
    row_of(message).put(&pending)
}

impl PendingDownload {
    /// Returns the next attempt after a failure, or `None` to give up.
    fn after(&self, error: &DownloadError, message: MessageId, now: Timestamp) -> Option<Self> {
        let patience = match error {
            DownloadError::Channel(ManagementError::Refused { .. }) => REFUSAL_PATIENCE,
            DownloadError::Media(MediaError::TooLarge | MediaError::Empty) => Duration::ZERO,
            _ => KEPT_BY_CHANNEL,
        };
        let doubled = FIRST_PAUSE.saturating_mul(1 << self.failures.min(16));
        let next_at = now + doubled.min(MAX_PAUSE);
        let is_in_time = next_at < message.tick().time() + patience;
        let unexpected = match error {
            DownloadError::Media(MediaError::WrongHash(hash)) => Some(*hash),
            _ => self.unexpected,
        };
        is_in_time.then(|| Self {
            failures: self.failures + 1,
            next_at,
            unexpected,
            ..self.clone()
        })
    }
}

impl MediaLibrary {
    /// Whether the file of a message may still arrive.
    pub(in crate::media) async fn is_awaited(
        &self,
        message: MessageId,
    ) -> Result<bool, StoreError> {
        Ok(row_of(message).get_bytes(self.store()).await?.is_some())
    }

    /// Downloads the file of a message if it is still missing. Stores the result, or the time of
    /// the next attempt.
    pub(super) async fn try_download(&self, message: MessageId) -> Result<(), StoreError> {
        let row = row_of(message);
        let pending = row.get(self.store()).await?;
        let shard = message.issuing_shard();
        let Some(pending) = pending.filter(|_| self.0.ports.ownership.owns(shard)) else {
            return Ok(());
        };
        let writes = match self.fetch_and_store(&pending, message).await {
            Ok(None) => vec![row.delete()],
            Ok(Some(record)) => {
                let changed = inbound::replace(self.store(), pending.account, &record).await?;
                // The person may have been erased during the download.
                if changed.is_none() {
                    self.delete_inbound(pending.account, &record).await?;
                }
                changed.into_iter().chain([row.delete()]).collect()
            }
            Err(error) => {
                self.0.metrics.downloads_failed.increment(1);
                let next = pending.after(&error, message, self.now());
                let is_last = next.is_none();
                tracing::warn!(id = %message, %error, is_last, "cannot download the file of a message");
                match next {
                    Some(next) => {
                        self.resume_downloads(shard);
                        vec![row.put(&next)]
                    }
                    None => vec![row.delete()],
                }
            }
        };
        self.store().write(writes).await?;
        Ok(())
    }

    /// Returns the message with its stored file, or `None` if there is nothing to download.
    async fn fetch_and_store(
        &self,
        pending: &PendingDownload,
        message: MessageId,
    ) -> Result<Option<InboundRecord>, DownloadError> {
        let (account, directory) = (pending.account, &self.0.ports.directory);
        let record = inbound::find(self.store(), account, message).await?;
        let instance = directory.instance_of(account, pending.instance).await?;
        let (Some(mut record), Some(instance)) = (record, instance) else {
            return Ok(None);
        };
        let missing = record.message.media.as_mut();
        let Some(media) = missing.filter(|media| media.stored.is_none()) else {
            return Ok(None);
        };
        let channels = directory.channels();
        let Some(factory) = channels.get(instance.transport) else {
            return Ok(None);
        };
        let bytes = if channels.is_device(&instance) {
            let id = channels.open_text(instance.id, &media.id)?;
            factory.download_for_device(&id).await?
        } else if let Some(management) = factory.management() {
            let secrets = channels.secrets_of(&instance)?;
            management
                .download_media(&instance.settings, &secrets, &media.id)
                .await?
        } else {
            return Ok(None);
        };
        // If the same content arrives twice, accept it: then the stated hash is wrong, not the
        // content.
        let hashes: Vec<_> = media.sha256.into_iter().chain(pending.unexpected).collect();
        let origin = FileOrigin {
            sender: record.message.sender.addresses().collect(),
            received_at: record.received_at,
        };
        let new = NewFile {
            account,
            name: media.file_name.as_deref(),
            instance: Some(pending.instance),
            origin: Some(&origin),
            source: MediaSource::Inbound,
            check: None,
            hashes: &hashes,
        };
        let stored = self.save(new, bytes).await?;
        media.stored = Some(stored.id);
        Ok(Some(record))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &row_of(id(3)).key,
            Table::MediaDownloads,
            &[&[0, 3]],
            &[THREE],
        );
    }
}

//! The duty to download the files of inbound messages from the channel, which deletes them after a
//! week.
//!
//! A row for each missing file is stored with its message. The row also counts the failed attempts,
//! so that a restart does not shorten the pauses between them.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::duties::{self, Driver, Duty, DutyError, Next};
use zajil_actors_runtime::rows::{Kept, Personal, TypedRow, TypedTable};
use zajil_model::id::{AccountId, InstanceId, MessageId, Shard};
use zajil_model::instance::Instance;
use zajil_model::message::FileOrigin;
use zajil_model::time::Timestamp;
use zajil_model::time::backoff::Backoff;
use zajil_storage::{DiskPressure, RowWrite, StoreError, Table};
use zajil_transport::{ManagementError, SecretsError};

use crate::directory::DirectoryError;
use crate::inbound::{self, InboundRecord};
use crate::media::save::NewFile;
use crate::media::{MediaError, MediaLibrary, MediaSource};

/// Pauses between the attempts for one file. A file gets about 35 attempts in a week.
const PAUSES: Backoff = Backoff::doubling(Duration::from_secs(30), Duration::from_hours(6));

/// Meta deletes a file a week after its message.
const KEPT_BY_CHANNEL: Duration = Duration::from_secs(7 * 86_400);

/// How long a refused download is retried. A refusal mostly means that the channel has deleted the
/// file. But the cause can also be an expired token, which a person replaces within a day.
const REFUSAL_PATIENCE: Duration = Duration::from_secs(86_400);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PendingDownload {
    account: AccountId,
    instance: InstanceId,
    failures: u32,
    /// Time of the next attempt.
    next_at: Timestamp,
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
    #[error("the secrets of the number cannot be read: {0}")]
    Secrets(#[from] SecretsError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn row_of(message: MessageId) -> TypedRow<PendingDownload> {
    MediaLibrary::ROWS.row(message.issuing_shard(), message)
}

/// Returns the row that makes the owner of an instance download the file of a message.
pub fn download_row(instance: &Instance, message: MessageId) -> RowWrite {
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
        let next_at = now + PAUSES.pause(self.failures + 1);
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

impl Duty for MediaLibrary {
    type Partition = Shard;
    type Key = MessageId;
    type Row = PendingDownload;

    const NAME: &'static str = "downloads";
    const ROWS: TypedTable<Shard, MessageId, PendingDownload> = TypedTable::new(
        Table::MediaDownloads,
        "missing file",
        Kept::Until("the file is downloaded or given up"),
        Personal::No,
    );
    /// About 30 files a second, without delaying the messages that share the connection.
    const AT_ONCE: usize = 8;
    /// Each file has its own [`PAUSES`], so a search only looks for the files that are due.
    const RETRY: Backoff = Backoff::fixed(Duration::from_secs(30));
    const IF_DAMAGED: &'static str = "The file of that inbound message is not downloaded. If the \
                                      account needs it, the person has to send it again.";

    fn driver(&self) -> &Driver {
        &self.0.downloads
    }

    fn describe(message: MessageId) -> String {
        format!("message {message}")
    }

    async fn run(
        &self,
        shard: Shard,
        message: MessageId,
        pending: Self::Row,
    ) -> Result<Next, DutyError> {
        let is_served = self.0.ports.ownership.owns(shard);
        if !is_served
            || pending.next_at > self.now()
            || self.store().disk_pressure() > DiskPressure::None
        {
            return Ok(match pending.failures {
                0 => Next::Wait,
                // The first attempt is made when the message arrives.
                _ => Next::WaitAfterFailure(message.tick().time()),
            });
        }
        match self.fetch_and_store(&pending, message).await {
            Ok(None) => Ok(Next::Done(Vec::new())),
            Ok(Some(record)) => {
                let changed = inbound::replace(self.store(), pending.account, &record).await?;
                // The person may have been erased during the download.
                if changed.is_none() {
                    self.delete_inbound(pending.account, &record).await?;
                }
                Ok(Next::Done(changed.into_iter().collect()))
            }
            Err(error) => {
                self.0.metrics.downloads_failed.increment(1);
                let write = match pending.after(&error, message, self.now()) {
                    Some(next) => row_of(message).put(&next),
                    None => {
                        tracing::warn!(id = %message, %error, "gave up the file of a message");
                        row_of(message).delete()
                    }
                };
                self.store().write(vec![write]).await?;
                Err(error.into())
            }
        }
    }
}

impl MediaLibrary {
    /// Whether the file of a message may still arrive.
    pub(super) async fn is_awaited(&self, message: MessageId) -> Result<bool, StoreError> {
        Ok(row_of(message).get_bytes(self.store()).await?.is_some())
    }

    /// Downloads the file of a message whose [`download_row`] is stored.
    pub fn download_soon(&self, message: MessageId) {
        duties::run_soon(self, message.issuing_shard(), message);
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
    use zajil_actors_runtime::rows::testing::{THREE, assert_key, id};

    use super::*;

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

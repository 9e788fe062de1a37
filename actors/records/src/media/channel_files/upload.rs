//! Uploads one file to the messaging channel of an instance, and deletes file ids that have
//! expired.

use std::time::Duration;

use zajil_actors_runtime::rows::{SCAN_ROWS, ScannedRow, Sweep, Swept};
use zajil_model::id::InstanceId;
use zajil_model::message::MediaFile;
use zajil_storage::StoreError;
use zajil_tasks::boxed;
use zajil_transport::{ManagementError, MediaIdError};

use super::{CHANNEL_FILES, ChannelFile, MAX_SLOTS_PER_FILE, temporary};
use crate::media::MediaLibrary;
use crate::media::rows::part_count;

/// Time limit of an upload. Without it, a connection that hangs would block the file. The limit is
/// enough for the largest file at 200 KB/s.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(600);

impl MediaLibrary {
    pub(super) async fn upload_to_channel(
        &self,
        instance: InstanceId,
        file: &MediaFile,
    ) -> Result<ChannelFile, MediaIdError> {
        let slots = part_count(file.size).clamp(1, MAX_SLOTS_PER_FILE);
        let _turn = self.0.channel_files.slots.acquire_many(slots).await;
        let directory = &self.0.ports.directory;
        let instance = directory.instance_by_id(instance).await;
        let instance = instance.map_err(|error| temporary(&error))?;
        let instance = instance.ok_or(MediaIdError::Missing)?;
        let channels = directory.channels();
        let secrets = channels.secrets_of(&instance);
        let secrets = secrets.map_err(|error| temporary(&error))?;
        let factory = channels.get(instance.transport);
        let management = factory.and_then(|factory| factory.management());
        let management = management.ok_or(MediaIdError::Missing)?;
        let bytes = self.read(instance.account, file).await;
        let bytes = bytes.map_err(|error| temporary(&error))?;
        let bytes = bytes.ok_or(MediaIdError::Missing)?;
        let upload = management.upload_media(&instance.settings, &secrets, file, bytes);
        match tokio::time::timeout(UPLOAD_TIMEOUT, upload).await {
            Ok(Ok(uploaded)) => Ok(ChannelFile {
                id: uploaded.id,
                until: uploaded.until,
            }),
            Ok(Err(ManagementError::Refused { code, message })) => {
                Err(MediaIdError::Refused { code, message })
            }
            Ok(Err(error @ ManagementError::Unreachable(_))) => Err(temporary(&error)),
            Err(late) => Err(temporary(&late)),
        }
    }

    /// Deletes all stored file ids of an instance.
    #[boxed]
    pub async fn delete_ids(&self, instance: InstanceId) -> Result<(), StoreError> {
        CHANNEL_FILES.delete_partition(self.store(), instance).await
    }
}

/// Deletes the stored file ids of an instance that have expired or are corrupt.
pub(super) fn delete_expired_ids(sweep: Sweep<'_>, instance: InstanceId) -> Swept<'_> {
    Box::pin(async move {
        let mut scan = CHANNEL_FILES.scan(instance);
        while let Some(mut rows) = scan.next(sweep.store, SCAN_ROWS).await? {
            rows.retain(|row| !row.value().is_ok_and(|file| file.until >= sweep.now));
            if !rows.is_empty() {
                let deletes = rows.into_iter().map(ScannedRow::delete);
                sweep.store.write(deletes.collect()).await?;
            }
        }
        Ok(())
    })
}

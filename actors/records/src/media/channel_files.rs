//! Uploads files to the messaging channel, and stores the ids that the channel assigns to them.
//! Each file is uploaded once for each instance, even if many messages wait for it.

use std::fmt::Display;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::{Age, Kept, Personal, Sweeper, TypedTable};
use zajil_model::id::InstanceId;
use zajil_model::message::MediaFile;
use zajil_model::problem;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;
use zajil_transport::{MediaIdError, MediaIds};

use super::{MediaLibrary, MediaPorts};

mod upload;

/// Uploaded files by their SHA-256.
pub const CHANNEL_FILES: TypedTable<InstanceId, [u8; 32], ChannelFile> = TypedTable::new(
    Table::ChannelMedia,
    "file at the channel",
    Kept::For(
        Age::StatedInRow,
        Sweeper::EachInstance(upload::delete_expired_ids),
    ),
    Personal::No,
);

/// An id is not used in the last hour of its validity, because the message with the id may still
/// wait before it is sent.
const LAST_HOUR: Duration = Duration::from_secs(3_600);

/// Slots for uploads to channels on a node. A file needs one slot for each of its parts of 256 KiB,
/// up to [`MAX_SLOTS_PER_FILE`]. So 32 small files are uploaded at once. Each takes up to 512 KiB
/// of memory, for the part that is being sent and its copy in the store.
const UPLOAD_SLOTS: usize = 32;

/// Maximum number of slots for one file. So at most eight large files are uploaded at once. They
/// share the bandwidth: with more files, all of them could reach their time limit and start again.
const MAX_SLOTS_PER_FILE: u32 = 4;

/// Maximum number of times within [`REPEAT_WINDOW`] that a file is uploaded again because the
/// channel rejected its id. Without this limit, each message of a batch would upload the file again
/// if the channel stores it, but refuses to send it.
const MAX_REPEATS: u32 = 3;

const REPEAT_WINDOW: Duration = Duration::from_secs(3_600);

/// Time after a failed upload in which other messages get the same error. Otherwise each message of
/// a batch would upload a file that the channel refuses.
const FAILURE_PAUSE: Duration = Duration::from_secs(10);

/// Maximum number of cached ids, of about 150 bytes each.
const CACHE_CAPACITY: usize = 20_000;

/// Instance, and SHA-256 of the file.
type FileKey = (InstanceId, [u8; 32]);

type UploadResult = Result<Box<str>, MediaIdError>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ChannelFile {
    id: Box<str>,
    /// End of the time in which messages can refer to the id.
    until: Timestamp,
}

pub(super) struct ChannelFiles {
    uploaded: ReadCache<FileKey, ChannelFile>,
    failed: Cache<FileKey, (Mono, MediaIdError)>,
    /// When the failures of an instance were last forgotten.
    forgotten_at: Cache<InstanceId, Mono>,
    /// Time of the first repeated upload of a file, and the number of repeated uploads.
    repeated: Cache<FileKey, (Mono, u32)>,
    running: Mutex<FxHashMap<FileKey, watch::Receiver<Option<UploadResult>>>>,
    slots: Semaphore,
}

enum Upload {
    Ended(UploadResult),
    Running(watch::Receiver<Option<UploadResult>>),
}

impl ChannelFiles {
    pub(super) fn new(ports: &MediaPorts) -> Self {
        Self {
            uploaded: ReadCache::new(
                CACHE_CAPACITY,
                Lifetime::FOREVER,
                &ports.clock,
                &ports.tasks,
            ),
            failed: Cache::new(CACHE_CAPACITY),
            forgotten_at: Cache::new(CACHE_CAPACITY),
            repeated: Cache::new(CACHE_CAPACITY),
            running: Mutex::default(),
            slots: Semaphore::new(UPLOAD_SLOTS),
        }
    }

    /// Counts a repeated upload of a file. Returns `false` if there were too many.
    fn count_repeat(&self, key: FileKey, now: Mono) -> bool {
        let counted = self.repeated.get(&key);
        let counted = counted.filter(|(since, _)| now.since(*since) < REPEAT_WINDOW);
        let (since, count) = counted.unwrap_or((now, 0));
        if count == MAX_REPEATS {
            return false;
        }
        self.repeated.insert_written(key, (since, count + 1));
        true
    }
}

impl ChannelFile {
    /// Returns the id if a message can still refer to it.
    fn usable(&self, now: Timestamp, rejected: Option<&str>) -> Option<Box<str>> {
        let is_usable = self.until > now + LAST_HOUR && rejected != Some(&*self.id);
        is_usable.then(|| self.id.clone())
    }
}

/// Removes an upload from the running ones when dropped, so also if the upload panics.
struct RunningUpload {
    library: MediaLibrary,
    key: FileKey,
}

impl Drop for RunningUpload {
    fn drop(&mut self) {
        let running = &self.library.0.channel_files.running;
        running.lock().remove(&self.key);
    }
}

#[boxed]
impl MediaIds for MediaLibrary {
    async fn id_of(
        &self,
        instance: InstanceId,
        file: &MediaFile,
        rejected: Option<&str>,
    ) -> Result<Box<str>, MediaIdError> {
        let uploaded = self.channel_file((instance, file.sha256)).await;
        let uploaded = uploaded.map_err(|error| temporary(&error))?;
        if let Some(id) = uploaded.and_then(|file| file.usable(self.now(), rejected)) {
            return Ok(id);
        }
        let mut upload = match self.upload_once(instance, file, rejected) {
            Upload::Ended(result) => return result,
            Upload::Running(upload) => upload,
        };
        let ended = upload.wait_for(Option::is_some).await;
        let result = ended.ok().and_then(|result| result.clone());
        let stopped = || MediaIdError::Temporary(problem::node_stopping().to_string());
        result.unwrap_or_else(|| Err(stopped()))
    }
}

impl MediaLibrary {
    /// Lets an instance try its uploads again at once, because the cause of a refusal may be gone.
    pub fn forget_failed_uploads(&self, instance: InstanceId) {
        let now = self.0.ports.clock.mono();
        self.0
            .channel_files
            .forgotten_at
            .insert_written(instance, now);
    }

    async fn channel_file(&self, key: FileKey) -> Result<Option<ChannelFile>, StoreError> {
        let read = || {
            let (library, row) = (self.clone(), CHANNEL_FILES.row(key.0, key.1));
            // The next upload replaces a corrupt row.
            async move { row.get_if_intact(library.store()).await }
        };
        self.0.channel_files.uploaded.find(&key, read).await
    }

    /// Joins the upload of a file, or starts it.
    fn upload_once(
        &self,
        instance: InstanceId,
        file: &MediaFile,
        rejected: Option<&str>,
    ) -> Upload {
        let (files, ports) = (&self.0.channel_files, &self.0.ports);
        let key = (instance, file.sha256);
        let mut running = files.running.lock();
        if let Some(upload) = running.get(&key) {
            return Upload::Running(upload.clone());
        }
        // An upload may have ended since the caller looked for its result.
        let uploaded = files.uploaded.peek(&key);
        if let Some(id) = uploaded.and_then(|file| file.usable(self.now(), rejected)) {
            return Upload::Ended(Ok(id));
        }
        if let Some((at, error)) = files.failed.get(&key)
            && ports.clock.mono().since(at) < FAILURE_PAUSE
            && files
                .forgotten_at
                .get(&instance)
                .is_none_or(|forgotten| forgotten < at)
        {
            return Upload::Ended(Err(error));
        }
        if rejected.is_some() && !files.count_repeat(key, ports.clock.mono()) {
            return Upload::Ended(Err(MediaIdError::Unusable));
        }
        let (reply, upload) = watch::channel(None);
        running.insert(key, upload.clone());
        drop(running);
        let entry = RunningUpload {
            library: self.clone(),
            key,
        };
        let (library, file) = (self.clone(), file.clone());
        // Run the upload in its own task, because callers with a time limit may stop waiting.
        let work = async move {
            let result = library.upload_to_channel(instance, &file).await;
            let result = library.remember(key, result).await;
            // From here on, callers find the result in the caches.
            drop(entry);
            reply.send_replace(Some(result));
        };
        let work = ports.stop.clone().run_until_cancelled_owned(work);
        ports.tasks.spawn(work);
        Upload::Running(upload)
    }

    async fn remember(
        &self,
        key: FileKey,
        result: Result<ChannelFile, MediaIdError>,
    ) -> UploadResult {
        let files = &self.0.channel_files;
        match result {
            Ok(file) => {
                self.0.metrics.uploads.increment(1);
                let id = file.id.clone();
                let row = CHANNEL_FILES.row(key.0, key.1).put(&file);
                files.uploaded.set(key, file);
                if let Err(error) = self.store().write(vec![row]).await {
                    // The next owner of the instance uploads the file again.
                    tracing::warn!(instance = %key.0, %error, "cannot store the channel's id of a file");
                }
                Ok(id)
            }
            Err(error) => {
                tracing::warn!(instance = %key.0, %error, "cannot upload a file to the channel");
                let failed = (self.0.ports.clock.mono(), error.clone());
                files.failed.insert_written(key, failed);
                Err(error)
            }
        }
    }
}

fn temporary(error: &dyn Display) -> MediaIdError {
    MediaIdError::Temporary(error.to_string())
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let file = CHANNEL_FILES.row(id(1), [7; 32]).key;
        assert_key(&file, Table::ChannelMedia, &[ONE], &[&[7; 32]]);
    }
}

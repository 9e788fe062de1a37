//! Downloads the files of inbound messages from the messaging channel, which deletes them after a
//! week.
//!
//! A row for each missing file is stored with its message. So a later owner of the instance
//! continues the downloads, and a backlog of missing files needs no memory.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashSet;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{MissedTickBehavior, interval};
use zajil_model::id::{MessageId, Shard};
use zajil_storage::{Room, StoreError};

use super::MediaLibrary;
use attempt::DOWNLOADS;

mod attempt;

pub(crate) use attempt::download_row;

/// Maximum number of concurrent downloads on a node: about 30 files a second, without delaying the
/// messages that share the connection.
const MAX_DOWNLOADS: usize = 8;

/// Maximum number of new files that wait in memory. Further files are found in the store.
const MAX_WAITING: usize = 1_000;

/// Interval between searches for files whose next attempt is due.
const SEARCH_INTERVAL: Duration = Duration::from_secs(30);

/// Rows that a search reads at a time.
const SEARCH_ROWS: usize = 100;

pub(super) struct Downloads {
    /// Messages with new files; empty until the downloads are started.
    soon: OnceLock<mpsc::Sender<MessageId>>,
    /// Shards that may have rows of missing files.
    shards: Mutex<BTreeSet<Shard>>,
    running: Mutex<FxHashSet<MessageId>>,
    slots: Arc<Semaphore>,
}

impl Default for Downloads {
    fn default() -> Self {
        Self {
            soon: OnceLock::new(),
            shards: Mutex::default(),
            running: Mutex::default(),
            slots: Arc::new(Semaphore::new(MAX_DOWNLOADS)),
        }
    }
}

/// Rows that a search cannot decode. They stay in the store, so every search finds them again.
#[derive(Default)]
struct DamagedRows {
    count: usize,
    /// Message of the first such row, and the error.
    first: Option<(MessageId, StoreError)>,
}

impl DamagedRows {
    fn add(&mut self, message: MessageId, error: StoreError) {
        self.count += 1;
        self.first.get_or_insert((message, error));
    }
}

/// Removes a download from the running ones when dropped, so also if the download panics.
struct RunningDownload {
    library: MediaLibrary,
    message: MessageId,
}

impl Drop for RunningDownload {
    fn drop(&mut self) {
        let running = &self.library.0.downloads.running;
        running.lock().remove(&self.message);
    }
}

impl MediaLibrary {
    /// Starts to download the files of the shards that this node serves. Later calls do nothing.
    pub(crate) fn start_downloads(&self) {
        let (soon, arrived) = mpsc::channel(MAX_WAITING);
        if self.0.downloads.soon.set(soon).is_err() {
            return;
        }
        let ports = &self.0.ports;
        if ports.ownership.is_alone() {
            self.0.downloads.shards.lock().extend(Shard::all());
        }
        // Use two tasks, which take turns at the slots, so that new files do not wait for a whole
        // backlog.
        let new = self.clone().download_new(arrived);
        let new = ports.stop.clone().run_until_cancelled_owned(new);
        ports.tasks.spawn(new);
        let missing = self.clone().download_missing();
        let missing = ports.stop.clone().run_until_cancelled_owned(missing);
        ports.tasks.spawn(missing);
    }

    async fn download_new(self, mut arrived: mpsc::Receiver<MessageId>) {
        while let Some(message) = arrived.recv().await {
            self.begin_download(message).await;
        }
    }

    async fn download_missing(self) {
        let mut searches = interval(SEARCH_INTERVAL);
        searches.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            searches.tick().await;
            self.search_downloads().await;
        }
    }

    /// Downloads the file of a message whose [`download_row`] is stored.
    pub(crate) fn download_soon(&self, message: MessageId) {
        let soon = self.0.downloads.soon.get();
        if soon.is_none_or(|soon| soon.try_send(message).is_err()) {
            self.resume_downloads(message.issuing_shard());
        }
    }

    /// Continues the downloads of a shard at the next search.
    pub(crate) fn resume_downloads(&self, shard: Shard) {
        self.0.downloads.shards.lock().insert(shard);
    }

    async fn search_downloads(&self) {
        let shards = std::mem::take(&mut *self.0.downloads.shards.lock());
        let mut damaged = DamagedRows::default();
        for shard in shards {
            if let Err(error) = self.search_shard(shard, &mut damaged).await {
                tracing::warn!(%shard, %error, "cannot search for missing files");
                self.resume_downloads(shard);
            }
        }
        if let Some((id, error)) = damaged.first {
            let rows = damaged.count;
            tracing::error!(%id, %error, rows, "skipped missing files whose rows are damaged");
        }
    }

    async fn search_shard(
        &self,
        shard: Shard,
        damaged: &mut DamagedRows,
    ) -> Result<(), StoreError> {
        let mut scan = DOWNLOADS.scan(shard);
        while self.0.ports.ownership.owns(shard)
            && let Some(rows) = scan.next(self.store(), SEARCH_ROWS).await?
        {
            // Search again until no row is left.
            self.resume_downloads(shard);
            for row in &rows {
                let Some(message) = row.sort() else {
                    continue;
                };
                match row.value() {
                    Ok(pending) if pending.next_at <= self.now() => {
                        self.begin_download(message).await;
                    }
                    Ok(_) => {}
                    Err(error) => damaged.add(message, error),
                }
            }
        }
        Ok(())
    }

    /// Waits for a free slot, and downloads the file of a message in the background.
    async fn begin_download(&self, message: MessageId) {
        let downloads = &self.0.downloads;
        let slot = Arc::clone(&downloads.slots).acquire_owned().await;
        if self.store().room() > Room::Ample {
            return self.resume_downloads(message.issuing_shard());
        }
        if !downloads.running.lock().insert(message) {
            return;
        }
        let entry = RunningDownload {
            library: self.clone(),
            message,
        };
        let work = async move {
            let library = &entry.library;
            if let Err(error) = library.try_download(message).await {
                tracing::warn!(id = %message, %error, "cannot update a missing file");
                library.resume_downloads(message.issuing_shard());
            }
            drop(slot);
        };
        let work = self.0.ports.stop.clone().run_until_cancelled_owned(work);
        self.0.ports.tasks.spawn(work);
    }
}

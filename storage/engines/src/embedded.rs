//! Embedded store: a file log, and a projection of it (its queryable state), in one directory.
//!
//! ```text
//! append ─► committer ─► log (write, sync) ─► projector ─► callback
//!                                                └► flusher ─► fjall
//! ```
//!
//! The committer thread writes waiting appends to the log in groups. It applies small groups to the
//! projection itself. The projector thread applies large groups, so that the committer can write
//! the next group meanwhile. The flusher thread writes the projection to fjall, an embedded
//! key-value database.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::id::{Epoch, Shard, Tick};
use zajil_model::time::Clock;

mod append;
mod backup;
mod backup_reader;
mod call;
mod commit_stage;
pub mod disk_space;
mod fjall_kv;
mod fjall_recovery;
mod format;
mod last_backup;
pub mod log;
mod open;
mod projector;
mod redo_file;
mod restore;
mod shared;
mod staged_store;
mod store;
mod unlogged;
mod verify;

pub use last_backup::last_backup_time;
pub use open::{OpenError, exists};
pub use restore::{RestoreError, restore};
pub use staged_store::StagedStore;
pub use verify::verify;

use call::StoreCall;
use commit_stage::StoreCommitStage;
use disk_space::{DiskSpace, FileSystem};
use log::{Committer, Failpoints, FileLog, SEGMENT_BYTES};
use shared::StoreInner;

use crate::projection::Budgets;
use crate::transfer::ExportSource;

/// Maximum number of groups that wait for the projector. At this limit the committer waits, its
/// queue fills and appends are refused, so memory is bounded.
const GROUPS_AHEAD: usize = 4;

/// Interval at which an export checks whether all mass cancels are applied. Applying them takes
/// some milliseconds.
const CANCEL_POLL_INTERVAL: std::time::Duration = std::time::Duration::from_millis(5);

/// Called once with the reason when the store has failed permanently. After that, the process must
/// end. All acknowledged data is in the log, and the next start restores it.
pub type OnStoreFailed = Arc<dyn Fn(&str) + Send + Sync>;

#[derive(Clone, derive_more::Debug)]
#[debug("EmbeddedConfig({dir:?})")]
pub struct EmbeddedConfig {
    /// Data directory, created if missing. Only one process at a time can use it.
    pub dir: PathBuf,
    pub clock: Arc<dyn Clock>,
    pub on_fatal: OnStoreFailed,
    /// Size of a log segment in bytes. Cannot change after the store was created. Tests use small
    /// ones. With the default, a store that is created on a small disk gets half the size.
    pub segment_bytes: u64,
    /// Whether a new segment is filled with zeros. Otherwise, the file system is only asked to
    /// reserve its space. The files have the same content either way, so this can change at any
    /// start.
    pub zero_fill: bool,
    /// Whether to bypass the page cache for log writes, if the file system supports it.
    pub direct: bool,
    /// Maximum number of writes in a step of a periodic flush. Tests use a small number.
    pub flush_step_writes: usize,
    /// Lowest position in a new log. An import sets it above all imported cursors of the change
    /// feed, so that later changes get higher cursors. Ignored if the log exists.
    pub min_lsn: u64,
    pub budgets: Budgets,
    /// New messages are refused when fewer bytes than this are free on the file system. They are
    /// accepted again when a quarter more than this is free. Below half of this value, flushes
    /// pause, too. `None` means [`disk_space::MIN_FREE`], or a twentieth of the file system if that
    /// is less.
    pub min_free: Option<u64>,
    pub space: Arc<dyn DiskSpace>,
    /// Hooks for crash tests.
    pub failpoints: Failpoints,
}

impl EmbeddedConfig {
    pub fn new(dir: impl Into<PathBuf>, clock: Arc<dyn Clock>, on_fatal: OnStoreFailed) -> Self {
        Self {
            dir: dir.into(),
            clock,
            on_fatal,
            segment_bytes: SEGMENT_BYTES,
            zero_fill: true,
            direct: true,
            flush_step_writes: redo_file::STEP_WRITES,
            min_lsn: 0,
            budgets: Budgets::default(),
            min_free: None,
            space: Arc::new(FileSystem),
            failpoints: Failpoints::default(),
        }
    }
}

/// Limits for issued ids, as ticks (the time part of an id). One limit is stored for all shards.
#[derive(Debug)]
struct IdCeilings {
    /// No earlier process issued an id above this tick.
    before: Tick,
    /// Highest limit that is stored or being stored.
    written: Tick,
    /// Limits of this process by shard.
    raised: FxHashMap<Shard, Tick>,
}

#[derive(Debug)]
struct Threads {
    projector: JoinHandle<()>,
    flusher: JoinHandle<()>,
    watcher: JoinHandle<()>,
}

/// A store in a directory of this machine.
///
/// The effect of damage, such as a flipped bit or a truncated file, depends on its place:
/// - At the end of the log, damage looks like a write that a crash interrupted, and is cut off. A
///   crash alone loses no acknowledged data.
/// - Elsewhere in the part of the log that a start replays, damage keeps the store from opening.
///   The store reports file and offset, and changes nothing.
/// - In older log segments, damage is found when the data is read. Queries that need the damaged
///   chunk (messages that were accepted together) fail with
///   [`StoreError::Corrupt`](zajil_storage::StoreError::Corrupt). Sending from its queue stops at this
///   chunk, because skipping accepted messages would lose them silently.
/// - In the files of fjall, checksums reveal damage, and the store fails or does not open. In its
///   journals, fjall can also mistake damage for an interrupted write, and discard all later data.
#[derive(Debug)]
pub struct EmbeddedStore {
    dir: PathBuf,
    shared: Arc<StoreInner>,
    log: Arc<FileLog>,
    committer: Arc<Committer<StoreCall>>,
    epoch: Epoch,
    ceilings: Mutex<IdCeilings>,
    threads: Mutex<Option<Threads>>,
    /// Locked while files are copied or deleted, so that backups and retention exclude each other.
    files_lock: Arc<Mutex<()>>,
    /// File that is locked while the store is open.
    lock: File,
}

impl EmbeddedStore {
    /// Opens or creates a store and replays the log from the last flush.
    ///
    /// # Errors
    /// Another process uses the directory, an I/O operation fails, or stored data is damaged in a
    /// way that a crash cannot cause.
    pub fn open(config: EmbeddedConfig) -> Result<Self, OpenError> {
        let opened = open::open(&config)?;
        last_backup::show(&config.dir);
        let (sender, receiver) = sync_channel(GROUPS_AHEAD);
        let commit = StoreCommitStage::new(Arc::clone(&opened.shared), sender);
        let committer = Arc::new(Committer::start(&opened.log, commit)?);
        let projector = {
            let (shared, committer) = (Arc::clone(&opened.shared), Arc::clone(&committer));
            spawn("store-project", move || {
                projector::project(&shared, &committer, &receiver)
            })?
        };
        let flusher = {
            let shared = Arc::clone(&opened.shared);
            spawn("store-flush", move || {
                projector::flush_periodically(&shared)
            })?
        };
        let watcher = {
            let shared = Arc::clone(&opened.shared);
            spawn("store-space", move || {
                shared
                    .space_monitor
                    .watch(|| shared.projection.least_demand());
            })?
        };
        let (before, written) = (opened.ceiling, opened.ceiling);
        Ok(Self {
            dir: config.dir,
            shared: opened.shared,
            log: opened.log,
            committer,
            epoch: opened.epoch,
            ceilings: Mutex::new(IdCeilings {
                before,
                written,
                raised: FxHashMap::default(),
            }),
            threads: Mutex::new(Some(Threads {
                projector,
                flusher,
                watcher,
            })),
            files_lock: Arc::default(),
            lock: opened.lock,
        })
    }

    /// Returns the contents of the store for an export. Nothing may write to the store meanwhile.
    /// Waits until pending mass cancels are applied, so that the change feed contains them.
    ///
    /// # Errors
    /// The store has failed.
    pub fn source(&self) -> Result<ExportSource, zajil_storage::StoreError> {
        while !self.shared.projection.pending_cancels().is_empty() {
            self.shared.check()?;
            std::thread::sleep(CANCEL_POLL_INTERVAL);
        }
        let ceiling = self.ceilings.lock().written;
        Ok(ExportSource {
            kind: "embedded",
            parts: vec![self.shared.projection.clone()],
            rows: self.shared.projection.clone(),
            ceilings: Shard::all().map(|shard| (shard, ceiling)).collect(),
        })
    }

    /// Writes waiting appends and ends the threads.
    fn stop(&self) {
        self.committer.close();
        let Some(threads) = self.threads.lock().take() else {
            return;
        };
        self.shared.space_monitor.stop();
        for thread in [threads.projector, threads.flusher, threads.watcher] {
            if thread.join().is_err() {
                let error = zajil_storage::StoreError::Invalid("a thread panicked".into());
                self.shared.fail("run its threads", &error);
            }
        }
    }
}

impl Drop for EmbeddedStore {
    fn drop(&mut self) {
        self.stop();
        if let Err(error) = self.lock.unlock() {
            tracing::warn!(%error, "the data directory stays locked until the process ends");
        }
    }
}

fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, OpenError> {
    let thread = std::thread::Builder::new().name(name.to_owned()).spawn(run);
    thread.map_err(open::io("start the thread", name.as_ref()))
}

//! CQL store: stores all data in ScyllaDB or a compatible database, which several nodes share.
//!
//! ```text
//! append ─► writer of the group ─► log (one row) ─► projection of the shard (memory) ─► callback
//!                                                   └► flush of the group ─► table
//! ```

use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, mpsc};

use parking_lot::{Mutex, RwLock};
use rustc_hash::FxHashMap;
use tokio::runtime::Runtime;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, SHARDS, Shard};
use zajil_tasks::SpawnBoxed as _;

mod config;
mod context;
mod datacenter;
mod dated;
mod db;
mod either_values;
pub mod feed;
mod group;
mod group_head;
mod group_log;
mod intents;
mod kv_table;
mod lifetime;
mod log_clock;
mod log_table;
mod merge;
mod missing;
mod open_groups;
mod person_index;
mod probe;
mod queries;
mod random;
mod read_view;
mod redo_log;
mod replay;
mod request_error;
mod retention;
mod retry;
mod row_table;
mod schema;
mod shard;
mod shared_requests;
mod silent_servers;
mod source;
mod split_range;
mod statements;
mod store;
mod table_options;
mod tasks;
#[cfg(test)]
mod testing;
mod tls;
mod writer;

pub use config::{CqlConfig, CqlOpenError, Credentials, IfMissing, Timeouts, Unreachable};
pub use group::RecoveredGroup;
pub use log_clock::LogClock;
pub use probe::KeyspaceProbe;
pub use source::KeyspaceContents;
pub use tls::{ClientCertificate, TlsConfig, TlsError};

use context::OpenContext;
use db::CqlDatabase;
use group::OpenGroup;
use lifetime::GroupLifetime;
use open_groups::FailedOpening;
use writer::WriterMsg;

/// Maximum number of threads that send database requests and apply small commits. One of them
/// handles several thousand messages a second. They also send the lease renewals, so a node keeps
/// its lease even if all its other threads are busy.
const MAX_RUNTIME_THREADS: usize = 4;

/// Maximum number of threads that wait for the database: four for each shard. A shard may need one
/// to apply records and one to flush. The other two are for queries. Threads are started on demand.
const MAX_BLOCKING_THREADS: usize = 4 * SHARDS as usize;

#[derive(Clone, Debug)]
struct ServedGroup {
    open: Arc<OpenGroup>,
    writer: tokio::sync::mpsc::Sender<WriterMsg>,
}

#[derive(Debug)]
struct CqlInner {
    db: Arc<CqlDatabase>,
    open_context: OpenContext,
    config: CqlConfig,
    /// The group of each shard that this node serves.
    shards: RwLock<FxHashMap<Shard, ServedGroup>>,
    /// Groups that are being opened or closed, by epoch. `drop_group` finds them here and ends the
    /// operation without waiting.
    changing: Mutex<FxHashMap<(ShardGroup, Epoch), Arc<GroupLifetime>>>,
    /// Groups that recently could not be opened.
    failed_openings: Mutex<FxHashMap<ShardGroup, FailedOpening>>,
    /// Recently read projections of shards that other nodes serve.
    views: Mutex<FxHashMap<Shard, Arc<read_view::ReadView>>>,
    /// A group holds its lock while it is opened or closed. So a group that opens slowly does not
    /// delay others.
    open_locks: Vec<tokio::sync::Mutex<()>>,
    /// Bytes of all waiting appends.
    waiting: Arc<AtomicUsize>,
    closed: AtomicBool,
    listed: dated::Listed,
}

/// A store in a database that several nodes share.
///
/// Each shard has its own projection, and each group of shards has a log and a head. The head is a
/// row with the epoch and the limits of the group. Only the owner of the group may write these data,
/// and late writes of former owners have no effect:
/// - The head is written by compare-and-set on the epoch. Every flush is committed by such a write.
/// - A takeover seals the log: records that a former owner writes later are ignored.
/// - Flushed data has timestamps that rise with each flush and each owner. So a late write of an
///   old flush does not replace newer data.
///
/// Accounts, contacts and other rows are in a table that all nodes read and write. The database
/// checks the conditions of these writes.
#[derive(derive_more::Debug)]
#[debug("CqlStore({})", shared.config.keyspace)]
pub struct CqlStore {
    shared: Arc<CqlInner>,
    /// Shut down without waiting when the store is dropped.
    runtime: Mutex<Option<Runtime>>,
    handle: tokio::runtime::Handle,
}

impl CqlStore {
    /// Connects to the database, and creates the keyspace and its tables if necessary. Blocks until
    /// the database responds, for some seconds at most.
    ///
    /// # Errors
    /// No contact point responds, or the keyspace does not match the configuration.
    pub fn open(config: CqlConfig) -> Result<Self, CqlOpenError> {
        // Half of the cores are enough for the store. On two cores, that also saves a wake-up for
        // each request, because a Tokio thread that finds work wakes a second one to look for more.
        let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get() / 2);
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads.clamp(1, MAX_RUNTIME_THREADS))
            .max_blocking_threads(MAX_BLOCKING_THREADS)
            .thread_name("store-cql")
            .enable_all()
            .build()
            .map_err(CqlOpenError::Threads)?;
        let handle = runtime.handle().clone();
        let (sender, connected) = mpsc::sync_channel(1);
        let (own, inner) = (handle.clone(), handle.clone());
        own.spawn_boxed(async move {
            // `open` waits for this result.
            let connected = Box::pin(Self::connect(config, inner)).await;
            sender.send(connected).ok();
        });
        let shared = connected
            .recv()
            .unwrap_or(Err(CqlOpenError::Store(zajil_storage::StoreError::Closed)));
        let shared = match shared {
            Ok(shared) => Arc::new(shared),
            Err(error) => {
                runtime.shutdown_background();
                return Err(error);
            }
        };
        tasks::start(&handle, &shared);
        Ok(Self {
            shared,
            runtime: Mutex::new(Some(runtime)),
            handle,
        })
    }

    async fn connect(
        config: CqlConfig,
        handle: tokio::runtime::Handle,
    ) -> Result<CqlInner, CqlOpenError> {
        zajil_storage::metrics::describe_cql();
        let db = Arc::new(CqlDatabase::connect(&config).await?);
        let open_context = OpenContext::new(Arc::clone(&db), handle, config.budgets);
        Ok(CqlInner {
            db,
            open_context,
            config,
            shards: RwLock::default(),
            changing: Mutex::default(),
            failed_openings: Mutex::default(),
            views: Mutex::default(),
            open_locks: ShardGroup::all()
                .map(|_| tokio::sync::Mutex::new(()))
                .collect(),
            waiting: Arc::default(),
            closed: AtomicBool::new(false),
            listed: dated::Listed::default(),
        })
    }
}

impl CqlStore {
    /// Returns the number of requests by kind, from which benchmarks calculate the cost of a
    /// message.
    pub fn requests(&self) -> Vec<(&'static str, u64)> {
        self.shared.db.requests()
    }
}

impl Drop for CqlStore {
    fn drop(&mut self) {
        for serving in self.shared.shards.write().drain() {
            serving
                .1
                .open
                .context
                .lifetime
                .end(zajil_storage::StoreError::Closed);
        }
        if let Some(runtime) = self.runtime.lock().take() {
            runtime.shutdown_background();
        }
    }
}

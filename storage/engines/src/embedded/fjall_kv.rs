//! Key-value store for the projection in fjall, an embedded LSM-tree database.
//!
//! There is one permanent keyspace, and one for each period (a week), which is deleted as a whole.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use fjall::config::PartitioningPolicy;
use fjall::{
    AbstractTree, Database, Keyspace, KeyspaceCreateOptions, KvSeparationOptions, PersistMode,
    Readable, Snapshot,
};
use parking_lot::{Mutex, RwLock};
use zajil_storage::Result;

use super::disk_space::SpaceMonitor;
use super::fjall_recovery;
use super::log::Failpoints;
use super::redo_file::{self, RedoFile, RedoMark};
use super::shared::{failed, hit};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, KvWrite, Visit};
use crate::projection::key;

mod interrupted;
mod scrub;
mod space;

use interrupted::UNFINISHED;
use space::CompactionBrake;

const MAIN: &str = "main";

/// Memory for cached blocks of files.
const CACHE_BYTES: u64 = 32 << 20;

/// Size above which the memtable of a keyspace is sealed, so that fjall's worker writes it to a
/// file.
const MEMTABLE_BYTES: u64 = 16 << 20;

/// Maximum number of sealed memtables of a keyspace. Limits memory while the worker is busy. At
/// four sealed memtables, fjall itself waits for the worker, and does not notice if the worker has
/// failed.
const MAX_SEALED_MEMTABLES: usize = 3;

/// Interval at which a full keyspace checks whether the worker has written a sealed memtable.
/// Writing a memtable takes much longer than this.
const SEALED_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Maximum size of fjall's journals on disk. They contain the data that fjall has not written to
/// its tables yet.
const JOURNAL_BYTES: u64 = 128 << 20;

/// Minimum size of values that are stored separately, so that compactions do not copy them.
const SEPARATED_BYTES: u32 = 4 * 1024;

#[derive(derive_more::Debug)]
#[debug("FjallKv(periods: {:?})", self.periods())]
pub(super) struct FjallKv {
    /// Dropped first, because `db` waits for its compaction.
    brake: CompactionBrake,
    db: Database,
    main: Keyspace,
    periods: RwLock<BTreeMap<u32, Keyspace>>,
    /// Locked while a flush is written. Snapshots wait for the end of the flush, because a snapshot
    /// of fjall can include a part of a batch that is being written.
    redo_file: Mutex<RedoFile>,
    /// Maximum number of writes in a step of a flush.
    step_writes: usize,
    failpoints: Failpoints,
    /// Size of an interrupted flush that is not written yet.
    unfinished_bytes: AtomicU64,
}

/// fjall stores these options when it creates a keyspace, and ignores them afterwards.
fn main_options() -> KeyspaceCreateOptions {
    // A compaction writes the index and the filter of a table in parts. Otherwise, it would keep
    // their keys until the table is complete, and a key keeps the whole block from which it was
    // read. With large rows that compress well, that was 700 MiB for a table.
    let after_first_level = || PartitioningPolicy::new([false, true]);
    KeyspaceCreateOptions::default()
        .max_memtable_size(MEMTABLE_BYTES)
        .index_block_partitioning_policy(after_first_level())
        .filter_block_partitioning_policy(after_first_level())
}

fn period_options() -> KeyspaceCreateOptions {
    let separation = KvSeparationOptions::default().separation_threshold(SEPARATED_BYTES);
    main_options().with_kv_separation(Some(separation))
}

fn name_of(period: u32) -> String {
    format!("period-{period}")
}

impl FjallKv {
    /// Opens all keyspaces, creates the permanent one if it is missing, and loads an interrupted
    /// flush. A step of a flush has up to `step_writes` writes. With a `monitor`, compactions wait
    /// for disk space.
    pub(super) fn open(
        dir: &Path,
        step_writes: usize,
        failpoints: Failpoints,
        monitor: Option<Arc<SpaceMonitor>>,
    ) -> Result<Self> {
        let open = || failed("open the projection");
        let brake = CompactionBrake::new(monitor);
        let database = || {
            let factory = brake.factory();
            Database::builder(dir)
                .with_compaction_filter_factories(Arc::new(move |_: &str| factory.clone()))
                .cache_size(CACHE_BYTES)
                .max_journaling_size(JOURNAL_BYTES)
                .manual_journal_persist(true)
                .worker_threads(1)
                .open()
        };
        let db = fjall_recovery::open(dir, database).map_err(open())?;
        // After an error, it must be dropped before `db`.
        let brake = { brake };
        let main = db.keyspace(MAIN, main_options).map_err(open())?;
        let mut periods = BTreeMap::new();
        for name in db.list_keyspace_names() {
            let period = name
                .strip_prefix("period-")
                .and_then(|number| number.parse().ok());
            if let Some(period) = period {
                periods.insert(period, db.keyspace(&name, period_options).map_err(open())?);
            }
        }
        let redo_file = RedoFile::open(&dir.with_extension("redo"))?;
        let kv = Self {
            db,
            main,
            periods: RwLock::new(periods),
            redo_file: Mutex::new(redo_file),
            step_writes,
            failpoints,
            unfinished_bytes: AtomicU64::new(0),
            brake,
        };
        kv.load_interrupted()?;
        Ok(kv)
    }

    fn find_keyspace(&self, space: KvSpace) -> Option<Keyspace> {
        match space {
            KvSpace::Main => Some(self.main.clone()),
            KvSpace::Period(period) => self.periods.read().get(&period).cloned(),
        }
    }

    fn ensure_keyspace(&self, space: KvSpace) -> Result<Keyspace> {
        let KvSpace::Period(period) = space else {
            return Ok(self.main.clone());
        };
        if let Some(keyspace) = self.find_keyspace(space) {
            return Ok(keyspace);
        }
        let keyspace = self
            .db
            .keyspace(&name_of(period), period_options)
            .map_err(failed("create a period of the projection"))?;
        self.periods.write().insert(period, keyspace.clone());
        Ok(keyspace)
    }

    /// Whether a write need not wait for fjall's worker, nor for an interrupted flush.
    pub(super) fn is_ready(&self) -> bool {
        self.unfinished_bytes.load(Ordering::Relaxed) == 0
            && self.main.sealed_memtable_count() < MAX_SEALED_MEMTABLES - 1
    }

    /// Writes a batch. The caller has locked `redo_file`, unless a snapshot may have a part of it.
    pub(super) fn write(&self, writes: Vec<KvWrite>) -> Result<()> {
        let mut batch = self.db.batch().durability(Some(PersistMode::SyncData));
        let mut keyspaces = BTreeMap::new();
        for KvWrite { space, key, value } in writes {
            let keyspace = self.ensure_keyspace(space)?;
            match value {
                Some(value) => batch.insert(&keyspace, key, value),
                None => batch.remove(&keyspace, key),
            }
            keyspaces.insert(space, keyspace);
        }
        let written = batch.commit();
        written
            .and_then(|()| keyspaces.values().try_for_each(|k| self.seal_if_full(k)))
            .map_err(failed("write the projection"))
    }

    /// Seals the memtable of a keyspace if it is full. Waits while too many are sealed.
    ///
    /// Without this, fjall would ask its only worker after every batch to seal the full memtable.
    /// During a long compaction, these requests fill the worker's queue. Then the worker can wait
    /// forever for room in its own queue, and memtables grow without limit.
    ///
    /// `tree`, `sealed_memtable_count` and `rotate_memtable` are hidden from fjall's documentation,
    /// but fjall has no other function that seals a memtable. A second worker would keep the queue
    /// short, but use a whole processor during a compaction: it would take the next compaction out
    /// of the queue and put it back, again and again.
    fn seal_if_full(&self, keyspace: &Keyspace) -> fjall::Result<()> {
        if keyspace.tree.active_memtable().size() <= MEMTABLE_BYTES {
            return Ok(());
        }
        while keyspace.sealed_memtable_count() >= MAX_SEALED_MEMTABLES {
            // The worker may wait for disk space. Opt-outs must not queue up behind this flush.
            if self.brake.is_applied() {
                return Ok(());
            }
            // Returns an error if the worker has failed.
            self.db.persist(PersistMode::Buffer)?;
            std::thread::sleep(SEALED_POLL_INTERVAL);
        }
        keyspace.rotate_memtable().map(drop)
    }

    /// Returns a consistent snapshot and the keyspaces that it contains.
    pub(super) fn snapshot(&self) -> (Snapshot, Vec<(KvSpace, Keyspace)>) {
        let _no_flush = self.redo_file.lock();
        // Lock the periods first, so that none is deleted between the snapshot and the list of
        // keyspaces.
        let periods = self.periods.read();
        let snapshot = self.db.snapshot();
        let mut spaces = vec![(KvSpace::Main, self.main.clone())];
        spaces.extend(
            periods
                .iter()
                .map(|(number, k)| (KvSpace::Period(*number), k.clone())),
        );
        (snapshot, spaces)
    }

    /// Visits every key and value of one keyspace.
    pub(super) fn dump(
        snapshot: &Snapshot,
        keyspace: &Keyspace,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<()>,
    ) -> Result<()> {
        for pair in snapshot.iter(keyspace) {
            let (key, value) = pair.into_inner().map_err(failed("read the projection"))?;
            if *key != *UNFINISHED {
                visit(&key, &value)?;
            }
        }
        Ok(())
    }
}

impl Kv for FjallKv {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let Some(keyspace) = self.find_keyspace(space) else {
            return Ok(None);
        };
        let value = keyspace.get(key).map_err(failed("read the projection"))?;
        Ok(value.map(|value| value.to_vec()))
    }

    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        let Some(keyspace) = self.find_keyspace(space) else {
            return Ok(());
        };
        if range.from >= range.to {
            return Ok(());
        }
        let mut range = keyspace.range(range.from.as_slice()..range.to.as_slice());
        loop {
            let pair = match direction {
                Direction::Up => range.next(),
                Direction::Down => range.next_back(),
            };
            let Some(pair) = pair else { return Ok(()) };
            let (key, value) = pair.into_inner().map_err(failed("read the projection"))?;
            if visit(&key, &value).is_break() {
                return Ok(());
            }
        }
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<()> {
        let redo_file = self.redo_file.lock();
        self.finish_interrupted(&redo_file)?;
        self.write(writes)
    }

    fn commit_in_steps(&self, writes: Vec<KvWrite>, pause: &dyn Fn()) -> Result<()> {
        let redo_file = self.redo_file.lock();
        self.finish_interrupted(&redo_file)?;
        // A start on a full disk could not create the keyspaces of an interrupted flush.
        for same in writes.chunk_by(|a, b| a.space == b.space) {
            self.ensure_keyspace(same[0].space)?;
        }
        let steps = redo_file::steps(writes, self.step_writes);
        if steps.len() > 1 {
            let mut mark = RedoMark::default();
            for step in &steps {
                hit(&self.failpoints, Failpoints::FLUSH_REDO)?;
                mark = redo_file.append(mark, step)?;
                pause();
            }
            hit(&self.failpoints, Failpoints::FLUSH_MARK)?;
            self.write(vec![KvWrite {
                space: KvSpace::Main,
                key: key::PROJECTED.to_vec(),
                value: Some(mark.encode()),
            }])?;
        }
        for step in steps {
            pause();
            hit(&self.failpoints, Failpoints::FLUSH_STEP)?;
            self.write(step)?;
        }
        Ok(())
    }

    fn periods(&self) -> Vec<u32> {
        self.periods.read().keys().copied().collect()
    }

    fn drop_period(&self, period: u32) -> Result<()> {
        let Some(keyspace) = self.periods.write().remove(&period) else {
            return Ok(());
        };
        self.db
            .delete_keyspace(keyspace)
            .map_err(failed("delete a period of the projection"))
    }
}

#[cfg(test)]
mod tests;

//! Keeps fjall within the free disk space.
//!
//! fjall begins compactions on its own, does not tell their size, and fails for good if one finds
//! the disk full. But it shows each entry to a filter, and a filter can wait.

use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use fjall::compaction::filter::{
    CompactionFilter, CompactionFilterResult, Context, Factory, ItemAccessor, Verdict,
};
use fjall::{AbstractTree, Keyspace};
use zajil_storage::Result;

use super::{FjallKv, MEMTABLE_BYTES, failed};
use crate::embedded::disk_space::{Demand, POLL_INTERVAL, SpaceMonitor};

/// A change is written to the redo file, the journal and a table.
const COPIES: u64 = 3;

/// Size of a part of a file, the largest entry of which there are many.
const LARGE_ENTRY: u64 = 256 << 10;

/// Entries after which a compaction looks again, because other programs take space, too.
const MAX_UNCHECKED: u64 = 256;

/// fjall finds out which tables nobody reads after this many snapshots, or when it seals a memtable.
const SNAPSHOTS_PER_COLLECTION: usize = 10_000;

/// Makes compactions wait for disk space. When it is dropped, those that wait give up.
pub(super) struct CompactionBrake {
    monitor: Option<Arc<SpaceMonitor>>,
    open: Arc<()>,
}

impl CompactionBrake {
    pub(super) fn new(monitor: Option<Arc<SpaceMonitor>>) -> Self {
        let open = Arc::new(());
        Self { monitor, open }
    }

    pub(super) fn factory(&self) -> Option<Arc<dyn Factory>> {
        Some(Arc::new(WaitingFilter {
            monitor: AssertUnwindSafe(self.monitor.clone()?),
            open: Arc::downgrade(&self.open),
            unchecked: 0,
        }))
    }

    pub(super) fn is_applied(&self) -> bool {
        let monitor = self.monitor.as_ref();
        monitor.is_some_and(|monitor| monitor.room_for_compaction() == 0)
    }
}

impl FjallKv {
    /// `unflushed` is the size of the changes in memory, which is more than that of their encoding.
    pub(in crate::embedded) fn demand(&self, unflushed: u64) -> Demand {
        let memtables = |keyspace: &Keyspace| {
            let sealed = keyspace.sealed_memtable_count() as u64;
            keyspace.tree.active_memtable().size() + sealed * MEMTABLE_BYTES
        };
        Demand {
            next_flush: COPIES * (unflushed + self.unfinished_bytes.load(Ordering::Relaxed)),
            memtables: self.keyspaces().iter().map(memtables).sum(),
        }
    }

    /// Empties the redo file, and deletes the tables that compactions have replaced. fjall would
    /// keep them until more is written, which they may prevent.
    pub(in crate::embedded) fn release_space(&self) -> Result<()> {
        let (redo_file, supervisor) = (self.redo_file.lock(), &self.db.supervisor);
        if self.redo_mark()?.is_none() {
            redo_file.clear()?;
        }
        supervisor.snapshot_tracker.publish(supervisor.seqno.next());
        (0..SNAPSHOTS_PER_COLLECTION).for_each(|_| drop(self.db.snapshot()));
        let unread = supervisor.snapshot_tracker.get_seqno_safe_to_gc();
        for keyspace in self.keyspaces() {
            let mut versions = keyspace.tree.get_version_history_lock();
            let deleted = versions.maintenance(keyspace.path(), unread);
            deleted.map_err(failed("delete replaced tables"))?;
        }
        Ok(())
    }

    pub(super) fn keyspaces(&self) -> Vec<Keyspace> {
        let periods = self.periods.read();
        periods.values().chain([&self.main]).cloned().collect()
    }
}

struct WaitingFilter {
    monitor: AssertUnwindSafe<Arc<SpaceMonitor>>,
    open: Weak<()>,
    /// Entries that are known to fit.
    unchecked: u64,
}

impl Factory for WaitingFilter {
    fn name(&self) -> &str {
        "wait for disk space"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(Self {
            monitor: AssertUnwindSafe(Arc::clone(&self.monitor.0)),
            open: self.open.clone(),
            unchecked: 0,
        })
    }
}

impl CompactionFilter for WaitingFilter {
    fn filter_item(&mut self, _: ItemAccessor<'_>, _: &Context) -> CompactionFilterResult {
        while self.unchecked == 0 {
            match self.monitor.room_for_compaction() {
                0 if self.open.strong_count() == 0 => {
                    return Err(io::Error::from(io::ErrorKind::StorageFull).into());
                }
                0 => std::thread::sleep(POLL_INTERVAL),
                room => self.unchecked = room.div_ceil(LARGE_ENTRY).min(MAX_UNCHECKED),
            }
        }
        self.unchecked -= 1;
        Ok(Verdict::Keep)
    }
}

//! A store that outlasts its node, can be full or copied, and can fail at any write.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use zajil_model::id::{Epoch, MessageId, Shard, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, Entry, MessageLog as _, MessageQueries as _, MessageRecord, Row,
    RowStore as _, RowWrite, Store as _, StoreError,
};
use zajil_storage_engines::MemoryStore;

mod store;

#[derive(Debug, Default)]
pub(super) struct Disk {
    pub(super) store: Arc<MemoryStore>,
    /// Whether less than `storage.min_free` is left.
    pub(super) is_full: AtomicBool,
    journal: Mutex<Vec<Written>>,
}

/// A disk as one process uses it.
#[derive(derive_more::Debug)]
#[debug("Mount")]
pub(super) struct Mount {
    disk: Arc<Disk>,
    /// Cancelled when the process has died. Nothing that it does afterwards has an effect.
    pub(super) death: CancellationToken,
    /// A fault, and the number of writes that succeed before it.
    pub(super) fuse: Mutex<Option<(WriteFault, u32)>>,
    pub(super) backup: Mutex<Option<Snapshot>>,
    syncing: Arc<Mutex<VecDeque<AppendCallback>>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum WriteFault {
    Crash,
    Overload,
}

#[derive(Clone, Debug)]
pub(super) struct Snapshot(Vec<Written>);

#[derive(Clone, Debug)]
enum Written {
    Rows(Vec<RowWrite>),
    Append(Shard, Epoch, Vec<Entry>),
    Opened(Shard, Epoch),
    Ceiling(Shard, Epoch, Tick),
    Retention(Timestamp, Duration),
}

impl Disk {
    pub(super) fn from_snapshot(snapshot: &Snapshot) -> Self {
        let store = MemoryStore::new();
        for written in snapshot.0.iter().cloned() {
            match written {
                Written::Rows(rows) => drop(at_once(store.write(rows))),
                Written::Append(shard, epoch, entries) => {
                    let append = Append {
                        shard,
                        epoch,
                        entries,
                    };
                    store.append(append, Box::new(Result::unwrap));
                }
                Written::Opened(shard, epoch) => {
                    at_once(store.open_shard(shard, Some(epoch)));
                }
                Written::Ceiling(shard, epoch, tick) => {
                    at_once(store.raise_id_ceiling(shard, epoch, tick));
                }
                Written::Retention(now, retention) => {
                    at_once(store.apply_retention(now, retention));
                }
            }
        }
        Self {
            store: Arc::new(store),
            is_full: AtomicBool::new(false),
            journal: Mutex::new(snapshot.0.clone()),
        }
    }

    pub(super) fn mount(self: &Arc<Self>) -> Arc<Mount> {
        Arc::new(Mount {
            disk: Arc::clone(self),
            death: CancellationToken::new(),
            fuse: Mutex::default(),
            backup: Mutex::default(),
            syncing: Arc::default(),
        })
    }

    /// Writes rows while no node runs.
    pub(super) fn put(&self, rows: Vec<RowWrite>) {
        at_once(self.store.write(rows.clone()));
        self.journal.lock().push(Written::Rows(rows));
    }

    /// Returns all messages, also those that the API hides.
    pub(super) fn messages(&self) -> Vec<MessageRecord> {
        let mut ids: Vec<MessageId> = Vec::new();
        for entry in self.journal.lock().iter().flat_map(Written::entries) {
            if let Entry::Accept(chunk) = entry {
                ids.extend((0..chunk.messages.len()).map(|index| chunk.id(index)));
            }
        }
        at_once(self.store.messages(&ids))
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns the rows of all tables.
    pub(super) fn rows(&self) -> Vec<Row> {
        let (journal, mut keys) = (self.journal.lock(), BTreeSet::new());
        for written in journal.iter() {
            if let Written::Rows(rows) = written {
                keys.extend(rows.iter().map(|row| &row.key));
            }
            for entry in written.entries() {
                if let Entry::Rows(rows) = entry {
                    keys.extend(rows.iter().map(|row| &row.key));
                }
            }
        }
        keys.into_iter()
            .filter_map(|key| at_once(self.store.row(key)))
            .collect()
    }
}

impl Written {
    fn entries(&self) -> &[Entry] {
        match self {
            Self::Append(_, _, entries) => entries,
            _ => &[],
        }
    }
}

fn at_once<T>(call: impl Future<Output = Result<T, StoreError>>) -> T {
    call.now_or_never()
        .expect("a store in memory never waits")
        .unwrap()
}

//! A log that a process owns: its projection, its positions, and the waiting appends.

use std::sync::Arc;

use parking_lot::Mutex;
use zajil_model::id::{BatchId, Epoch, InstanceId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_storage::{
    Append, AppendCallback, ChangeFeed as _, Cursor, Entry, FeedItem, FeedKey, FeedQuery,
    MessageLog as _, OwnLease, QueueBacklog, RowWrite, StoreError,
};
use zajil_storage_engines::cql::LogClock;
use zajil_storage_engines::{Budgets, MemoryStore};

use super::positions::Positions;
use crate::database::{Group, Position};

pub(super) struct Call {
    pub(super) entries: Vec<Entry>,
    pub(super) is_claim: bool,
    pub(super) done: AppendCallback,
}

#[derive(derive_more::Debug)]
#[debug("OwnedLog({epoch:?})")]
pub(super) struct OwnedLog {
    pub(super) epoch: Epoch,
    pub(super) lease: OwnLease,
    pub(super) projection: Arc<MemoryStore>,
    pub(super) log: LogClock,
    positions: Mutex<Positions>,
    waiting: Mutex<Waiting>,
}

#[derive(Default)]
struct Waiting {
    calls: Vec<Call>,
    writing: bool,
    lost: bool,
}

impl OwnedLog {
    pub(super) fn new(epoch: Epoch, lease: OwnLease, log: LogClock, replayed: Replayed) -> Self {
        Self {
            epoch,
            lease,
            log,
            projection: replayed.projection,
            positions: Mutex::new(replayed.positions),
            waiting: Mutex::default(),
        }
    }

    pub(super) fn is_alive(&self) -> bool {
        !self.waiting.lock().lost
    }

    pub(super) fn is_writing(&self) -> bool {
        self.waiting.lock().writing
    }

    pub(super) fn lose(&self) {
        self.waiting.lock().lost = true;
    }

    /// Adds an append. Returns whether a writer has to be started.
    pub(super) fn push(&self, call: Call) -> bool {
        let mut waiting = self.waiting.lock();
        waiting.calls.push(call);
        !std::mem::replace(&mut waiting.writing, true)
    }

    /// Returns the appends to write next. `None` ends the writer.
    pub(super) fn next_group(&self) -> Option<Vec<Call>> {
        let mut waiting = self.waiting.lock();
        if waiting.calls.is_empty() || waiting.lost {
            waiting.writing = false;
            return None;
        }
        Some(std::mem::take(&mut waiting.calls))
    }

    /// If the shard was lost, returns the appends that were never written. Otherwise returns none.
    pub(super) fn rest(&self) -> Vec<Call> {
        let mut waiting = self.waiting.lock();
        if !waiting.lost {
            return Vec::new();
        }
        waiting.writing = false;
        std::mem::take(&mut waiting.calls)
    }

    /// Applies the durable entries of an append to the projection. `position` is the append's
    /// position in the log.
    pub(super) fn apply(&self, shard: Shard, position: u64, entries: Vec<Entry>) {
        let mut positions = self.positions.lock();
        positions.begin(position, &self.projection);
        apply(&self.projection, shard, self.epoch, entries);
    }

    /// Returns a position in the log above all items of a stream.
    pub(super) fn feed_end(&self, key: FeedKey) -> Cursor {
        let page = now(self.projection.feed(&FeedQuery::positions(key)));
        let end = page.expect("a projection in memory can be read").end;
        if end == Cursor::default() {
            return end;
        }
        self.positions.lock().position(end)
    }

    /// Returns items of a stream, starting at a position in the log.
    pub(super) fn items(&self, query: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>, StoreError> {
        let positions = self.positions.lock();
        let from = query.from.map(|from| positions.record(from));
        let query = FeedQuery::new(query.key, from, query.limit);
        let page = now(self.projection.feed(&query))?;
        let placed = page.changes.into_iter();
        Ok(placed
            .map(|(at, it)| (positions.position(at), it))
            .collect())
    }

    /// Returns the backlog of each queue, or `None` if the shard was lost.
    pub(super) fn work(&self) -> Option<Vec<QueueBacklog>> {
        let work = self.is_alive().then(|| self.projection.backlogs())?;
        Some(now(work).expect("a projection in memory can be read"))
    }
}

/// Returns `true` if a group contains accepted messages.
pub(super) fn accepts(group: &Group) -> bool {
    let mut entries = group.iter().flatten();
    entries.any(|entry| matches!(entry, Entry::Accept(_)))
}

pub(super) fn rows(group: &Group) -> Vec<RowWrite> {
    let entries = group.iter().flatten();
    let rows = entries.filter_map(|entry| match entry {
        Entry::Rows(rows) => Some(rows.as_slice()),
        _ => None,
    });
    rows.flatten().cloned().collect()
}

/// Returns the batch parts to which a group adds rows.
pub(crate) fn parts(group: &Group) -> impl Iterator<Item = (BatchId, InstanceId)> {
    group.iter().flatten().filter_map(|entry| match entry {
        Entry::Accept(chunk) => match chunk.queue {
            Queue::Part(batch) | Queue::Cohort(batch, _) => Some((batch, chunk.instance)),
            Queue::High | Queue::Normal => None,
        },
        _ => None,
    })
}

pub(crate) struct Replayed {
    pub(crate) projection: Arc<MemoryStore>,
    positions: Positions,
}

pub(crate) async fn replay(
    shard: Shard,
    epoch: Epoch,
    log: &[(Position, Group)],
    budgets: Budgets,
) -> Result<Replayed, StoreError> {
    let projection = Arc::new(MemoryStore::with_budgets(budgets));
    projection.open_shard(shard, Some(epoch)).await?;
    let mut positions = Positions::default();
    for ((_, first), group) in log {
        for (tick, entries) in (*first..).zip(group.iter()) {
            positions.begin(Tick(tick).id(shard), &projection);
            apply(&projection, shard, epoch, entries.clone());
        }
    }
    Ok(Replayed {
        projection,
        positions,
    })
}

fn apply(projection: &MemoryStore, shard: Shard, epoch: Epoch, entries: Vec<Entry>) {
    let append = Append {
        shard,
        epoch,
        entries,
    };
    let done = |result: Result<(), StoreError>| {
        result.expect("a projection in memory takes what counts");
    };
    projection.append(append, Box::new(done));
}

/// Returns the result of a call to a store in memory, which never waits.
pub(crate) fn now<T>(answer: impl Future<Output = T>) -> T {
    use futures_util::FutureExt as _;
    let answer = std::pin::pin!(answer);
    answer
        .now_or_never()
        .expect("a store in memory does not wait")
}

//! Key-value store for the projection of a shard, in a CQL table.
//!
//! A projection expects a local store, so each read blocks its thread until the database responds.
//! Reads for log records that are being applied are retried until they succeed: these records are
//! durable, and applying only a part of them would damage the projection permanently. Reads for
//! queries fail after a timeout.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use zajil_model::id::Shard;
use zajil_storage::{Result, StoreError};

use super::context::ShardContext;
use super::lifetime::GroupLifetime;
use super::redo_log::{self, number};
use super::retry::{Retries, retry_until_success};
use super::split_range;
use super::statements::RequestKind;
use crate::kv::{Direction, KeyRange, Kv, KvSpace, KvWrite, Visit};
use crate::projection::key;
use range_cache::RangeCache;

mod range_cache;

/// Memory of a shard for the heads and daily counts of queues: about 12,000 rows. With 5,000 numbers,
/// a shard has five, and that is 13 queues a day for each over 90 days.
const SUMMARY_BYTES: usize = 2 << 20;

/// Memory of a shard for blocks and their indexes: the states of about 10,000 sent messages, or of
/// 100,000 pending ones. It is a budget of its own, so that a long list evicts no counts.
const BLOCK_BYTES: usize = 256 << 10;

/// Initial page size of a scan. Most scans need one or two rows.
const INITIAL_PAGE_SIZE: usize = 4;

#[derive(Debug)]
pub(super) struct CqlKv {
    context: ShardContext,
    access: Access,
    /// Whether no record of the shard was ever flushed, so that there is nothing to read.
    is_blank: AtomicBool,
    has_read: AtomicBool,
    periods: Mutex<BTreeSet<u32>>,
    summaries: RangeCache,
    blocks: RangeCache,
    /// The running flush of the group, which waits for the changes of this shard.
    flush: Mutex<Option<oneshot::Sender<ShardChanges>>>,
    last_commit: Mutex<Option<Commit>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Owner,
    ReadView,
}

/// The part of a shard in a flush of its group.
#[derive(Debug)]
pub(super) struct ShardChanges {
    pub(super) shard: Shard,
    pub(super) encoded: Vec<u8>,
    pub(super) committed: oneshot::Sender<Commit>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Commit {
    /// Timestamp for the writes of the flush.
    pub(super) at: i64,
    pub(super) kind: FlushKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FlushKind {
    Ordinary,
    /// Releases the group. It is only committed, and the next owner writes it to the table.
    Last,
}

/// Ends the wait of the group when it is dropped, in case the shard fails before its commit.
#[derive(Debug)]
pub(super) struct JoinedFlush<'a>(&'a CqlKv);

impl Drop for JoinedFlush<'_> {
    fn drop(&mut self) {
        self.0.flush.lock().take();
    }
}

impl CqlKv {
    pub(super) fn open(context: ShardContext, access: Access, is_blank: bool) -> Result<Self> {
        let kv = Self {
            context,
            access,
            is_blank: is_blank.into(),
            has_read: AtomicBool::default(),
            periods: Mutex::default(),
            summaries: RangeCache::new(SUMMARY_BYTES),
            blocks: RangeCache::new(BLOCK_BYTES),
            flush: Mutex::default(),
            last_commit: Mutex::default(),
        };
        let mut periods = BTreeSet::new();
        kv.scan(
            KvSpace::Main,
            &key::period_starts(),
            Direction::Up,
            &mut |name, _| {
                periods.extend(key::read_period_start(name));
                ControlFlow::Continue(())
            },
        )?;
        *kv.periods.lock() = periods;
        Ok(kv)
    }

    pub(super) const fn lifetime(&self) -> &Arc<GroupLifetime> {
        &self.context.lifetime
    }

    /// Whether anything was read from the database since the last call.
    pub(super) fn take_has_read(&self) -> bool {
        self.has_read.swap(false, Ordering::Relaxed)
    }

    /// Makes the next commit a part of a flush of the group.
    pub(super) fn join_flush(&self, group: oneshot::Sender<ShardChanges>) -> JoinedFlush<'_> {
        *self.flush.lock() = Some(group);
        JoinedFlush(self)
    }

    /// Waits until the group has committed the changes, and writes them to the table.
    async fn flush(&self, changes: redo_log::KvChanges) -> Result<()> {
        let (committed, commit) = oneshot::channel();
        let own = ShardChanges {
            shard: self.context.shard,
            encoded: redo_log::encode(&changes),
            committed,
        };
        let group = self.flush.lock().take().ok_or(StoreError::Closed)?;
        group.send(own).map_err(|_| StoreError::Closed)?;
        let commit: Commit = commit.await.map_err(|_| StoreError::Closed)?;
        *self.last_commit.lock() = Some(commit);
        if commit.kind == FlushKind::Last {
            return Ok(());
        }
        self.is_blank.store(false, Ordering::Release);
        let changes = Arc::new(changes);
        // The projection has the new heads and counts until the flush has ended. But readers of
        // blocks and indexes rely on the order in which their rows reach the table.
        self.summaries.begin_write(Arc::default());
        self.blocks.begin_write(Arc::clone(&changes));
        redo_log::apply(&self.context, commit.at, &changes).await?;
        self.summaries.end_write(&changes);
        self.blocks.end_write(&changes);
        Ok(())
    }

    /// Returns the cache for a key. A read view has none, because it does not see the flushes.
    /// What appends and flushes read is not cached, because the projection keeps it.
    fn cache(&self, space: KvSpace, key: &[u8]) -> Option<&RangeCache> {
        let cache = match space {
            KvSpace::Main => key::is_summary(key).then_some(&self.summaries)?,
            KvSpace::Period(_) => &self.blocks,
        };
        (self.access == Access::Owner && self.lifetime().queries.is_running()).then_some(cache)
    }

    fn get_stored(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if self.is_blank.load(Ordering::Acquire) {
            return Ok(None);
        }
        self.has_read.store(true, Ordering::Relaxed);
        let context = &self.context;
        context.wait_for(read_key(context, space, key))
    }

    fn scan_stored(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        let context @ ShardContext { db, lifetime, .. } = &self.context;
        let statement = match direction {
            Direction::Up => &db.statements.kv.scan_up,
            Direction::Down => &db.statements.kv.scan_down,
        };
        let mut retries = Retries::new(lifetime, "read keys");
        let mut ranges = vec![range.clone()];
        while let Some(mut range) = ranges.pop() {
            lifetime.ensure_open()?;
            if range.from >= range.to || self.is_blank.load(Ordering::Acquire) {
                continue;
            }
            self.has_read.store(true, Ordering::Relaxed);
            let (from, to) = (range.from.clone(), range.to.clone());
            let values = (context.shard.number() as i16, number(space), &from, &to);
            let mut is_over = false;
            let each = |(key, value): (Vec<u8>, Vec<u8>)| {
                is_over = visit(&key, &value).is_break();
                // If the next page fails, the scan continues here.
                match direction {
                    Direction::Up => range.from = [&key[..], &[0]].concat(),
                    Direction::Down => range.to = key,
                }
                if is_over {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            };
            match context.wait_for(db.scan(statement, INITIAL_PAGE_SIZE, values, each)) {
                Ok(()) if is_over => return Ok(()),
                Ok(()) => {}
                Err(failed) if lifetime.queries.must_give_up() => {
                    return Err(failed.of("read keys"));
                }
                Err(failed) => {
                    let mut parts = split_range::parts_after(&failed, &range, direction);
                    if parts.is_empty() {
                        context.wait_for(retries.wait(&failed.reason));
                        parts.push(range);
                    }
                    ranges.extend(parts);
                }
            }
        }
        Ok(())
    }
}

pub(super) async fn read_key(
    context: &ShardContext,
    space: KvSpace,
    key: &[u8],
) -> Result<Option<Vec<u8>>> {
    let ShardContext { db, lifetime, .. } = context;
    let values = (context.shard.number() as i16, number(space), key);
    let read = retry_until_success(lifetime, "read a key", move || async move {
        db.read_first::<(Vec<u8>,)>(&db.statements.kv.get, values)
            .await
    });
    Ok(read.await?.map(|(value,)| value))
}

impl Kv for CqlKv {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let Some(cache) = self.cache(space, key) else {
            return self.get_stored(space, key);
        };
        let (from, to, mut found) = (key.to_vec(), [key, &[0]].concat(), None);
        let keep: Visit<'_> = &mut |_, value| {
            found = Some(value.to_vec());
            ControlFlow::Continue(())
        };
        cache.scan(
            space,
            &KeyRange { from, to },
            Direction::Up,
            keep,
            |_, visit| {
                self.get_stored(space, key)?.map(|value| visit(key, &value));
                Ok(())
            },
        )?;
        Ok(found)
    }

    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        let read =
            |range: &KeyRange, visit: Visit<'_>| self.scan_stored(space, range, direction, visit);
        match self.cache(space, &range.from) {
            Some(cache) => cache.scan(space, range, direction, visit, read),
            None => read(range, visit),
        }
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<()> {
        let changes = redo_log::changes(writes);
        let periods: Vec<u32> = changes
            .keys()
            .filter_map(|(space, _)| match space {
                KvSpace::Main => None,
                KvSpace::Period(period) => Some(*period),
            })
            .collect();
        self.context.handle.block_on(self.flush(changes))?;
        self.periods.lock().extend(periods);
        Ok(())
    }

    fn reads_see_last_commit(&self) -> bool {
        let last = *self.last_commit.lock();
        last.is_none_or(|commit| commit.kind == FlushKind::Ordinary)
    }

    fn periods(&self) -> Vec<u32> {
        self.periods.lock().iter().copied().collect()
    }

    fn drop_period(&self, period: u32) -> Result<()> {
        let timestamp = self.last_commit.lock().ok_or(StoreError::Closed)?.at;
        let ShardContext {
            shard,
            db,
            handle,
            lifetime,
        } = &self.context;
        handle.block_on(async {
            let values = (
                timestamp,
                shard.number() as i16,
                number(KvSpace::Period(period)),
            );
            retry_until_success(lifetime, "delete a period", move || async move {
                // ScyllaDB accepts timestamps in the future only in a batch, see `redo_log`.
                let dropped = vec![(&db.statements.kv.drop, values)];
                db.batch(RequestKind::Append, 1, dropped).await.map(drop)
            })
            .await
        })?;
        self.periods.lock().remove(&period);
        self.blocks.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests;

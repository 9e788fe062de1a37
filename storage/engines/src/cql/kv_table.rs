//! Key-value store for the projection of a shard, in a CQL table.
//!
//! A projection runs on blocking threads and expects a local store. So each read blocks until the
//! database responds. Reads for log records that are being applied are retried until they succeed:
//! these records are durable, and applying only a part of them would damage the projection
//! permanently. Reads for queries fail after a timeout.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::runtime::Handle;
use zajil_model::id::{SHARD_BITS, Shard, Tick};
use zajil_storage::StoreError;

use super::db::CqlDatabase;
use super::lifetime::ShardLifetime;
use super::log_clock::LogClock;
use super::redo_log::{self, number};
use super::retry::{Retries, retry_until_success};
use super::shard_head::HeadWriter;
use super::split_range;
use super::statements::RequestKind;
use crate::kv::{Direction, KeyRange, Kv, KvSpace, KvWrite, Visit};
use crate::projection::key;
use crate::projection::load::ProjectionPosition;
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

/// A shard with the resources for its database requests.
#[derive(Clone, derive_more::Debug)]
#[debug("ShardContext({shard})")]
pub(super) struct ShardContext {
    pub(super) shard: Shard,
    pub(super) db: Arc<CqlDatabase>,
    pub(super) handle: Handle,
    pub(super) lifetime: Arc<ShardLifetime>,
}

#[derive(Debug)]
pub(super) struct CqlKv {
    context: ShardContext,
    /// `None` if the store is read-only.
    flush_context: Option<FlushContext>,
    periods: Mutex<BTreeSet<u32>>,
    summaries: RangeCache,
    blocks: RangeCache,
    /// Whether the log of the shard has ended. If so, the next flush that covers the whole log is
    /// the last flush.
    is_releasing: AtomicBool,
    /// Whether the last flush is committed.
    is_released: AtomicBool,
}

#[derive(Clone, Debug)]
pub(super) struct FlushContext {
    pub(super) head_writer: Arc<HeadWriter>,
    pub(super) log: Arc<LogClock>,
    /// Former owners wrote no record above this tick, which is the time part of a log position.
    pub(super) previous_log_end: Tick,
}

impl CqlKv {
    pub(super) fn open(
        context: ShardContext,
        flush_context: Option<FlushContext>,
    ) -> Result<Self, StoreError> {
        let kv = Self {
            context,
            flush_context,
            periods: Mutex::default(),
            summaries: RangeCache::new(SUMMARY_BYTES),
            blocks: RangeCache::new(BLOCK_BYTES),
            is_releasing: AtomicBool::default(),
            is_released: AtomicBool::default(),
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

    pub(super) const fn lifetime(&self) -> &Arc<ShardLifetime> {
        &self.context.lifetime
    }

    /// Declares that the log has ended and is fully applied. The next flush that covers the whole
    /// log then also releases the shard.
    pub(super) fn release_with_next_flush(&self) {
        self.is_releasing.store(true, Ordering::Release);
    }

    pub(super) fn is_released(&self) -> bool {
        self.is_released.load(Ordering::Acquire)
    }

    /// Returns the last tick of the log if a flush up to `position` releases the shard, and `None`
    /// for every other flush.
    fn last_tick_on_release(
        &self,
        flush_context: &FlushContext,
        position: Option<u64>,
    ) -> Option<Tick> {
        let covers_log = self.is_releasing.load(Ordering::Acquire)
            && position == flush_context.log.next_lsn_if_idle();
        let last_lsn = position?.checked_sub(1 << SHARD_BITS)?;
        covers_log.then_some(Tick(last_lsn >> SHARD_BITS))
    }

    /// Commits a flush and writes it to the table. If the flush releases the shard, it is only
    /// committed, and the next owner writes it to the table.
    async fn flush(
        &self,
        flush_context: &FlushContext,
        changes: redo_log::KvChanges,
    ) -> Result<(), StoreError> {
        let ShardContext {
            shard,
            db,
            lifetime,
            ..
        } = &self.context;
        let body = redo_log::encode(&changes);
        let parts = redo_log::parts(&body);
        let head = flush_context.head_writer.current().await;
        let flush = head.next_flush(flush_context.head_writer.epoch(), parts.len() as u32);
        redo_log::write_parts(db, lifetime, *shard, flush, &parts).await?;
        let position = changes
            .get(&(KvSpace::Main, key::PROJECTED.to_vec()))
            .and_then(Option::as_deref)
            .map(ProjectionPosition::decode)
            .transpose()?
            .map(|projected| projected.position);
        let last_tick = self.last_tick_on_release(flush_context, position);
        let ceiling = flush_context.log.next_ceiling(db.clock.now());
        let inline = if parts.is_empty() { &body[..] } else { &[] };
        let head = flush_context
            .head_writer
            .update(db, lifetime, Some(inline), |head| {
                head.commit(flush, db.clock.now());
                head.log_ceiling = last_tick.unwrap_or(head.log_ceiling.max(ceiling));
                // `flushed_to` advances with the time even if there are no records, so it may
                // already be above `position`.
                head.flushed_to =
                    position.map_or(head.flushed_to, |position| position.max(head.flushed_to));
                // When all records of former owners are flushed, they are not read again. So their
                // seals, which limit the valid records, are no longer needed.
                if head.flushed_to > flush_context.previous_log_end.id(*shard) {
                    head.seals.prune_below(flush.epoch);
                }
            })
            .await?;
        if last_tick.is_some() {
            self.is_released.store(true, Ordering::Release);
            return Ok(());
        }
        flush_context.log.raise(head.log_ceiling);
        let changes = Arc::new(changes);
        // The projection has the new heads and counts until the flush has ended. But readers of
        // blocks and indexes rely on the order in which their rows reach the table.
        self.summaries.begin_write(Arc::default());
        self.blocks.begin_write(Arc::clone(&changes));
        redo_log::apply(db, lifetime, *shard, flush, &changes).await?;
        self.summaries.end_write(&changes);
        self.blocks.end_write(&changes);
        flush_context.head_writer.on_flush_applied(flush.seq);
        Ok(())
    }

    /// Returns the cache for a key. A read view has none, because it does not see the flushes.
    /// What appends and flushes read is not cached, because the projection keeps it.
    fn cache(&self, space: KvSpace, key: &[u8]) -> Option<&RangeCache> {
        let cache = match space {
            KvSpace::Main => key::is_summary(key).then_some(&self.summaries)?,
            KvSpace::Period(_) => &self.blocks,
        };
        (self.flush_context.is_some() && self.lifetime().queries.is_running()).then_some(cache)
    }

    fn get_stored(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let ShardContext {
            shard,
            db,
            handle,
            lifetime,
        } = &self.context;
        let values = (shard.number() as i16, number(space), key);
        let read = retry_until_success(lifetime, "read a key", move || async move {
            db.read_first::<(Vec<u8>,)>(&db.statements.kv.get, values)
                .await
        });
        Ok(handle.block_on(read)?.map(|(value,)| value))
    }

    fn scan_stored(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let ShardContext {
            shard,
            db,
            handle,
            lifetime,
        } = &self.context;
        let statement = match direction {
            Direction::Up => &db.statements.kv.scan_up,
            Direction::Down => &db.statements.kv.scan_down,
        };
        let mut retries = Retries::new(lifetime, "read keys");
        let mut ranges = vec![range.clone()];
        while let Some(mut range) = ranges.pop() {
            lifetime.ensure_open()?;
            if range.from >= range.to {
                continue;
            }
            let (from, to) = (range.from.clone(), range.to.clone());
            let values = (shard.number() as i16, number(space), &from, &to);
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
            match handle.block_on(db.scan(statement, INITIAL_PAGE_SIZE, values, each)) {
                Ok(()) if is_over => return Ok(()),
                Ok(()) => {}
                Err(failed) if lifetime.queries.must_give_up() => {
                    return Err(failed.of("read keys"));
                }
                Err(failed) => {
                    let mut parts = split_range::parts_after(&failed, &range, direction);
                    if parts.is_empty() {
                        handle.block_on(retries.wait(&failed.reason));
                        parts.push(range);
                    }
                    ranges.extend(parts);
                }
            }
        }
        Ok(())
    }
}

impl Kv for CqlKv {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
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
    ) -> Result<(), StoreError> {
        let read =
            |range: &KeyRange, visit: Visit<'_>| self.scan_stored(space, range, direction, visit);
        match self.cache(space, &range.from) {
            Some(cache) => cache.scan(space, range, direction, visit, read),
            None => read(range, visit),
        }
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<(), StoreError> {
        let Some(flush_context) = &self.flush_context else {
            return Err(StoreError::Invalid("a read view cannot be written".into()));
        };
        let changes = redo_log::changes(writes);
        let periods: Vec<u32> = changes
            .keys()
            .filter_map(|(space, _)| match space {
                KvSpace::Main => None,
                KvSpace::Period(period) => Some(*period),
            })
            .collect();
        self.context
            .handle
            .block_on(self.flush(flush_context, changes))?;
        self.periods.lock().extend(periods);
        Ok(())
    }

    fn reads_see_last_commit(&self) -> bool {
        !self.is_released()
    }

    fn periods(&self) -> Vec<u32> {
        self.periods.lock().iter().copied().collect()
    }

    fn drop_period(&self, period: u32) -> Result<(), StoreError> {
        let Some(flush_context) = &self.flush_context else {
            return Err(StoreError::Invalid("a read view cannot be written".into()));
        };
        let ShardContext {
            shard,
            db,
            handle,
            lifetime,
        } = &self.context;
        handle.block_on(async {
            let timestamp = flush_context.head_writer.current().await.last_flush.at;
            let values = (
                timestamp,
                shard.number() as i16,
                number(KvSpace::Period(period)),
            );
            retry_until_success(lifetime, "delete a period", move || async move {
                // ScyllaDB accepts timestamps in the future only in a batch, see `redo_log`.
                let dropped = vec![(&db.statements.kv.drop, values)];
                db.batch(RequestKind::Append, dropped).await.map(drop)
            })
            .await
        })?;
        self.periods.lock().remove(&period);
        self.blocks.clear();
        Ok(())
    }
}

/// How far the log ceiling (the highest position that may be assigned) is raised ahead of the
/// clock: a minute. So an idle shard rarely has to store a new ceiling. After a crash, the next
/// owner continues above the ceiling, which is at most a minute ahead of the clock.
pub(super) const CEILING_AHEAD: Tick = Tick(60 * 4_000);

#[cfg(test)]
mod tests;

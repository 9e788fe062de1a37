//! Retention: deletes old messages in whole periods (weeks), and old entries of the change feed.
//!
//! A period with an unsettled message is kept. Entries of the feed are deleted by the age of their
//! log records.

use std::ops::ControlFlow;
use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_model::id::MessageId;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::dated::Layout;
use zajil_storage::{DatedPartition, FEED_RETENTION, Result, Table};

use super::apply::Applier;
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::load::corrupt;
use super::queue_head::QueueHead;
use super::{Projection, feed};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, after_prefix};

/// Maximum number of feed rows that are deleted between two flushes. Limits the memory for the
/// deletions to some MiB.
const FEED_ROWS: usize = 65_536;

/// Interval at which the current log position is stored together with the time. The age of a change
/// is known only to this precision, so changes may stay in the feed for up to an hour longer than
/// required. About 170 positions are stored.
const POSITION_INTERVAL: Duration = Duration::from_secs(3_600);

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Returns the first period that must be kept. That is the period of `horizon`, or an earlier
    /// one if it has unsettled messages.
    pub(crate) fn retention_boundary(&self, horizon: Timestamp) -> u32 {
        let state = self.state.read();
        let boundary = key::period_at(horizon);
        let live = state.oldest_live_period();
        live.map_or(boundary, |live| live.min(boundary))
    }

    /// Reads one row of each dated partition. They are neighbours, because keys sort by length first.
    pub(crate) fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        let Some(layout) = Layout::of(table) else {
            return Ok(Vec::new());
        };
        let lowest = key::partition(table, &vec![0; layout.len]);
        let (start, end) = (lowest.len() - layout.len, lowest.len());
        let mut rest = KeyRange::prefix(&[&lowest[..start], layout.prefix].concat());
        let mut found = Vec::new();
        while let Some((key, _)) = self.scan(&rest, Direction::Up, 1)?.pop() {
            found.extend(DatedPartition::of(table, &key[start..end]));
            rest.from = after_prefix(&key[..end]);
        }
        Ok(found)
    }

    /// Deletes changes that are older than [`FEED_RETENTION`], but only a limited number. Returns
    /// whether more of them remain. To delete these, flush and call this again.
    ///
    /// The age of a change follows from its log position, because earlier calls have stored log
    /// positions together with the time.
    pub(crate) fn trim_feed(&self, now: Timestamp) -> Result<bool> {
        let next_record = self.state.read().applied + 1;
        self.flushes.lock().feeds.close_below(next_record);
        let positions = self.scan(&key::log_positions(), Direction::Up, usize::MAX)?;
        let positions = positions.into_iter().map(|(key, value)| {
            let at = key::read_log_position(&key).ok_or_else(|| corrupt("log position"))?;
            let lsn = value.try_into().map_err(|_| corrupt("log position"))?;
            Ok((at, u64::from_be_bytes(lsn)))
        });
        let mut positions = positions.collect::<Result<Vec<_>>>()?;
        // Those of a clock that was ahead would keep new ones from being stored.
        let ahead = positions
            .split_off(positions.partition_point(|(at, _)| *at <= now + POSITION_INTERVAL));
        let old = positions.partition_point(|(at, _)| *at <= now - FEED_RETENTION);
        let below = old.checked_sub(1).map(|newest| positions[newest].1);
        let feeds = self.state.read().feed_ranges.clone();
        let mut outdated = Vec::new();
        let mut left = FEED_ROWS;
        if let Some(below) = below {
            for (stream, feed_range) in feeds
                .iter()
                .filter(|(_, feed_range)| feed_range.first < below)
            {
                let expired = feed::outdated(&self.kv, *stream, feed_range.first, below, left)?;
                left -= expired.keys.len();
                outdated.push((*stream, expired));
            }
        }
        let more = outdated.iter().any(|(_, expired)| expired.is_cut);
        let mut state = self.state.write();
        for (stream, expired) in outdated {
            state.trim(stream, expired);
        }
        let expired_positions = positions.iter().take(old.saturating_sub(1)).chain(&ahead);
        expired_positions.for_each(|(at, _)| state.overlay.put(key::log_position_at(*at), None));
        if positions
            .last()
            .is_none_or(|(at, _)| *at + POSITION_INTERVAL <= now)
        {
            let behind = state.applied + 1;
            let value = behind.to_be_bytes().to_vec();
            state.overlay.put(key::log_position_at(now), Some(value));
        }
        Ok(more)
    }

    /// Returns the log position of the first chunk that is kept, or 0 if there is none.
    pub(crate) fn first_chunk(&self) -> u64 {
        let state = self.state.read();
        state.periods.values().copied().min().unwrap_or_default()
    }

    /// Returns the lowest log position that a stored period or a replay needs.
    pub(crate) fn log_floor(&self) -> u64 {
        let flushed = self.flushed.load(std::sync::atomic::Ordering::Acquire);
        let state = self.state.read();
        state
            .periods
            .values()
            .copied()
            .min()
            .map_or(flushed, |start| start.min(flushed))
    }
}

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    /// Deletes the periods before `below`. The period of the oldest unsettled message and all later
    /// periods are kept.
    pub(super) fn retire(&mut self, below: u32) -> Result<()> {
        let below = self
            .state
            .oldest_live_period()
            .map_or(below, |live| live.min(below));
        if below <= self.state.retired {
            return Ok(());
        }
        self.state.retired = below;
        let is_expired = |key: &BlockKey| key::period_of(key.first) < below;
        let blocks: Vec<BlockKey> = self
            .state
            .blocks
            .keys()
            .copied()
            .filter(is_expired)
            .collect();
        blocks
            .into_iter()
            .for_each(|key| self.state.evict_block(key));
        let periods: Vec<u32> = self.state.periods.range(..below).map(|(p, _)| *p).collect();
        for period in periods {
            self.state.periods.remove(&period);
            self.state.overlay.put(key::period_start(period), None);
            self.state.drops.push(period);
        }
        if let Some(last) = below.checked_sub(1) {
            self.retire_heads(key::period_end(last))?;
            self.retire_totals(Day(below as i32 * key::PERIOD_DAYS))?;
        }
        Ok(())
    }

    /// Deletes the heads of queues that have no unsettled message and no id from `end` on.
    fn retire_heads(&mut self, end: MessageId) -> Result<()> {
        let is_expired = |head: &QueueHead| head.last < end && head.unsettled() == 0;
        // Heads in memory are newer than the stored ones that the scan reads. List them before the
        // scan, because a flush during the scan may evict them.
        let cached: FxHashSet<QueueKey> = self.state.heads.keys().copied().collect();
        let mut queues: Vec<QueueKey> = self
            .state
            .heads
            .unordered()
            .filter(|(_, head)| is_expired(head))
            .map(|(key, _)| *key)
            .collect();
        let cold = self.without_lock(|kv| {
            let mut idle_queues = Vec::new();
            kv.scan(
                KvSpace::Main,
                &KeyRange::prefix(b"Q"),
                Direction::Up,
                &mut |key, value| {
                    let idle = QueueHead::decode(value).is_ok_and(|head| is_expired(&head));
                    idle_queues.extend(key::read_head(key).filter(|_| idle));
                    ControlFlow::Continue(())
                },
            )?;
            Ok(idle_queues)
        })?;
        queues.extend(cold.into_iter().filter(|key| !cached.contains(key)));
        for queue in queues {
            self.state.heads.remove(&queue);
            self.state.overlay.put(key::head(queue), None);
            self.state.overlay.put(key::live(queue), None);
        }
        Ok(())
    }

    /// Deletes the counts of days before `first`.
    fn retire_totals(&mut self, first: Day) -> Result<()> {
        let mut old: Vec<(QueueKey, Day)> = self
            .state
            .counts_by_day
            .keys()
            .copied()
            .filter(|(_, day)| *day < first)
            .collect();
        let cold = self.without_lock(|kv| {
            let mut days = Vec::new();
            kv.scan(
                KvSpace::Main,
                &KeyRange::prefix(b"T"),
                Direction::Up,
                &mut |key, _| {
                    days.extend(key::read_totals(key).filter(|(_, day)| *day < first));
                    ControlFlow::Continue(())
                },
            )?;
            Ok(days)
        })?;
        old.extend(cold);
        for (queue, day) in old {
            self.state.counts_by_day.remove(&(queue, day));
            let totals = key::totals(queue, day);
            self.state.overlay.put(key::sending_days(&totals), None);
            self.state.overlay.put(totals, None);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use zajil_model::message::lifecycle::{MessageEvent, Outcome, Status};

    use super::*;
    use crate::codec::{MassCancel, Record};
    use crate::kv::KvWrite;
    use crate::kv::map::MapKv;
    use crate::projection::testing::{NoChunks, START, chunk};
    use crate::projection::{Budgets, Positioned};

    #[test]
    fn period_with_a_pending_mass_cancel_is_kept() {
        let week = Duration::from_secs(7 * 86_400);
        let projection = Projection::open(MapKv::default(), NoChunks, Budgets::default()).unwrap();
        let mut lsn = 0;
        let mut apply = |record| {
            lsn += 1;
            let records = vec![Positioned {
                lsn,
                len: 0,
                record,
            }];
            projection.apply(records).unwrap();
        };
        // The mass cancel below needs several log records to change the states of so many messages.
        let chunks: Vec<_> = [START, START + week * 2]
            .into_iter()
            .flat_map(|at| (0..40).map(move |number| chunk(at, number)))
            .collect();
        for chunk in &chunks {
            apply(Record::Accept(Arc::clone(chunk)));
        }
        let newest = chunks[79].id(255);
        apply(Record::CancelAll(MassCancel {
            account: chunks[0].account,
            instance: chunks[0].instance,
            queue: None,
            last: newest,
            at: START + week * 3,
            discards: false,
        }));

        let below = projection.retention_boundary(START + week * 2);
        apply(Record::ApplyRetention(key::period_at(START) + 1));
        let kept = projection.kept_periods();
        while let Some(instance) = projection.pending_cancels().first() {
            apply(Record::ApplyCancel(*instance));
        }
        apply(Record::ApplyRetention(key::period_at(START) + 1));

        assert_eq!((below, kept), (key::period_at(START), 2));
        assert_eq!(projection.kept_periods(), 1);
        let found = projection.message(newest).unwrap().unwrap();
        assert_eq!(found.state.status, Status::Cancelled);
        let page = projection.changes(chunks[0].account, None, 30_000).unwrap();
        assert_eq!(page.changes.len(), 80 * 256);
    }

    #[test]
    fn retired_period_that_survived_a_crash_is_deleted() {
        let projection = Projection::open(MapKv::default(), NoChunks, Budgets::default()).unwrap();
        let old = key::period_at(START);
        let records = vec![Positioned {
            lsn: 1,
            len: 0,
            record: Record::ApplyRetention(old + 1),
        }];
        projection.apply(records).unwrap();
        projection.flush().unwrap();
        // Simulate a crash after the flush: the period is not deleted yet.
        let Projection { kv, .. } = projection;
        let writes = [old, old + 1].map(|period| KvWrite {
            space: KvSpace::Period(period),
            key: b"block".to_vec(),
            value: Some(Vec::new()),
        });
        kv.commit(Vec::from(writes)).unwrap();

        let reopened = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
        reopened.flush().unwrap();

        assert_eq!(reopened.kv.periods(), [old + 1]);
    }

    #[test]
    fn feed_row_is_kept_until_its_last_change_expires() {
        let week = Duration::from_secs(7 * 86_400);
        let projection = Projection::open(MapKv::default(), NoChunks, Budgets::default()).unwrap();
        let chunk = chunk(START, 0);
        let mut lsn = 0;
        let mut apply = |record| {
            lsn += 1;
            let records = vec![Positioned {
                lsn,
                len: 0,
                record,
            }];
            projection.apply(records).unwrap();
        };
        let acked = |index| {
            let (id, at, event) = (chunk.id(index), START, MessageEvent::Acked);
            Record::Outcomes(vec![Outcome { id, at, event }])
        };
        let changed_ids = || {
            let changes = projection.changes(chunk.account, None, 10).unwrap().changes;
            changes
                .iter()
                .map(|(_, change)| change.id)
                .collect::<Vec<_>>()
        };

        apply(Record::Accept(Arc::clone(&chunk)));
        apply(acked(0));
        projection.trim_feed(START).unwrap();
        apply(acked(1));
        projection.flush().unwrap();
        projection.trim_feed(START + week).unwrap();
        projection.flush().unwrap();
        let after_a_week = changed_ids();
        projection.trim_feed(START + week * 2).unwrap();
        projection.flush().unwrap();

        assert_eq!(after_a_week, [chunk.id(0), chunk.id(1)]);
        assert_eq!(changed_ids(), []);
    }
}

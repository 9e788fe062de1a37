//! Writes the backlogs of this node's shards to the index of people.

use std::ops::ControlFlow;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use zajil_model::id::{SHARD_BITS, TICKS_PER_BUCKET, Tick};
use zajil_storage::{StoreError, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::table::{self, IndexEntry, entries_of};
use crate::codec;
use crate::cql::CqlInner;
use crate::cql::log_clock::hour;
use crate::cql::shard::OpenShard;

/// Time in which entries gather, so that those of slow shards share their requests.
const PAUSE: Duration = Duration::from_secs(1);

/// Positions are stored after this many pauses. The next owner repeats the work of that time.
const PAUSES_PER_POSITION: u32 = 30;

/// Number of log records in a step: at most 8 MiB of chunks.
const STEP_RECORDS: usize = 128;

/// Number of shards whose gaps are filled at once, with one request each. Sending matters more.
const CONCURRENT_STEPS: usize = 2;

pub(in crate::cql) async fn follow_logs(weak: Weak<CqlInner>) {
    for round in (1..=PAUSES_PER_POSITION).cycle() {
        tokio::time::sleep(PAUSE).await;
        let Some(shared) = weak.upgrade() else { return };
        let written = write_recent(&shared).await;
        if round == PAUSES_PER_POSITION
            && let Err(error) = written.and(store_positions(&shared).await)
        {
            tracing::warn!(%error, "the index of people is behind; retrying");
        }
    }
}

pub(in crate::cql) async fn fill_gaps(weak: Weak<CqlInner>) {
    let mut has_warned = false;
    while let Some(mut shards) = weak.upgrade().map(|shared| shared.live_shards()) {
        shards.retain(|open| !open.unindexed.lock().gap.is_empty());
        metrics::cql_person_backlog(shards.iter().map(|open| gap_time(open)).sum());
        let steps = Vec::from_iter(shards.into_iter().map(fill_step));
        let steps: Vec<_> = stream::iter(steps)
            .buffer_unordered(CONCURRENT_STEPS)
            .collect()
            .await;
        let error = steps.iter().find_map(|step| step.as_ref().err());
        if let Some(error) = error.filter(|_| !has_warned) {
            tracing::warn!(%error, "cannot add older messages to the index of people; retrying");
        }
        has_warned = error.is_some();
        if steps.iter().all(Result::is_err) {
            tokio::time::sleep(PAUSE).await;
        }
    }
}

pub(super) async fn write_recent(shared: &CqlInner) -> Result<(), StoreError> {
    let (mut rows, mut ends) = (Vec::new(), Vec::new());
    for open in shared.live_shards() {
        let backlog = open.unindexed.lock();
        rows.extend(backlog.recent.iter().map(IndexEntry::row));
        ends.extend(
            backlog
                .recent
                .last()
                .map(|last| (Arc::clone(&open), last.lsn)),
        );
    }
    table::put(&shared.db, &rows).await?;
    for (open, last) in ends {
        let recent = &mut open.unindexed.lock().recent;
        recent.retain(|entry| entry.lsn > last);
        recent.shrink_to_fit();
    }
    Ok(())
}

pub(super) async fn store_positions(shared: &CqlInner) -> Result<(), StoreError> {
    let (mut rows, mut moved) = (Vec::new(), Vec::new());
    for open in shared.live_shards() {
        let backlog = open.unindexed.lock();
        let position = backlog.indexed_to();
        if backlog.stored.is_some_and(|stored| stored < position) {
            rows.push(table::position_row(
                &shared.db,
                open.context.shard,
                position,
            ));
            moved.push((Arc::clone(&open), position));
        }
    }
    table::put(&shared.db, &rows).await?;
    for (open, position) in moved {
        open.unindexed.lock().stored = Some(position);
    }
    Ok(())
}

/// Shortens the gap of a shard. Only one call for a shard may run at a time.
pub(super) async fn fill_step(open: Arc<OpenShard>) -> Result<(), StoreError> {
    let (db, shard) = (&open.context.db, open.context.shard);
    let gap = open.unindexed.lock().gap.clone();
    let next = if open.unindexed.lock().stored.is_some() {
        index_records(&open, gap.start.max(open.projection.first_chunk())).await?
    } else {
        let stored = table::position(db, shard).await?;
        open.unindexed.lock().stored = Some(stored);
        stored
    };
    // The gap may have grown meanwhile, by records that the read did not see.
    open.unindexed.lock().gap.start = next.max(gap.start).min(gap.end);
    Ok(())
}

/// Returns the position at which to continue. Records that a seal has made void are indexed, too:
/// a search checks each id.
async fn index_records(open: &OpenShard, from: u64) -> Result<u64, StoreError> {
    let (db, mut records) = (&open.context.db, Vec::new());
    let mut next = (u64::from(hour(from) + 1) * TICKS_PER_BUCKET) << SHARD_BITS;
    let visit = |(lsn, ttl, payload): (i64, Option<i32>, Vec<u8>)| {
        // To the database, a time to live of 0 means none.
        records.push((lsn as u64, ttl.map_or(0, |left| left.max(1)), payload));
        if records.len() < STEP_RECORDS {
            return ControlFlow::Continue(());
        }
        next = lsn as u64 + 1;
        ControlFlow::Break(())
    };
    let values = (
        open.context.shard.number() as i16,
        hour(from) as i32,
        from as i64,
    );
    let read = db.scan(
        &db.statements.log.read_expiring,
        STEP_RECORDS,
        values,
        visit,
    );
    read.await.map_err(|failed| failed.of("read the log"))?;
    // Not on the threads of the store, which also renew the lease.
    let rows = open.context.handle.spawn_blocking_boxed(move || {
        let mut rows = Vec::new();
        for (lsn, ttl, payload) in records {
            let (_, record) = codec::decode(&payload)?;
            rows.extend(entries_of(lsn, &record, ttl).iter().map(IndexEntry::row));
        }
        Ok(rows)
    });
    let rows = rows.await.unwrap_or(Err(StoreError::Closed))?;
    table::put(db, &rows).await.map(|()| next)
}

/// Counts at least a second, so that only a complete index shows none.
fn gap_time(open: &OpenShard) -> Duration {
    let gap = &open.unindexed.lock().gap;
    let [start, end] = [gap.start, gap.end].map(|lsn| Tick(lsn >> SHARD_BITS).time());
    end.since(start).max(Duration::from_secs(1))
}

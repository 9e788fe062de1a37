//! Writes the backlogs of this node's shards to the index of people.

use std::ops::ControlFlow;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use zajil_model::id::{SHARD_BITS, TICKS_PER_BUCKET, Tick};
use zajil_storage::{Result, StoreError, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::backlog::MAX_RECENT;
use super::table::{self, IndexEntry, entries_of};
use crate::codec;
use crate::cql::CqlInner;
use crate::cql::log_clock::hour;
use crate::cql::shard::OpenShard;

/// Interval between checks whether there is something to write.
const PAUSE: Duration = Duration::from_secs(1);

/// Entries gather for this many pauses, so that they share partitions. The positions are stored
/// with them, and the next owner repeats the work since then.
const PAUSES_PER_WRITE: u32 = 60;

/// Number of entries that are written without waiting for more: eight for each partition of a week.
const ENOUGH_ENTRIES: usize = 32_768;

/// Number of log records in a step: at most 8 MiB of chunks.
const STEP_RECORDS: usize = 128;

/// Number of shards whose gaps are read at once, with one request each. Sending matters more.
const CONCURRENT_STEPS: usize = 2;

/// Entries from the gap of a shard, and the position at which the gap begins once they are written.
struct Step {
    open: Arc<OpenShard>,
    entries: Vec<IndexEntry>,
    next: u64,
}

pub(in crate::cql) async fn follow_logs(weak: Weak<CqlInner>) {
    for round in (1..=PAUSES_PER_WRITE).cycle() {
        tokio::time::sleep(PAUSE).await;
        let Some(shared) = weak.upgrade() else { return };
        if round == PAUSES_PER_WRITE {
            let written = write_recent(&shared).await;
            if let Err(error) = written.and(store_positions(&shared).await) {
                tracing::warn!(%error, "the index of people is behind; retrying");
            }
        } else if has_enough_recent(&shared) {
            // If the failure lasts, the last round reports it.
            write_recent(&shared).await.ok();
        }
    }
}

pub(in crate::cql) async fn fill_gaps(weak: Weak<CqlInner>) {
    let mut has_warned = false;
    while let Some(shared) = weak.upgrade() {
        let mut shards = shared.live_shards();
        shards.retain(|open| !open.unindexed.lock().gap.is_empty());
        metrics::cql_person_backlog(shards.iter().map(|open| gap_time(open)).sum());
        let count = shards.len();
        let errors = shorten_gaps(&shared, shards).await;
        drop(shared);
        if let Some(error) = errors.first().filter(|_| !has_warned) {
            tracing::warn!(%error, "cannot add older messages to the index of people; retrying");
        }
        has_warned = !errors.is_empty();
        if errors.len() == count {
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Whether many entries wait, or one shard would soon drop its own and read them from the log.
fn has_enough_recent(shared: &CqlInner) -> bool {
    let mut all = 0;
    shared.live_shards().iter().any(|open| {
        let own = open.unindexed.lock().recent.len();
        all += own;
        own >= MAX_RECENT / 2 || all >= ENOUGH_ENTRIES
    })
}

pub(super) async fn write_recent(shared: &CqlInner) -> Result<()> {
    let (mut entries, mut ends) = (Vec::new(), Vec::new());
    for open in shared.live_shards() {
        let backlog = open.unindexed.lock();
        entries.extend(&backlog.recent);
        ends.extend(
            backlog
                .recent
                .last()
                .map(|last| (Arc::clone(&open), last.lsn)),
        );
    }
    table::put_entries(&shared.db, &entries).await?;
    for (open, last) in ends {
        let recent = &mut open.unindexed.lock().recent;
        recent.retain(|entry| entry.lsn > last);
        recent.shrink_to_fit();
    }
    Ok(())
}

pub(super) async fn store_positions(shared: &CqlInner) -> Result<()> {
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

/// Takes one step in the gap of each shard, and writes the entries of many shards together. Returns
/// an error for each shard that has failed. Only one call may run at a time.
pub(super) async fn shorten_gaps(
    shared: &CqlInner,
    shards: Vec<Arc<OpenShard>>,
) -> Vec<StoreError> {
    let mut reads = stream::iter(Vec::from_iter(shards.into_iter().map(read_step)))
        .buffer_unordered(CONCURRENT_STEPS);
    let (mut errors, mut steps, mut entries) = (Vec::new(), Vec::new(), 0);
    while let Some(read) = reads.next().await {
        match read {
            Ok(step) => {
                entries += step.entries.len();
                steps.push(step);
            }
            Err(error) => errors.push(error),
        }
        if entries >= ENOUGH_ENTRIES {
            errors.extend(finish_steps(shared, std::mem::take(&mut steps)).await);
            entries = 0;
        }
    }
    errors.extend(finish_steps(shared, steps).await);
    errors
}

/// Writes the entries of some steps to the index, and shortens the gaps of their shards. If the
/// entries cannot be written, returns one error for each step, and the gaps stay as they are.
async fn finish_steps(shared: &CqlInner, steps: Vec<Step>) -> Vec<StoreError> {
    let entries = Vec::from_iter(steps.iter().flat_map(|step| &step.entries).copied());
    if let Err(error) = table::put_entries(&shared.db, &entries).await {
        return vec![error; steps.len()];
    }
    for step in steps {
        step.open.unindexed.lock().gap.start = step.next;
    }
    Vec::new()
}

async fn read_step(open: Arc<OpenShard>) -> Result<Step> {
    let (db, shard) = (&open.context.db, open.context.shard);
    let gap = open.unindexed.lock().gap.clone();
    let (entries, next) = if open.unindexed.lock().stored.is_some() {
        read_entries(&open, gap.start.max(open.projection.first_chunk())).await?
    } else {
        let stored = table::position(db, shard).await?;
        open.unindexed.lock().stored = Some(stored);
        (Vec::new(), stored)
    };
    // The gap may grow meanwhile, by records that the read did not see.
    let next = next.max(gap.start).min(gap.end);
    Ok(Step {
        open,
        entries,
        next,
    })
}

/// Also returns the position at which to continue. Records that a seal has made void are indexed,
/// too: a search checks each id.
async fn read_entries(open: &OpenShard, from: u64) -> Result<(Vec<IndexEntry>, u64)> {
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
    let entries = open.context.handle.spawn_blocking_boxed(move || {
        let mut entries = Vec::new();
        for (lsn, ttl, payload) in records {
            let (_, record) = codec::decode(&payload)?;
            entries.extend(entries_of(lsn, &record, ttl));
        }
        Ok(entries)
    });
    Ok((entries.await.unwrap_or(Err(StoreError::Closed))?, next))
}

/// Counts at least a second, so that only a complete index shows none.
fn gap_time(open: &OpenShard) -> Duration {
    let gap = &open.unindexed.lock().gap;
    let [start, end] = [gap.start, gap.end].map(|lsn| Tick(lsn >> SHARD_BITS).time());
    end.since(start).max(Duration::from_secs(1))
}

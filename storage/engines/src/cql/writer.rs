//! Writer task of a group in the CQL store: commits all waiting appends of its shards together.
//!
//! A commit writes the appends to the log, reads the lease if they have claims or rows, writes the
//! rows, applies the records to the projections, and replies to the callers. [`DeferredRows`] are
//! left to the next flush.
//!
//! Only one commit runs at a time. If the outcome of a write is unknown, it is repeated until it
//! succeeds. So the log has no gap before an acknowledged record, and the slower the database is,
//! the more appends share a commit.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout_at;
use zajil_model::id::{SHARD_BITS, Shard, Tick};
use zajil_storage::{FeedKey, Result, StoreError, Table, metrics};
use zajil_tasks::{SpawnBoxed as _, try_join_all, try_join_some_at_a_time};

use super::context::GroupContext;
use super::group::{DeferredRows, OpenGroup};
use super::group_log::{self, LogWrite, NewRecord};
use super::replay::Appends;
use super::row_table;
use super::shared_requests::Urgency;
use crate::codec::{Encoded, Record, RowChange};
use crate::projection::Positioned;

mod call;

pub(super) use call::{AppendCall, AppendReply, WaitingBytes};

/// Maximum number of waiting calls for a group: some seconds of work.
pub(super) const MAX_QUEUED_CALLS: usize = 8_192;

/// Approximate size of a write to the log in bytes. Large enough that the cost of a request hardly
/// matters, and far below what the database accepts.
const WRITE_BYTES: usize = 512 << 10;

/// Maximum number of records in a write. A group with 80 numbers has 250 in a second.
const WRITE_RECORDS: usize = 1_024;

/// The tables of contacts. Older rows in them were written with conditions, and such writes carry
/// the clock of a database server. So the log writes these rows with timestamps that are
/// [`LEAD_MICROS`] ahead. A row that the log has written here must change only through the log.
const FORMERLY_CONDITIONAL: [Table; 3] = [Table::Contacts, Table::UniqueNames, Table::Meta];

/// An hour is far more than the clock of a node may differ from that of its database.
const LEAD_MICROS: i64 = 3_600_000_000;

/// Maximum number of requests with rows that a commit has in progress. The writer waits for them,
/// and 1,000 replies need about 700.
const MAX_CONCURRENT_PUTS: usize = 32;

/// Maximum size of the records of a commit that the writer applies itself, because waking a thread
/// would cost more. They take about a millisecond, which does not endanger the renewal of the lease.
const MAX_DIRECT_BYTES: u32 = 8 << 10;

pub(super) enum WriterMsg {
    AppendCall(AppendCall),
    /// Ends the task after all earlier messages are processed.
    End(oneshot::Sender<()>),
}

/// Serves a group until it receives [`WriterMsg::End`] or loses the group.
pub(super) async fn run(open: Arc<OpenGroup>, ttl: i32, mut jobs: mpsc::Receiver<WriterMsg>) {
    let (append_timer, lifetime) = (metrics::AppendTimer::register(), &open.context.lifetime);
    let (mut calls, mut end_reply) = (Vec::new(), None);
    while end_reply.is_none() {
        end_reply = tokio::select! {
            biased;
            _ = lifetime.wait_ended() => break,
            end_reply = gather(&open, &mut jobs, &mut calls) => end_reply,
        };
        let committed = Box::pin(commit(&open, ttl, &mut calls)).await;
        // If an append is durable, the next owner may apply it. So its outcome is unknown.
        let result = committed.map_err(|error| {
            lifetime.end(error);
            StoreError::Closed
        });
        for call in calls.drain(..) {
            if result.is_ok() && !call.is_claim() {
                append_timer.answered(open.context.db.clock.mono().since(call.begun));
            }
            call.reply.answer(result.clone());
        }
        open.flush_if_large().await;
    }
    jobs.close();
    while let Some(job) = jobs.recv().await {
        if let WriterMsg::AppendCall(call) = job {
            calls.push(call);
        }
    }
    // These calls were never written.
    for call in calls {
        let closed = Err(StoreError::NotOpen(call.shard));
        call.reply.answer(lifetime.ensure_open().and(closed));
    }
    // The caller may have stopped waiting.
    if let Some(reply) = end_reply {
        reply.send(()).ok();
    }
}

/// Writes rows of the log to their table.
pub(super) async fn put_rows(
    context: &GroupContext,
    at: i64,
    changes: Vec<RowChange>,
    urgency: Urgency,
) -> Result<()> {
    // Keep only the last write of each row, because all have the same timestamp.
    let last = BTreeMap::from_iter(changes);
    let all = last.iter().map(|(key, value)| (key, value.as_deref()));
    let (ahead, others): (Vec<_>, Vec<_>) =
        all.partition(|(key, _)| FORMERLY_CONDITIONAL.contains(&key.table));
    let mut puts = Vec::new();
    for (all, at) in [(&ahead, at + LEAD_MICROS), (&others, at)] {
        for rows in row_table::pack(all) {
            let (what, request) = ("write rows of an append", row_table::request(rows, at));
            let requests = &context.requests;
            puts.push(requests.write(&context.lifetime, what, request, urgency));
        }
    }
    let written = try_join_some_at_a_time(puts, MAX_CONCURRENT_PUTS);
    written.await.map(drop)
}

/// Collects the calls of the next commit: until the next beat, or until one of them cannot wait.
/// Returns the reply of [`WriterMsg::End`] if that has arrived.
async fn gather(
    open: &OpenGroup,
    jobs: &mut mpsc::Receiver<WriterMsg>,
    calls: &mut Vec<AppendCall>,
) -> Option<oneshot::Sender<()>> {
    let sweeps = sweeps(open);
    let (mut is_urgent, mut beat) = (!sweeps.is_empty(), None);
    let (mut bytes, mut records) = (0, 0);
    while bytes < WRITE_BYTES && records < WRITE_RECORDS {
        let job = match beat {
            _ if is_urgent => jobs.try_recv().ok(),
            Some(beat) => timeout_at(beat, jobs.recv()).await.ok().flatten(),
            None => jobs.recv().await,
        };
        let call = match job {
            Some(WriterMsg::AppendCall(call)) => call,
            Some(WriterMsg::End(reply)) => return Some(reply),
            None => break,
        };
        bytes += call.size.bytes;
        records += call.records.len();
        is_urgent |= call.urgency == Urgency::Now;
        beat.get_or_insert_with(|| open.context.requests.next_beat());
        calls.push(call);
    }
    calls.extend(sweeps);
    if jobs.is_closed() {
        open.context.lifetime.end(StoreError::Closed);
    }
    None
}

/// Returns the next step of a mass cancel for each shard that has one.
fn sweeps(open: &OpenGroup) -> Vec<AppendCall> {
    let (mut sweeps, now) = (Vec::new(), open.context.db.clock.mono());
    for loaded in open.loaded_shards() {
        if let Some(instance) = loaded.projection.pending_cancels().first() {
            let (shard, record) = (loaded.context.shard, Record::ApplyCancel(*instance));
            sweeps.push(AppendCall::own(shard, record, AppendReply::Nobody, now));
        }
    }
    sweeps
}

/// Writes and applies appends. After an error, the group is lost.
async fn commit(open: &OpenGroup, ttl: i32, calls: &mut [AppendCall]) -> Result<()> {
    let Some(urgency) = calls.iter().map(|call| call.urgency).max() else {
        return Ok(());
    };
    let write = LogWrite {
        epoch: open.epoch,
        at: open.context.db.stamp(),
        ttl,
        urgency,
    };
    let (appends, rows) = write_log(open, write, calls).await?;
    let (deferred, rows): (_, Vec<_>) = rows.into_iter().partition(DeferredRows::include);
    // A seal cannot exclude a message that is sent, or rows that are in their table. So both wait
    // until every later owner finds their records. Deferred rows only say what Meta has said, which
    // stays true if their records are excluded.
    if !rows.is_empty() || calls.iter().any(AppendCall::is_claim) {
        open.confirm(urgency).await?;
    }
    put_rows(&open.context, write.at, rows, urgency).await?;
    // If the group was lost during the write, the next owner may have read the log before these
    // records were in it. In that case, they are ignored.
    open.context.lifetime.ensure_open()?;
    open.deferred.add(write.at, deferred);
    let mut by_shard: BTreeMap<Shard, Appends> = BTreeMap::new();
    for (call, records) in calls.iter().zip(appends) {
        if !records.is_empty() {
            by_shard.entry(call.shard).or_default().push(records);
        }
    }
    let is_small = is_small(&by_shard);
    let apply = |(shard, appends)| apply(open, shard, appends, ttl, is_small);
    let grown = try_join_all(by_shard.into_iter().map(apply)).await?;
    open.on_applied(calls.iter().map(|call| call.size.bytes).sum());
    // Only now does the log let readers pass the new records.
    open.context.feed_signals.fire(&grown.concat());
    Ok(())
}

/// Returns the records of each call with their positions, and the rows of all calls.
async fn write_log(
    open: &OpenGroup,
    write: LogWrite,
    calls: &mut [AppendCall],
) -> Result<(Appends, Vec<RowChange>)> {
    let (mut appends, mut rows) = (vec![Vec::new(); calls.len()], Vec::new());
    let mut queued = Vec::new();
    for (number, call) in calls.iter_mut().enumerate() {
        queued.extend(call.records.drain(..).map(|record| (number, record)));
    }
    let mut rest = queued.into_iter().peekable();
    while rest.peek().is_some() {
        let (mut part, mut shards, mut bytes) = (Vec::new(), Vec::new(), 0);
        while let Some((number, record)) = rest.next_if(|(_, record)| {
            part.is_empty()
                || (bytes + record.payload.len() <= WRITE_BYTES && part.len() < WRITE_RECORDS)
        }) {
            bytes += record.payload.len();
            shards.push(calls[number].shard);
            part.push((number, record));
        }
        let (lsns, mut new) = (allocate_lsns(open, &shards).await?, Vec::new());
        for ((number, Encoded { record, payload }), lsn) in part.into_iter().zip(lsns) {
            let (len, is_chunk) = (payload.len() as u32, matches!(record, Record::Accept(_)));
            new.push(NewRecord {
                lsn,
                payload,
                is_chunk,
            });
            match record {
                Record::Rows(changes) => rows.extend(changes),
                record => appends[number].push(Positioned { lsn, len, record }),
            }
        }
        group_log::write(&open.context, write, new).await?;
    }
    Ok((appends, rows))
}

/// Assigns positions to records of these shards, and raises the ceiling if necessary. Records of
/// different shards share their ticks, so that the log of a busy group does not outrun the clock.
pub(super) async fn allocate_lsns(open: &OpenGroup, shards: &[Shard]) -> Result<Vec<u64>> {
    let (mut counts, mut places) = (BTreeMap::new(), Vec::new());
    for shard in shards {
        let count = counts.entry(*shard).or_insert(0);
        places.push((*count, *shard));
        *count += 1;
    }
    let needed = counts.into_values().max().unwrap_or(1) as u64;
    loop {
        if let Some(lsns) = open.log.allocate(needed, open.context.db.clock.now()) {
            let lsn = |(place, shard): (usize, Shard)| Tick(lsns[place] >> SHARD_BITS).id(shard);
            return Ok(places.into_iter().map(lsn).collect());
        }
        open.raise_log().await?;
    }
}

async fn apply(
    open: &OpenGroup,
    shard: Shard,
    appends: Appends,
    ttl: i32,
    is_small: bool,
) -> Result<Vec<FeedKey>> {
    let (shard, position) = (open.shard(shard).await?, open.log.next());
    // A shard that has just needed the database probably needs it again. On a thread of its own,
    // it does not delay the other shards of the commit.
    let is_quick = !shard.projection.kv().take_has_read() && is_small;
    let apply = move || {
        let mut grown = Vec::new();
        for records in appends {
            for record in &records {
                shard.unindexed.lock().add(record, ttl);
            }
            grown.extend(shard.projection.apply(records)?);
        }
        shard.projection.advance(position);
        Ok(grown)
    };
    if is_quick {
        // Like the panic of a thread, this has to end the group, or it would stay without a writer.
        return catch_unwind(AssertUnwindSafe(apply)).unwrap_or(Err(StoreError::Closed));
    }
    let applied = open.context.handle.spawn_blocking_boxed(apply);
    applied.await.unwrap_or(Err(StoreError::Closed))
}

/// Cancels and retention have small records, but can change many messages.
fn is_small(commit: &BTreeMap<Shard, Appends>) -> bool {
    let mut bytes = 0;
    commit.values().flatten().flatten().all(|positioned| {
        bytes += positioned.len;
        bytes <= MAX_DIRECT_BYTES
            && matches!(
                positioned.record,
                Record::Accept(_)
                    | Record::Outcomes(_)
                    | Record::UndatedOutcomes(_)
                    | Record::Events(..)
            )
    })
}

#[cfg(test)]
mod tests;

//! Writer task of a shard in the CQL store: group commit of all waiting appends.
//!
//! The task writes the appends to the log as one group, applies them to the projection, and replies
//! to the callers.
//!
//! Only one group is written at a time. If the outcome of the write is unknown, the same group is
//! written again until that succeeds. So the log has no gap before an acknowledged record.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{mpsc, oneshot};
use zajil_model::time::Mono;
use zajil_storage::{AppendCallback, LeaseCheck, StoreError, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::log_table::{self, LogRow};
use super::shard::{OpenShard, put_rows};
use crate::codec::{Encoded, Record, RowChange, encode_single};
use crate::projection::Positioned;

/// Maximum number of waiting calls for a shard: about a second of work.
pub(super) const MAX_QUEUED_CALLS: usize = 1_024;

/// Approximate size of a log mutation in bytes. Large enough that the cost of a request hardly
/// matters, and far below what the database accepts.
const GROUP_BYTES: usize = 512 << 10;

/// Maximum number of records in a mutation.
const GROUP_RECORDS: usize = 512;

/// Factor by which unflushed data may exceed the threshold for a flush. Above it, the writer waits
/// for a flush before it applies more records.
const FLUSH_BEHIND: usize = 3;

/// Caller that gets the result of an append.
pub(super) enum AppendReply {
    Append(AppendCallback),
    /// An append whose rows may be written as long as the caller has its lease.
    Facts(AppendCallback, LeaseCheck),
    /// A claim: an append that every later owner of the shard is certain to see.
    Claim(AppendCallback),
    /// A record that the store itself has created.
    Own(oneshot::Sender<Result<(), StoreError>>),
    Nobody,
}

pub(super) struct AppendCall {
    records: Vec<Encoded>,
    bytes: usize,
    reply: AppendReply,
    begun: Mono,
    /// Bytes of waiting appends in all shards.
    waiting: Arc<AtomicUsize>,
}

impl AppendCall {
    pub(super) fn new(
        records: Vec<Encoded>,
        reply: AppendReply,
        begun: Mono,
        waiting: &Arc<AtomicUsize>,
    ) -> Self {
        let bytes = records.iter().map(|record| record.payload.len()).sum();
        waiting.fetch_add(bytes, Ordering::AcqRel);
        Self {
            records,
            bytes,
            reply,
            begun,
            waiting: Arc::clone(waiting),
        }
    }

    const fn is_claim(&self) -> bool {
        matches!(self.reply, AppendReply::Claim(_))
    }

    fn is_covered_by_lease(&self) -> bool {
        matches!(&self.reply, AppendReply::Facts(_, has_lease) if has_lease())
    }

    pub(super) fn answer(mut self, result: Result<(), StoreError>) {
        if let Err(error) = &result {
            metrics::failed("append", error);
        }
        match std::mem::replace(&mut self.reply, AppendReply::Nobody) {
            AppendReply::Append(done) | AppendReply::Facts(done, _) | AppendReply::Claim(done) => {
                done(result)
            }
            // The caller may have stopped waiting.
            AppendReply::Own(reply) => drop(reply.send(result)),
            AppendReply::Nobody => {}
        }
    }
}

impl Drop for AppendCall {
    fn drop(&mut self) {
        self.waiting.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

pub(super) enum WriterMsg {
    AppendCall(AppendCall),
    /// Ends the task after all earlier messages are processed.
    End(oneshot::Sender<()>),
}

/// Serves a shard until it receives [`WriterMsg::End`] or loses the shard.
pub(super) async fn run(open: Arc<OpenShard>, ttl: i32, mut jobs: mpsc::Receiver<WriterMsg>) {
    let append_timer = metrics::AppendTimer::register();
    let (claims, durable) = mpsc::channel(MAX_QUEUED_CALLS);
    let confirming = open
        .context
        .handle
        .spawn_boxed(confirm(Arc::clone(&open), durable));
    let mut end_reply = None;
    while end_reply.is_none() {
        let sweep = open.projection.pending_cancels().first().copied();
        let first = match sweep {
            Some(_) => jobs.try_recv().ok(),
            None => tokio::select! {
                job = jobs.recv() => match job {
                    Some(job) => Some(job),
                    None => return,
                },
                _ = open.context.lifetime.wait_ended() => break,
            },
        };
        let mut group = Vec::new();
        let mut next = first;
        let (mut bytes, mut records) = (0, 0);
        while let Some(job) = next.take() {
            match job {
                WriterMsg::AppendCall(call) => {
                    bytes += call.bytes;
                    records += call.records.len();
                    group.push(call);
                }
                WriterMsg::End(reply) => {
                    end_reply = Some(reply);
                    break;
                }
            }
            if bytes < GROUP_BYTES && records < GROUP_RECORDS {
                next = jobs.try_recv().ok();
            }
        }
        if let (Some(instance), None) = (sweep, &end_reply) {
            let record = vec![encode_single(Record::ApplyCancel(instance))];
            let (now, own_counter) = (open.context.db.clock.mono(), Arc::default());
            group.push(AppendCall::new(
                record,
                AppendReply::Nobody,
                now,
                &own_counter,
            ));
        }
        if group.is_empty() {
            continue;
        }
        match commit_group(&open, ttl, group, &append_timer).await {
            Some(durable) => send_to_confirm(&claims, durable).await,
            None => break,
        }
    }
    jobs.close();
    drop(claims);
    // Wait until all claims have a reply.
    confirming.await.ok();
    while let Some(job) = jobs.recv().await {
        if let WriterMsg::AppendCall(call) = job {
            // These calls were never written.
            let lost = open.context.lifetime.ensure_open().err();
            call.answer(Err(lost.unwrap_or(StoreError::NotOpen(open.context.shard))));
        }
    }
    // The caller may have stopped waiting.
    if let Some(reply) = end_reply {
        reply.send(()).ok();
    }
}

/// Replies to durable claims after checking that this node still owns the shard. One check covers
/// all waiting claims.
async fn confirm(open: Arc<OpenShard>, mut durable: mpsc::Receiver<AppendCall>) {
    let mut claims = Vec::new();
    while durable.recv_many(&mut claims, MAX_QUEUED_CALLS).await > 0 {
        let confirmed = open.confirm().await;
        for claim in claims.drain(..) {
            claim.answer(confirmed.clone());
        }
    }
}

async fn send_to_confirm(claims: &mpsc::Sender<AppendCall>, durable: Vec<AppendCall>) {
    for claim in durable {
        if let Err(mpsc::error::SendError(claim)) = claims.send(claim).await {
            claim.answer(Err(StoreError::Closed));
        }
    }
}

/// Writes and applies a group. Returns the claims in it, which need another check, and replies to
/// all other callers. Returns `None` if the shard is lost.
async fn commit_group(
    open: &Arc<OpenShard>,
    ttl: i32,
    mut group: Vec<AppendCall>,
    append_timer: &metrics::AppendTimer,
) -> Option<Vec<AppendCall>> {
    let written = write(open, ttl, &mut group).await;
    // If the shard was lost during the write, the next owner may have read the log before these
    // records were in it. In that case, they are ignored.
    let valid = written.and_then(|calls| open.context.lifetime.ensure_open().map(|()| calls));
    let applied = match valid {
        Ok(calls) => {
            for record in calls.iter().flatten() {
                open.unindexed.lock().add(record, ttl);
            }
            apply(open, calls).await
        }
        Err(error) => Err(error),
    };
    match applied {
        Ok(()) => {
            let mut claims = Vec::new();
            for call in group {
                if call.is_claim() {
                    claims.push(call);
                    continue;
                }
                append_timer.answered(open.context.db.clock.mono().since(call.begun));
                call.answer(Ok(()));
            }
            flush_if_due(open).await;
            Some(claims)
        }
        Err(error) => {
            open.context.lifetime.end(error);
            for call in group {
                // If the append is durable, the next owner may apply it. So its outcome is unknown.
                call.answer(Err(StoreError::Closed));
            }
            None
        }
    }
}

/// Records of each call with their positions in the log.
type PlacedRecords = Vec<Vec<Positioned>>;

async fn write(
    open: &OpenShard,
    ttl: i32,
    group: &mut [AppendCall],
) -> Result<PlacedRecords, StoreError> {
    let at = open.context.db.stamp();
    let mut calls: PlacedRecords = Vec::with_capacity(group.len());
    let mut rows: Vec<RowChange> = Vec::new();
    let mut calls_with_rows = Vec::new();
    let mut queued: Vec<(usize, Encoded)> = Vec::new();
    for (number, call) in group.iter_mut().enumerate() {
        calls.push(Vec::new());
        let records = std::mem::take(&mut call.records);
        queued.extend(records.into_iter().map(|record| (number, record)));
    }
    let mut rest = queued.into_iter().peekable();
    while rest.peek().is_some() {
        let (mut part, mut bytes) = (Vec::new(), 0);
        while let Some(item) = rest.next_if(|(_, record)| {
            part.is_empty()
                || (bytes + record.payload.len() <= GROUP_BYTES && part.len() < GROUP_RECORDS)
        }) {
            bytes += item.1.payload.len();
            part.push(item);
        }
        let lsns = allocate_lsns(open, part.len() as u64).await?;
        let written: Vec<LogRow<'_>> = part
            .iter()
            .zip(&lsns)
            .map(|((_, record), lsn)| LogRow {
                lsn: *lsn,
                payload: &record.payload,
            })
            .collect();
        log_table::write(&open.context, open.epoch, at, ttl, &written).await?;
        for ((number, Encoded { record, payload }), lsn) in part.into_iter().zip(lsns) {
            let len = payload.len() as u32;
            match record {
                Record::Rows(changes) => {
                    rows.extend(changes);
                    calls_with_rows.push(number);
                }
                record => calls[number].push(Positioned { lsn, len, record }),
            }
        }
    }
    if !rows.is_empty() {
        // A seal cannot exclude rows that are already in their table. So write them only if every
        // later owner finds their record. That owner writes them with the same timestamp.
        let is_covered = |number: &usize| group[*number].is_covered_by_lease();
        if !calls_with_rows.iter().all(is_covered) {
            open.confirm().await?;
        }
        put_rows(&open.context, at, rows).await?;
    }
    Ok(calls)
}

/// Assigns positions to the next records. Raises the ceiling if necessary.
async fn allocate_lsns(open: &OpenShard, n: u64) -> Result<Vec<u64>, StoreError> {
    loop {
        if let Some(lsns) = open.log.allocate(n, open.context.db.clock.now()) {
            return Ok(lsns);
        }
        open.raise_log().await?;
    }
}

async fn apply(open: &Arc<OpenShard>, calls: PlacedRecords) -> Result<(), StoreError> {
    let own = Arc::clone(open);
    let applied = open.context.handle.spawn_blocking_boxed(move || {
        for records in calls {
            if !records.is_empty() {
                own.projection.apply(records)?;
            }
        }
        // Advance the projection first. In the other order, the log would look completely flushed
        // for a moment, although the projection does not have the new position yet.
        own.projection.advance(own.log.next());
        own.log.applied();
        Ok(())
    });
    applied.await.unwrap_or(Err(StoreError::Closed))
}

async fn flush_if_due(open: &Arc<OpenShard>) {
    let (unflushed, due) = (
        open.projection.unflushed_bytes(),
        open.projection.budgets().flush_bytes,
    );
    if unflushed > due {
        let flush = flush(Arc::clone(open));
        if unflushed > FLUSH_BEHIND * due {
            flush.await;
        } else {
            open.context.handle.spawn_boxed(flush);
        }
    }
}

/// Flushes all changes. After a failure, this node no longer serves the shard, because the changes
/// of the failed flush are only in the log. The next owner replays them.
pub(super) async fn flush(open: Arc<OpenShard>) {
    let own = Arc::clone(&open);
    let begun = open.context.db.clock.mono();
    let flushed = open
        .context
        .handle
        .spawn_blocking_boxed(move || own.projection.flush_if_behind());
    match flushed.await.unwrap_or(Err(StoreError::Closed)) {
        Ok(()) => metrics::cql_flushed(open.context.db.clock.mono().since(begun)),
        Err(error) => open.context.lifetime.end(error),
    }
}

#[cfg(test)]
mod tests;

//! Appends uploaded rows to the queues of the instances that send them, in a cluster.
//!
//! An upload arrives in blocks of rows. Each instance with rows in a block gets one append, through
//! the node that owns the instance. The messages of a batch in one instance are a *part* of the
//! batch. The append also stores the progress of the part. So if a client repeats a block, only
//! missing rows are added, even if the repeated block begins or ends at another row, or has other
//! recipients.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use tokio::sync::{Mutex, oneshot};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_cluster::ShardLocation;
use zajil_model::batch::BatchRecord;
use zajil_model::id::{AccountId, BatchId, Epoch, InstanceId, MessageId, Shard};
use zajil_model::message::Message;
use zajil_model::people::address::Address;
use zajil_storage::{Append, Entry, MessageQueries, StoreError};
use zajil_tasks::join_all;

use super::chunks::{chunk, groups};
use super::conversion::RowCohorts;
use crate::Batches;
use crate::definition::store;
use crate::types::{BatchError, BatchPorts};

owner_request!(
    /// Appends rows of a batch to the part of an instance.
    pub struct AppendPartRows {
        pub account: AccountId,
        pub batch: BatchId,
        pub instance: InstanceId,
        /// The block ends before this row.
        pub upto: u64,
        /// The stored progress of the batch covers the rows before this one.
        pub from: u64,
        /// Messages with their row numbers, in order.
        pub rows: Vec<(u64, Message)>,
        pub cohorts: RowCohorts,
    }

    // Rows that the part already has are skipped.
    #[number(35)]
    #[retry(Always)]
    #[traffic(Bulk)]
    #[redirect(Err(StoreError::NotOpen(_) | StoreError::Fenced { .. }))]
    async fn execute(self, batches: &Batches) -> Result<(), StoreError> {
        let inner = &batches.0;
        let (instance, batch) = (self.instance, self.batch);
        let part_lock = inner.parts.of(batch, instance).lock_owned().await;
        let (ports, port) = (inner.ports.clone(), Arc::clone(&inner.ports.instances));
        let (reply, answer) = oneshot::channel();
        // The append continues if the caller disconnects. A repeated request then waits for the
        // lock.
        inner.ports.tracker.spawn(async move {
            let result = append_missing_rows(&ports, self).await;
            drop(part_lock);
            // Notify the instance even after an error, because the rows may be stored.
            port.part_grew(instance, batch);
            drop(reply.send(result));
        });
        answer.await.map_err(|_| StoreError::Closed)?
    }
);

/// Number of locks that all parts share. A block has up to 100 parts, and with ten times as many
/// locks, an append rarely waits for an append to another part.
const STRIPES: usize = 1_024;

/// In a database, an append with fewer messages may wait for others, and share their requests. A
/// block over 100 numbers would otherwise need four requests for each ten rows. Larger appends are
/// cheap enough, so a full block over a few numbers does not wait.
const FEW_MESSAGES: usize = 50;

/// Locks that allow one append to a part at a time.
#[derive(Debug)]
pub(crate) struct PartLocks(Vec<Arc<Mutex<()>>>);

impl Default for PartLocks {
    fn default() -> Self {
        Self((0..STRIPES).map(|_| Arc::default()).collect())
    }
}

impl PartLocks {
    fn of(&self, batch: BatchId, instance: InstanceId) -> Arc<Mutex<()>> {
        let hash = Shard::of(batch.get() ^ instance.get().rotate_left(32));
        Arc::clone(&self.0[usize::from(hash.number()) % STRIPES])
    }
}

/// Appends the rows of a block to their parts. The stored progress of the batch covers the rows
/// before `from`. The block ends before the row `end`.
pub(crate) async fn append_parts(
    batches: &Batches,
    record: &BatchRecord,
    messages: FxHashMap<InstanceId, Vec<(u64, Message)>>,
    cohorts: &RowCohorts,
    (from, end): (u64, u64),
) -> Result<(), BatchError> {
    let appends = messages.into_iter().map(|(instance, rows)| async move {
        let request = AppendPartRows {
            account: record.account,
            batch: record.id,
            instance,
            upto: end,
            from,
            cohorts: rows
                .iter()
                .filter_map(|(row, _)| Some((*row, *cohorts.get(row)?)))
                .collect(),
            rows,
        };
        let shard_router = &batches.0.ports.shard_router;
        let appended = shard_router.execute(instance.shard(), request, batches);
        Ok(appended.await??)
    });
    // The handover of the batch waits for this block, which may wait for a part in the same shard.
    let (ports, shard) = (&batches.0.ports, record.id.shard());
    let here = ShardLocation::Local(ports.owned_epoch(shard)?);
    tokio::select! {
        biased;
        results = join_all(appends) => results.into_iter().collect(),
        () = ports.shard_router.wait_moved(shard, here) => Err(BatchError::Moved),
    }
}

/// Appends the missing rows of a block. The progress, the ids and the append must belong to the
/// same epoch (ownership period of the shard). Otherwise another owner may have appended the block
/// in between.
async fn append_missing_rows(ports: &BatchPorts, part: AppendPartRows) -> Result<(), StoreError> {
    let (batch, instance) = (part.batch, part.instance);
    let shard = instance.shard();
    let epoch = ports.clocks.ensure_available(shard, 1).await?;
    let progress = store::load_part_progress(ports, batch, instance).await?;
    let (next_row, complete_from, mut earlier) = progress.map_or((0, 0, Vec::new()), |progress| {
        (progress.next_row, progress.complete_from, progress.rows)
    });
    // Keep only messages that the stored progress of the batch does not cover yet.
    earlier.retain(|(row, _)| *row >= part.from);
    let of_block = earlier
        .iter()
        .filter(|(row, _)| (complete_from..part.upto).contains(row));
    let stored: Vec<MessageId> = of_block.map(|(_, id)| *id).collect();
    // The part already has all messages of the rows before `complete_from`. Only a late copy of an
    // earlier request contains such rows.
    let rows = part.rows.into_iter();
    let rows = rows.filter(|(row, _)| *row >= complete_from).collect();
    let fresh = missing_rows(&*ports.queries, rows, &stored).await?;
    let (numbers, groups) = groups(fresh, &part.cohorts);
    if let Some(first) = numbers.first().copied() {
        let of = (part.account, batch);
        let (mut entries, mut accepted) = (Vec::new(), Vec::new());
        let mut ids = Vec::with_capacity(numbers.len());
        for group in groups {
            let (chunk, chunk_epoch) = chunk(ports, of, instance, first, group).await?;
            if chunk_epoch != epoch {
                return Err(StoreError::NotOpen(shard));
            }
            ids.extend((0..chunk.len()).map(|n| chunk.first.plus(u64::from(n))));
            let chunk = Arc::new(chunk);
            accepted.push(Arc::clone(&chunk));
            entries.push(Entry::Accept(chunk));
        }
        let can_wait = ids.len() < FEW_MESSAGES && !ports.log.has_one_log();
        earlier.extend(numbers.into_iter().zip(ids));
        let progress = store::PartProgress {
            next_row: part.upto.max(next_row),
            complete_from: part.from.max(complete_from),
            rows: earlier,
        };
        let row = store::put_part_progress(batch, instance, &progress);
        entries.push(Entry::Rows(vec![row]));
        append(ports, shard, epoch, entries, can_wait).await?;
        accepted
            .iter()
            .for_each(|chunk| ports.accepted.count(chunk));
    }
    // Confirm the append only with a valid lease. Otherwise the next owner may have read the log
    // without this append.
    if ports.may_answer(shard, epoch) {
        Ok(())
    } else {
        Err(StoreError::NotOpen(shard))
    }
}

/// Returns the rows of a repeated block that have no message yet. `stored` lists the messages that
/// the block already has.
///
/// Compares recipients instead of row numbers, because the repeated block can differ: the client
/// may have changed its rows, or a recipient may have opted in again. Every accepted row must have
/// a message: the batch counts the rows, and would otherwise never finish.
async fn missing_rows(
    queries: &dyn MessageQueries,
    mut rows: Vec<(u64, Message)>,
    stored: &[MessageId],
) -> Result<Vec<(u64, Message)>, StoreError> {
    if stored.is_empty() {
        return Ok(rows);
    }
    let mut recipients: FxHashMap<Address, usize> = FxHashMap::default();
    for record in queries.messages(stored).await?.into_iter().flatten() {
        let recipient = record.message().recipient.duplicate_key();
        *recipients.entry(recipient).or_default() += 1;
    }
    rows.retain(|(_, message)| {
        let messages = recipients.get_mut(&message.recipient.duplicate_key());
        let Some(messages) = messages.filter(|messages| **messages > 0) else {
            return true;
        };
        *messages -= 1;
        false
    });
    Ok(rows)
}

async fn append(
    ports: &BatchPorts,
    shard: Shard,
    epoch: Epoch,
    entries: Vec<Entry>,
    can_wait: bool,
) -> Result<(), StoreError> {
    let (reply, answer) = oneshot::channel();
    let append = Append {
        shard,
        epoch,
        entries,
    };
    let done = move |result| drop(reply.send(result));
    if can_wait {
        ports.log.append_soon(append, Box::new(done));
    } else {
        ports.log.append(append, Box::new(done));
    }
    answer.await.map_err(|_| StoreError::Closed)?
}

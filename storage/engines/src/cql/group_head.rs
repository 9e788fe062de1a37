//! Head of a group: one database row with its epoch, id ceiling, log position and last flush.
//!
//! The owner of the group updates the row by compare-and-set on epoch and sequence number, so that
//! neither a former owner nor a delayed request can revert an update. If the response is lost, the
//! update is repeated. Then it either succeeds, or a read shows that the first attempt was stored.

use std::sync::atomic::{AtomicU64, Ordering};

use zajil_model::id::Epoch;
use zajil_model::time::Timestamp;
use zajil_storage::{Result, StoreError, metrics};

use super::context::GroupContext;
use super::db::{CqlDatabase, INITIAL_BACKOFF, next_backoff};
use super::group::StoredGroup;
use super::random::random;
use super::retry::Retries;
use super::statements::Prepared;

mod format;

pub(super) use format::{FlushRecord, GroupHead, ShardSummary};

/// Maximum number of attempts to acquire a group.
const MAX_ATTEMPTS: u32 = 5;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StoredHead {
    pub(super) epoch: Epoch,
    pub(super) seq: u64,
    pub(super) head: GroupHead,
    /// The last flush, if it is small enough for the row.
    pub(super) redo: Option<Vec<u8>>,
}

impl StoredHead {
    /// Timestamp for the first flush of the next owner. It is higher than the timestamp of a flush
    /// that the last owner may have started and not committed.
    fn next_flush_at(&self, now: Timestamp) -> i64 {
        let begun = self.head.next_flush(self.epoch, 0);
        now.as_micros().max(begun.at + 1)
    }
}

/// Reads the head of a group with serial consistency: it includes all acknowledged updates, and
/// completes those in progress.
pub(super) async fn read(db: &CqlDatabase, group: StoredGroup) -> Result<Option<StoredHead>> {
    read_by(db, &db.statements.shards.row, group).await
}

pub(super) async fn read_by(
    db: &CqlDatabase,
    statement: &Prepared,
    group: StoredGroup,
) -> Result<Option<StoredHead>> {
    type Columns = (i64, i64, Vec<u8>, Option<Vec<u8>>);
    let row = db
        .read_first::<Columns>(statement, (group.stored_number(),))
        .await
        .map_err(|failed| failed.of("read the row of a group"))?;
    let Some((epoch, seq, head, redo)) = row else {
        return Ok(None);
    };
    Ok(Some(StoredHead {
        epoch: Epoch(epoch as u64),
        seq: seq as u64,
        head: GroupHead::decode(&head)?,
        redo,
    }))
}

#[derive(Debug)]
pub(super) struct AcquiredHead {
    /// Head as the last owner left it.
    pub(super) previous: GroupHead,
    /// Head as this node has stored it.
    pub(super) stored: StoredHead,
}

/// Acquires a group: sets its epoch to `epoch`, or raises it by one if `epoch` is `None`. `begin`
/// gets the head of the last owner and the new epoch, and turns it into the head of the new owner.
///
/// # Errors
/// [`StoreError::Fenced`] if the group has this epoch or a higher one, or the error of `begin`.
pub(super) async fn acquire(
    db: &CqlDatabase,
    group: StoredGroup,
    epoch: Option<Epoch>,
    begin: &(dyn Fn(&mut GroupHead, Epoch) -> Result<()> + Sync),
) -> Result<AcquiredHead> {
    let owner = random();
    let mut pause = INITIAL_BACKOFF;
    let mut previous = GroupHead::default();
    let mut last_error = String::new();
    // The first read is not serial, because that would cost as much as an update. If an update is
    // in progress, the compare-and-set fails, and the next attempt uses a serial read.
    let mut statement = &db.statements.shards.row_quorum;
    for _ in 0..MAX_ATTEMPTS {
        let read = read_by(db, statement, group).await;
        statement = &db.statements.shards.row;
        let before = match read {
            Err(StoreError::Io { reason, .. }) => {
                last_error = reason;
                tokio::time::sleep(pause).await;
                pause = next_backoff(pause);
                continue;
            }
            answered => answered?,
        };
        let stored = before.clone().unwrap_or_else(|| first_head(group));
        if stored.head.owner == owner {
            // The previous attempt succeeded, but its response was lost. `previous` is the head
            // that it has replaced.
            return Ok(AcquiredHead { previous, stored });
        }
        let ours = epoch.unwrap_or(stored.epoch.next());
        let mut next = stored.clone();
        next.epoch = ours;
        next.seq += 1;
        next.head.owner = owner;
        next.head.next_flush_at = Some(stored.next_flush_at(db.clock.now()));
        begin(&mut next.head, ours)?;
        if ours <= stored.epoch {
            return Err(StoreError::Fenced {
                shard: group.first(),
                ours,
                current: stored.epoch,
            });
        }
        let written = write(db, group, before.is_some().then_some(&stored), &next, None).await?;
        previous = stored.head;
        match written {
            Ok(true) => {
                return Ok(AcquiredHead {
                    previous,
                    stored: next,
                });
            }
            Ok(false) => {}
            Err(reason) => last_error = reason,
        }
        tokio::time::sleep(pause).await;
        pause = next_backoff(pause);
    }
    Err(StoreError::io("acquire a group", last_error))
}

/// Returns what stands for the head of a group that has none yet.
fn first_head(group: StoredGroup) -> StoredHead {
    let mut first = StoredHead::default();
    first.head.shards = vec![ShardSummary::default(); group.shards().count()];
    first
}

/// Tries once to update a head. The inner error means that the outcome is unknown.
async fn write(
    db: &CqlDatabase,
    group: StoredGroup,
    before: Option<&StoredHead>,
    next: &StoredHead,
    redo: Option<&[u8]>,
) -> Result<Result<bool, String>> {
    let number = group.stored_number();
    let (epoch, seq, head) = (
        next.epoch.0 as i64,
        next.seq as i64,
        next.head.encode(group)?,
    );
    let all = &db.statements;
    let swapped = match (before, redo) {
        (None, _) => {
            db.write_if(&all.shards.insert, (epoch, seq, head, number))
                .await
        }
        (Some(before), None) => {
            let was = (before.epoch.0 as i64, before.seq as i64);
            let values = (epoch, seq, head, number, was.0, was.1);
            db.write_if(&all.shards.update, values).await
        }
        (Some(before), Some(redo)) => {
            let was = (before.epoch.0 as i64, before.seq as i64);
            let values = (epoch, seq, head, redo, number, was.0, was.1);
            db.write_if(&all.shards.flush, values).await
        }
    };
    Ok(swapped.map_err(|failed| failed.reason))
}

/// Updates the head of a group that this node serves, one update at a time.
#[derive(Debug)]
pub(super) struct HeadWriter {
    stored: tokio::sync::Mutex<StoredHead>,
    /// Number of the last flush that is in the table.
    applied: AtomicU64,
}

impl HeadWriter {
    pub(super) fn new(stored: StoredHead) -> Self {
        let redo = None;
        Self {
            applied: AtomicU64::new(0),
            stored: tokio::sync::Mutex::new(StoredHead { redo, ..stored }),
        }
    }

    /// Reports that a flush is in the table. The next update stores this.
    pub(super) fn on_flush_applied(&self, seq: u64) {
        self.applied.store(seq, Ordering::Release);
    }

    pub(super) async fn current(&self) -> GroupHead {
        self.stored.lock().await.head.clone()
    }

    /// Updates the head and returns the new one. Writes nothing if `change` changes nothing. If
    /// `redo` contains a small flush, the same write stores it in the row. Retries until the outcome
    /// is known or this node no longer serves the group.
    ///
    /// # Errors
    /// [`StoreError::Fenced`] if another node has acquired the group. Otherwise the reason why this
    /// node no longer serves it.
    pub(super) async fn update(
        &self,
        context: &GroupContext,
        redo: Option<&[u8]>,
        change: &(dyn Fn(&mut GroupHead) + Sync),
    ) -> Result<GroupHead> {
        let mut stored = self.stored.lock().await;
        let mut next = stored.clone();
        change(&mut next.head);
        if next == *stored {
            return context.lifetime.ensure_open().map(|()| next.head);
        }
        next.seq += 1;
        next.head.last_flush.is_applied |=
            next.head.last_flush.seq == self.applied.load(Ordering::Acquire);
        let mut retries = Retries::new(&context.lifetime, "write the row of the group");
        loop {
            context.lifetime.ensure_open()?;
            let written = write(&context.db, context.group, Some(&stored), &next, redo);
            let reason = match Box::pin(written).await? {
                Ok(true) => break,
                Ok(false) => {
                    if Box::pin(was_applied(context, &next)).await? {
                        break;
                    }
                    "the outcome cannot be read".to_owned()
                }
                Err(reason) => {
                    metrics::cql_unknown("shard");
                    reason
                }
            };
            retries.wait(&reason).await;
        }
        *stored = next;
        Ok(stored.head.clone())
    }
}

/// Whether a refused update had already succeeded in an earlier attempt. If another node owns the
/// group, ends its service and fails.
async fn was_applied(context: &GroupContext, next: &StoredHead) -> Result<bool> {
    let group = context.group;
    let current = match read(&context.db, group).await {
        Ok(current) => current.unwrap_or_default(),
        Err(StoreError::Io { .. }) => return Ok(false),
        Err(error) => return Err(error),
    };
    if (current.epoch, current.seq) == (next.epoch, next.seq)
        && current.head.encode(group) == next.head.encode(group)
    {
        return Ok(true);
    }
    let lost = StoreError::Fenced {
        shard: group.first(),
        ours: next.epoch,
        current: current.epoch,
    };
    context.lifetime.end(lost.clone());
    Err(lost)
}

#[cfg(test)]
mod tests;

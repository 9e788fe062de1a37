//! Head of a shard: one database row with its epoch, id ceiling, log position and last flush.
//!
//! The owner of the shard updates the row by compare-and-set on epoch and sequence number, so that
//! neither a former owner nor a delayed request can revert an update. If the response is lost, the
//! update is repeated. Then it either succeeds, or a read shows that the first attempt was stored.

use std::sync::atomic::{AtomicU64, Ordering};

use zajil_model::id::{Epoch, MessageId, Shard, Tick};
use zajil_model::lease::shard::LogSeals;
use zajil_model::time::Timestamp;
use zajil_storage::{StoreError, metrics};

use super::db::{CqlDatabase, INITIAL_BACKOFF, next_backoff};
use super::lifetime::ShardLifetime;
use super::random::random;
use super::retry::Retries;
use super::statements::Prepared;
use crate::codec::varint::{self, Reader};

/// Stored format of a head without [`ShardHead::next_flush_at`]. Its next owner stores format 2.
const FORMAT_1: u8 = 1;

/// Stored format of a head with [`ShardHead::next_flush_at`].
const FORMAT_2: u8 = 2;

/// Maximum number of attempts to acquire a shard.
const MAX_ATTEMPTS: u32 = 5;

/// The last committed flush.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FlushRecord {
    /// Number of the flush in its shard; 0 means that there is none.
    pub(super) seq: u64,
    /// Epoch in which the flush was made.
    pub(super) epoch: Epoch,
    /// Number of parts in the redo table; 0 if the flush is in the row of the shard.
    pub(super) parts: u32,
    /// Whether all changes are known to be in the table.
    pub(super) is_applied: bool,
    /// Timestamp of the writes of the flush, in microseconds.
    pub(super) at: i64,
}

/// Timestamp of a flush in format 1. Each epoch adds 12.7 days. So after about 1,630 changes of the
/// owner, the timestamp is in the future, and databases refuse it.
const fn epoch_timestamp(epoch: Epoch, seq: u64) -> i64 {
    (epoch.0 << 40 | seq) as i64
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ShardHead {
    /// Ceiling for ids, as a tick (the time part of an id). Neither the current nor a former owner
    /// has issued an id above it.
    pub(super) ids: Tick,
    /// Ceiling for log positions, as a tick. No record above it was written.
    pub(super) log_ceiling: Tick,
    /// All records before this position are flushed.
    pub(super) flushed_to: u64,
    /// Oldest hour of the log that is not deleted.
    pub(super) floor: u32,
    pub(super) last_flush: FlushRecord,
    /// For each former epoch, the last log record that is valid.
    pub(super) seals: LogSeals,
    /// Random number of the owner. Distinguishes two owners that have the same epoch by mistake.
    pub(super) owner: u64,
    /// Timestamp of the next flush in microseconds. Higher than the timestamp of every flush that
    /// was started in an earlier epoch, even if that flush was not committed. `None` in format 1.
    pub(super) next_flush_at: Option<i64>,
}

impl ShardHead {
    /// Whether all records of the log are flushed. No record is above `log_ceiling`, so this is
    /// true if `flushed_to` is above that ceiling.
    ///
    /// The result may be outdated: an owner can store a higher ceiling and then write more records.
    /// But then the stored head has changed, and a compare-and-set that expects this head fails.
    pub(super) fn is_all_flushed(&self, shard: Shard) -> bool {
        self.flushed_to > self.log_ceiling.id(shard)
            || (self.flushed_to, self.log_ceiling) == (0, Tick(0))
    }

    /// Describes the next flush, with this number of parts.
    pub(super) fn next_flush(&self, epoch: Epoch, parts: u32) -> FlushRecord {
        let seq = self.last_flush.seq + 1;
        FlushRecord {
            seq,
            epoch,
            parts,
            is_applied: false,
            at: self
                .next_flush_at
                .unwrap_or_else(|| epoch_timestamp(epoch, seq)),
        }
    }

    /// Stores a flush as the last committed one.
    pub(super) fn commit(&mut self, flush: FlushRecord, now: Timestamp) {
        self.last_flush = flush;
        self.next_flush_at = Some(now.as_micros().max(flush.at + 1));
    }

    fn encode(&self) -> Result<Vec<u8>, StoreError> {
        let mut out = vec![match self.next_flush_at {
            None => FORMAT_1,
            Some(_) => FORMAT_2,
        }];
        let last_flush = &self.last_flush;
        let numbers = [
            self.ids.0,
            self.log_ceiling.0,
            self.flushed_to,
            u64::from(self.floor),
            last_flush.seq,
            last_flush.epoch.0,
            u64::from(last_flush.parts),
            u64::from(last_flush.is_applied),
            self.owner,
        ];
        numbers
            .into_iter()
            .for_each(|number| varint::put(&mut out, number));
        if let Some(next) = self.next_flush_at {
            varint::put(&mut out, last_flush.at as u64);
            varint::put(&mut out, next as u64);
        }
        let seals = rmp_serde::to_vec_named(&self.seals)
            .map_err(|error| StoreError::corrupt("seals", error))?;
        varint::put_bytes(&mut out, &seals);
        Ok(out)
    }

    fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        let mut reader = Reader::new("head of a shard", bytes);
        let format = reader.byte()?;
        if !matches!(format, FORMAT_1 | FORMAT_2) {
            return Err(reader.fault("unknown version"));
        }
        let (ids, log_ceiling) = (Tick(reader.number()?), Tick(reader.number()?));
        let (flushed_to, floor) = (reader.number()?, reader.small()?);
        let mut last_flush = FlushRecord {
            seq: reader.number()?,
            epoch: Epoch(reader.number()?),
            parts: reader.small()?,
            is_applied: reader.number()? != 0,
            at: 0,
        };
        last_flush.at = epoch_timestamp(last_flush.epoch, last_flush.seq);
        let owner = reader.number()?;
        let mut next_flush_at = None;
        if format == FORMAT_2 {
            last_flush.at = reader.number()? as i64;
            next_flush_at = Some(reader.number()? as i64);
        }
        let seals = zajil_msgpack::from_slice(reader.bytes()?);
        Ok(Self {
            ids,
            log_ceiling,
            flushed_to,
            floor,
            last_flush,
            seals: seals.map_err(|error| reader.fault(error.to_string()))?,
            owner,
            next_flush_at,
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StoredHead {
    pub(super) epoch: Epoch,
    pub(super) seq: u64,
    pub(super) head: ShardHead,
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

/// Reads the head of a shard with serial consistency: it includes all acknowledged updates, and
/// completes those in progress.
pub(super) async fn read(db: &CqlDatabase, shard: Shard) -> Result<Option<StoredHead>, StoreError> {
    read_by(db, &db.statements.shards.row, shard).await
}

/// Like [`read`], but returns only the epoch and the head. It leaves out the last flush, which has up
/// to 32 KiB, because every claim needs this read.
async fn read_owner(db: &CqlDatabase, shard: Shard) -> Result<StoredHead, StoreError> {
    let row = db
        .read_first::<(i64, Vec<u8>)>(&db.statements.shards.owner, (shard.number() as i16,))
        .await
        .map_err(|failed| failed.of("read the row of a shard"))?;
    let Some((epoch, head)) = row else {
        return Ok(StoredHead::default());
    };
    Ok(StoredHead {
        epoch: Epoch(epoch as u64),
        head: ShardHead::decode(&head)?,
        ..StoredHead::default()
    })
}

async fn read_by(
    db: &CqlDatabase,
    statement: &Prepared,
    shard: Shard,
) -> Result<Option<StoredHead>, StoreError> {
    type Columns = (i64, i64, Vec<u8>, Option<Vec<u8>>);
    let row = db
        .read_first::<Columns>(statement, (shard.number() as i16,))
        .await
        .map_err(|failed| failed.of("read the row of a shard"))?;
    let Some((epoch, seq, head, redo)) = row else {
        return Ok(None);
    };
    Ok(Some(StoredHead {
        epoch: Epoch(epoch as u64),
        seq: seq as u64,
        head: ShardHead::decode(&head)?,
        redo,
    }))
}

#[derive(Debug)]
pub(super) struct AcquiredHead {
    /// Head as the last owner left it.
    pub(super) previous: ShardHead,
    /// Current head.
    pub(super) stored: StoredHead,
}

/// Acquires a shard: sets its epoch to `epoch`, or raises it by one if `epoch` is `None`. `begin`
/// gets the head of the last owner and the new epoch, and turns it into the head of the new owner.
///
/// # Errors
/// [`StoreError::Fenced`] if the shard has this epoch or a higher one.
pub(super) async fn acquire(
    db: &CqlDatabase,
    shard: Shard,
    epoch: Option<Epoch>,
    begin: impl Fn(&mut ShardHead, Epoch),
) -> Result<AcquiredHead, StoreError> {
    let owner = random();
    let mut pause = INITIAL_BACKOFF;
    let mut previous = ShardHead::default();
    let mut last_error = String::new();
    // The first read is not serial, because that would cost as much as an update. If an update is
    // in progress, the compare-and-set fails, and the next attempt uses a serial read.
    let mut statement = &db.statements.shards.row_quorum;
    for _ in 0..MAX_ATTEMPTS {
        let read = read_by(db, statement, shard).await;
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
        let stored = before.clone().unwrap_or_default();
        if stored.head.owner == owner {
            // The previous attempt succeeded, but its response was lost. `previous` is the head
            // that it has replaced.
            return Ok(AcquiredHead { previous, stored });
        }
        let ours = epoch.unwrap_or(stored.epoch.next());
        if ours <= stored.epoch {
            return Err(StoreError::Fenced {
                shard,
                ours,
                current: stored.epoch,
            });
        }
        let mut next = stored.clone();
        next.epoch = ours;
        next.seq += 1;
        next.head.owner = owner;
        next.head.next_flush_at = Some(stored.next_flush_at(db.clock.now()));
        begin(&mut next.head, ours);
        let written = write(db, shard, before.is_some().then_some(&stored), &next, None).await?;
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
    Err(StoreError::io("acquire a shard", last_error))
}

/// Tries once to update a head. The inner error means that the outcome is unknown.
async fn write(
    db: &CqlDatabase,
    shard: Shard,
    before: Option<&StoredHead>,
    next: &StoredHead,
    redo: Option<&[u8]>,
) -> Result<Result<bool, String>, StoreError> {
    let number = shard.number() as i16;
    let (epoch, seq, head) = (next.epoch.0 as i64, next.seq as i64, next.head.encode()?);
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

/// Updates the head of a shard that this node serves, one update at a time.
#[derive(Debug)]
pub(super) struct HeadWriter {
    shard: Shard,
    epoch: Epoch,
    stored: tokio::sync::Mutex<StoredHead>,
    /// Number of the last flush that is in the table.
    applied: AtomicU64,
}

impl HeadWriter {
    pub(super) fn new(shard: Shard, stored: StoredHead) -> Self {
        Self {
            shard,
            epoch: stored.epoch,
            applied: AtomicU64::new(0),
            stored: tokio::sync::Mutex::new(stored),
        }
    }

    pub(super) const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Reports that a flush is in the table. The next update stores this.
    pub(super) fn on_flush_applied(&self, seq: u64) {
        self.applied.store(seq, Ordering::Release);
    }

    pub(super) async fn current(&self) -> ShardHead {
        self.stored.lock().await.head.clone()
    }

    /// Updates the head and returns the new one. If `redo` contains a small flush, the same write
    /// stores it in the row. Retries until the outcome is known or this node no longer serves the
    /// shard.
    ///
    /// # Errors
    /// [`StoreError::Fenced`] if another node has acquired the shard. Otherwise the reason why this
    /// node no longer serves it.
    pub(super) async fn update(
        &self,
        db: &CqlDatabase,
        lifetime: &ShardLifetime,
        redo: Option<&[u8]>,
        change: impl FnOnce(&mut ShardHead),
    ) -> Result<ShardHead, StoreError> {
        let mut stored = self.stored.lock().await;
        let mut next = stored.clone();
        next.seq += 1;
        next.head.last_flush.is_applied |=
            next.head.last_flush.seq == self.applied.load(Ordering::Acquire);
        change(&mut next.head);
        let mut retries = Retries::new(lifetime, "write the row of the shard");
        loop {
            lifetime.ensure_open()?;
            let reason = match write(db, self.shard, Some(&stored), &next, redo).await? {
                Ok(true) => break,
                Ok(false) => {
                    if self.was_applied(db, lifetime, &next).await? {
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

    /// Checks that this node still owns the shard. Retries until the database responds.
    ///
    /// # Errors
    /// See [`update`](Self::update).
    pub(super) async fn confirm_ownership(
        &self,
        db: &CqlDatabase,
        lifetime: &ShardLifetime,
    ) -> Result<(), StoreError> {
        // Wait for a running update, because the two requests would delay each other.
        let stored = self.stored.lock().await;
        let mut retries = Retries::new(lifetime, "read the row of the shard");
        loop {
            lifetime.ensure_open()?;
            match read_owner(db, self.shard).await {
                Ok(current) => return self.check_epoch(lifetime, &stored, &current),
                Err(StoreError::Io { reason, .. }) => retries.wait(&reason).await,
                Err(error) => return Err(error),
            }
        }
    }

    fn check_epoch(
        &self,
        lifetime: &ShardLifetime,
        ours: &StoredHead,
        current: &StoredHead,
    ) -> Result<(), StoreError> {
        if (current.epoch, current.head.owner) == (ours.epoch, ours.head.owner) {
            return Ok(());
        }
        Err(self.fence(lifetime, current.epoch))
    }

    /// Ends the service of the shard, because another node owns it.
    fn fence(&self, lifetime: &ShardLifetime, current: Epoch) -> StoreError {
        let lost = StoreError::Fenced {
            shard: self.shard,
            ours: self.epoch,
            current,
        };
        lifetime.end(lost.clone());
        lost
    }

    /// Whether a refused update had already succeeded in an earlier attempt. Fails if another node
    /// owns the shard.
    async fn was_applied(
        &self,
        db: &CqlDatabase,
        lifetime: &ShardLifetime,
        next: &StoredHead,
    ) -> Result<bool, StoreError> {
        let current = match read(db, self.shard).await {
            Ok(current) => current.unwrap_or_default(),
            Err(StoreError::Io { .. }) => return Ok(false),
            Err(error) => return Err(error),
        };
        if (current.epoch, current.seq) == (next.epoch, next.seq) && current.head == next.head {
            return Ok(true);
        }
        Err(self.fence(lifetime, current.epoch))
    }
}

/// Converts the position of a record to the form that seals use.
pub(super) fn seal_id(lsn: u64) -> Option<MessageId> {
    MessageId::new(lsn)
}

#[cfg(test)]
mod tests;

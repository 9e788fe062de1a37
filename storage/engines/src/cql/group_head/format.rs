//! Contents of a head, and its stored formats.

use zajil_model::cluster::lease::shard::LogSeals;
use zajil_model::id::{AccountId, Epoch, SHARD_BITS, Tick};
use zajil_model::time::Timestamp;
use zajil_model::time::clock_watch::MAX_STEP;
use zajil_storage::{Result, StoreError};

use crate::codec::varint::{self, Reader};
use crate::cql::group::StoredGroup;

/// Format of a single without [`GroupHead::next_flush_at`]. Format 2 has it. Both are only read.
pub(super) const FORMAT_1: u8 = 1;

/// Like format 2, for a single that a merge has taken over. Its former owners refuse it.
const FORMAT_MERGED: u8 = 3;

/// Format of a whole group: like format 2, followed by the summaries of the shards.
const FORMAT_GROUP: u8 = 4;

/// What an owner knows of a shard without loading it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::cql) struct ShardSummary {
    /// No flushed record of the shard is above this position; 0 if there is none.
    pub(in crate::cql) applied: u64,
    /// Oldest hour of the shard's own log, which has its chunks, that is not deleted.
    pub(in crate::cql) floor: u32,
    pub(in crate::cql) has_work: bool,
    /// Has the [bit](Self::bit_of) of each account with items in the change feed.
    pub(in crate::cql) accounts: u64,
}

impl ShardSummary {
    /// Accounts can share a bit. The reader of one of them then loads a shard in vain.
    pub(in crate::cql) fn bit_of(account: AccountId) -> u64 {
        1 << (account.shard().number() % 64)
    }
}

/// The last committed flush.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::cql) struct FlushRecord {
    /// Number of the flush in its group; 0 means that there is none.
    pub(in crate::cql) seq: u64,
    /// Epoch in which the flush was made.
    pub(in crate::cql) epoch: Epoch,
    /// Number of parts in the redo table; 0 if the flush is in the row of the head.
    pub(in crate::cql) parts: u32,
    /// Whether all changes are known to be in the table.
    pub(in crate::cql) is_applied: bool,
    /// Timestamp of the writes of the flush, in microseconds.
    pub(in crate::cql) at: i64,
}

/// Timestamp of a flush in format 1. Each epoch adds 12.7 days. So after about 1,630 changes of the
/// owner, the timestamp is in the future, and databases refuse it.
pub(super) const fn epoch_timestamp(epoch: Epoch, seq: u64) -> i64 {
    (epoch.0 << 40 | seq) as i64
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::cql) struct GroupHead {
    /// Ceiling for ids, as a tick (the time part of an id). Neither the current nor a former owner
    /// has issued an id above it.
    pub(in crate::cql) ids: Tick,
    /// Ceiling for log positions, as a tick. No record above it was written.
    pub(in crate::cql) log_ceiling: Tick,
    /// All records before this position are flushed.
    pub(in crate::cql) flushed_to: u64,
    /// Oldest hour of the log that is not deleted.
    pub(in crate::cql) floor: u32,
    pub(in crate::cql) last_flush: FlushRecord,
    /// For each former epoch, the last log record that is valid.
    pub(in crate::cql) seals: LogSeals,
    /// Random number of the owner. Distinguishes two owners that have the same epoch by mistake.
    pub(in crate::cql) owner: u64,
    /// Timestamp of the next flush in microseconds. Higher than the timestamp of every flush that
    /// was started in an earlier epoch, even if that flush was not committed. No row of a flushed
    /// record has a higher one. `None` in format 1.
    pub(in crate::cql) next_flush_at: Option<i64>,
    /// One summary for each shard. That of a single is not stored, but follows from its head.
    pub(in crate::cql) shards: Vec<ShardSummary>,
}

impl GroupHead {
    /// Whether this is a whole group whose data is still in its singles.
    pub(in crate::cql) const fn awaits_merge(&self) -> bool {
        self.shards.is_empty()
    }

    /// Whether the log has not begun yet. The first owner or the end of a merge begins it.
    pub(in crate::cql) fn is_unused(&self) -> bool {
        (self.flushed_to, self.log_ceiling) == (0, Tick(0))
    }

    /// Whether all records of the log are flushed. No record is above `log_ceiling`, so this is
    /// true if `flushed_to` is above that ceiling.
    ///
    /// The result may be outdated: an owner can store a higher ceiling and then write more records.
    /// But then the stored head has changed, and a compare-and-set that expects this head fails.
    pub(in crate::cql) fn is_all_flushed(&self, group: StoredGroup) -> bool {
        self.flushed_to > self.log_ceiling.id(group.first()) || self.is_unused()
    }

    /// Returns a timestamp that no row of a flushed record is above.
    ///
    /// The timestamp of the next flush is such a bound, but it is years ahead if it follows from an
    /// epoch. The log position is only the second choice: an owner writes above its own clock once
    /// it has taken any group from a node whose clock is ahead.
    pub(in crate::cql) fn flushed_rows_at(&self) -> i64 {
        let by_position = Tick(self.flushed_to >> SHARD_BITS).time();
        let plausible = (by_position + 2 * MAX_STEP).as_micros();
        let at = self.next_flush_at.filter(|at| *at <= plausible);
        at.unwrap_or(by_position.as_micros())
    }

    /// Describes the next flush, with this number of parts.
    pub(in crate::cql) fn next_flush(&self, epoch: Epoch, parts: u32) -> FlushRecord {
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
    pub(in crate::cql) fn commit(&mut self, flush: FlushRecord, now: Timestamp) {
        self.last_flush = flush;
        self.next_flush_at = Some(now.as_micros().max(flush.at + 1));
    }

    pub(super) fn encode(&self, group: StoredGroup) -> Result<Vec<u8>> {
        let mut out = vec![match group {
            StoredGroup::Whole(_) => FORMAT_GROUP,
            StoredGroup::Single(_) => FORMAT_MERGED,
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
            last_flush.at as u64,
            // Acquiring a head sets it.
            self.next_flush_at.unwrap_or_default() as u64,
        ];
        numbers
            .into_iter()
            .for_each(|number| varint::put(&mut out, number));
        let seals = rmp_serde::to_vec_named(&self.seals)
            .map_err(|error| StoreError::corrupt("seals", error))?;
        varint::put_bytes(&mut out, &seals);
        for shard in self.shards.iter().filter(|_| !group.is_single()) {
            let (floor, has_work) = (shard.floor.into(), shard.has_work.into());
            for number in [shard.applied, floor, has_work, shard.accounts] {
                varint::put(&mut out, number);
            }
        }
        Ok(out)
    }

    pub(in crate::cql) fn decode(bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::new("head of a shard", bytes);
        let format = reader.byte()?;
        if !matches!(format, FORMAT_1..=FORMAT_GROUP) {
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
        if format != FORMAT_1 {
            last_flush.at = reader.number()? as i64;
            next_flush_at = Some(reader.number()? as i64);
        }
        let seals = zajil_msgpack::from_slice(reader.bytes()?);
        let has_flushed = last_flush.seq > 0;
        let mut shards = Vec::from_iter((format != FORMAT_GROUP).then_some(ShardSummary {
            applied: if has_flushed { flushed_to.max(1) } else { 0 },
            floor,
            has_work: has_flushed,
            accounts: if has_flushed { u64::MAX } else { 0 },
        }));
        while !reader.is_empty() {
            shards.push(ShardSummary {
                applied: reader.number()?,
                floor: reader.small()?,
                has_work: reader.number()? != 0,
                accounts: reader.number()?,
            });
        }
        Ok(Self {
            ids,
            log_ceiling,
            flushed_to,
            floor,
            last_flush,
            seals: seals.map_err(|error| reader.fault(error.to_string()))?,
            owner,
            next_flush_at,
            shards,
        })
    }
}

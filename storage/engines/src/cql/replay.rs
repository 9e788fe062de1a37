//! Sorts the records after the last flush into the appends that have to be applied again.

use std::collections::BTreeMap;

use zajil_model::id::Shard;
use zajil_storage::Result;

use super::group::DeferredRows;
use super::log_clock::shard_of;
use super::log_table::LogRecord;
use crate::codec::{self, Record, RowChange};
use crate::projection::Positioned;

/// The records of each of several appends, without those that have rows.
pub(super) type Appends = Vec<Vec<Positioned>>;

#[derive(Debug, Default)]
pub(super) struct Replay {
    pub(super) appends: BTreeMap<Shard, Appends>,
    /// The deferred rows of all commits.
    pub(super) deferred: DeferredRows,
    /// The other rows of the last commit. Those of earlier commits are in their table, because an
    /// owner writes them before it adds anything to the log.
    pub(super) rows: Vec<RowChange>,
    /// Timestamp of these rows.
    pub(super) rows_at: i64,
}

impl Replay {
    pub(super) fn of(tail: &[LogRecord]) -> Result<Self> {
        let mut replay = Self {
            rows_at: tail.last().map_or(0, |last| last.at),
            ..Self::default()
        };
        let (mut append, mut rows) = (Vec::new(), Vec::new());
        for stored in tail {
            let (flags, record) = codec::decode(&stored.payload)?;
            // If an earlier append has no last record, a crash has interrupted it. It was never
            // acknowledged, so drop its records.
            if flags.first {
                append.clear();
                rows.clear();
            }
            let (lsn, len) = (stored.lsn, stored.payload.len() as u32);
            match record {
                Record::Rows(changes) => rows.extend(changes),
                record => append.push(Positioned { lsn, len, record }),
            }
            if flags.last {
                let (deferred, others) = rows.drain(..).partition(DeferredRows::include);
                replay.deferred.add(stored.at, deferred);
                if stored.at == replay.rows_at {
                    replay.rows.extend(others);
                }
            }
            if flags.last && !append.is_empty() {
                let appends = replay.appends.entry(shard_of(lsn)).or_default();
                appends.push(std::mem::take(&mut append));
            }
        }
        Ok(replay)
    }
}

//! The part of a shard's log that the index of people lacks.

use std::collections::BTreeSet;
use std::ops::Range;

use zajil_model::id::MessageId;

use super::table::{IndexEntry, entries_of};
use crate::projection::Positioned;

/// Maximum number of entries in memory: four seconds of the fastest number, in 160 KiB. Those of a
/// larger upload are read from the log.
pub(super) const MAX_RECENT: usize = 4_096;

#[derive(Debug)]
pub(in crate::cql) struct Backlog {
    /// Positions that must be read from the log.
    pub(super) gap: Range<u64>,
    /// The unwritten entries behind the gap, in the order of the log.
    pub(super) recent: Vec<IndexEntry>,
    /// Position behind the last record.
    end: u64,
    /// What the table has as [`Self::indexed_to`]; `None` until that is read or written.
    pub(super) stored: Option<u64>,
}

impl Backlog {
    /// `log` is what former owners have written, of whatever version.
    pub(in crate::cql) fn new(log: Range<u64>) -> Self {
        Self {
            end: log.end,
            stored: log.is_empty().then_some(log.end),
            gap: log,
            recent: Vec::new(),
        }
    }

    /// Must be called before anybody can see the record.
    pub(in crate::cql) fn add(&mut self, record: &Positioned, ttl: i32) {
        self.recent
            .extend(entries_of(record.lsn, &record.record, ttl));
        self.end = record.lsn + 1;
        if self.recent.len() > MAX_RECENT {
            self.gap = self.indexed_to()..self.end;
            self.recent = Vec::new();
        }
    }

    /// All messages before this position are in the table.
    pub(super) fn indexed_to(&self) -> u64 {
        if self.gap.is_empty() {
            self.recent.first().map_or(self.end, |entry| entry.lsn)
        } else {
            self.gap.start
        }
    }

    /// Returns the ids of a person that the table may lack, or `None` if they are not known.
    pub(super) fn ids_of(&self, person: u64) -> Option<BTreeSet<MessageId>> {
        let own = self.recent.iter().filter(|entry| entry.person == person);
        self.gap
            .is_empty()
            .then(|| own.map(|entry| entry.id).collect())
    }
}

//! Converts record numbers of a projection to positions in the log, and back. A projection is the
//! state of a shard in memory, and numbers its records from 1. The change feed needs positions that
//! rise with time across all shards.

use zajil_model::id::AccountId;
use zajil_storage::{ChangeFeed as _, Cursor, FeedQuery, FeedStream};
use zajil_storage_engines::MemoryStore;

use super::owned_log::now;

/// All records of an append have the same position in the log. [`Cursor::within`] tells them apart:
/// it is higher by this number for each further record.
const RECORD: u32 = 1 << 16;

/// For each append, its first record in the projection and its position in the log. Both rise from
/// append to append.
#[derive(Debug, Default)]
pub(super) struct Positions(Vec<(u64, u64)>);

impl Positions {
    /// Notes that the next records belong to the append at this position. Must be called before the
    /// append is applied.
    pub(super) fn begin(&mut self, position: u64, projection: &MemoryStore) {
        let nobody = AccountId::new(1).expect("it is an id that can be");
        let query = FeedQuery::new(FeedStream::Statuses.of(nobody), None, 0);
        let page = now(projection.feed(&query));
        let next = page.expect("a store in memory can be read").upto.record;
        self.0.push((next, position));
    }

    /// Returns the log position of a change in the projection.
    pub(super) fn position(&self, at: Cursor) -> Cursor {
        let after = self.0.partition_point(|(first, _)| *first <= at.record);
        let (first, position) = self.0[after - 1];
        let records = (at.record - first) as u32;
        assert!(at.within < RECORD, "a record of a world is small");
        Cursor {
            record: position,
            within: records * RECORD + at.within,
        }
    }

    /// Returns the position in the projection for a log position. If the log has no append there,
    /// returns the position of the next append.
    pub(super) fn record(&self, at: Cursor) -> Cursor {
        let next = self
            .0
            .partition_point(|(_, position)| *position < at.record);
        let (record, within) = match self.0.get(next) {
            Some((first, position)) if *position == at.record => {
                (first + u64::from(at.within / RECORD), at.within % RECORD)
            }
            Some((first, _)) => (*first, 0),
            None => (u64::MAX, 0),
        };
        Cursor { record, within }
    }
}

//! Index of unread messages by expiry.
//!
//! A backlog expires even while it is not being read. Reading all of it again and again to find
//! expired messages would cost more than sending it. So the index has the earliest expiry of each
//! range of ids, and a range is read only at that time.

use std::collections::BTreeMap;
use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_model::message::Chunk;
use zajil_model::time::Timestamp;

/// Expiries are rounded up to a multiple of this, so messages settle at most this much later.
const GRAIN: Duration = Duration::from_secs(10);

/// Maximum number of ranges. Beyond it, the ranges that expire last are merged, and split again
/// when they are read. 256 ranges of one page each (`expiry_scan`) are half a million messages.
const MAX_RANGES: usize = 256;

/// Consecutive messages of one queue, from the first id to the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdRange {
    pub first: MessageId,
    pub last: MessageId,
}

/// Ranges of one queue, by the earliest expiry in each.
#[derive(Clone, Debug, Default)]
pub struct ExpiryIndex(BTreeMap<Timestamp, IdRange>);

impl ExpiryIndex {
    /// Adds a range in which nothing expires before `at`.
    pub fn insert(&mut self, at: Timestamp, range: IdRange) {
        let grain = GRAIN.as_micros() as i64;
        let rounded = at.as_micros().saturating_add(grain - 1).div_euclid(grain);
        self.merge(Timestamp::from_micros(rounded.saturating_mul(grain)), range);
        while self.0.len() > MAX_RANGES {
            let (Some((_, last)), Some((at, second_last))) = (self.0.pop_last(), self.0.pop_last())
            else {
                return;
            };
            self.merge(at, last);
            self.merge(at, second_last);
        }
    }

    /// Adds a chunk (messages that were accepted together) as one range.
    pub fn insert_chunk(&mut self, chunk: &Chunk) {
        if let Some(earliest) = chunk.earliest_expiry() {
            self.insert(
                earliest,
                IdRange {
                    first: chunk.first,
                    last: chunk.last(),
                },
            );
        }
    }

    pub fn merge_index(&mut self, other: Self) {
        for (at, range) in other.0 {
            self.insert(at, range);
        }
    }

    /// Returns when the next range has to be read.
    pub fn next_due(&self) -> Option<Timestamp> {
        self.0.keys().next().copied()
    }

    /// Removes a range in which messages may have expired.
    pub fn pop_due(&mut self, now: Timestamp) -> Option<IdRange> {
        let entry = self.0.first_entry().filter(|entry| *entry.key() <= now)?;
        Some(entry.remove())
    }

    fn merge(&mut self, at: Timestamp, range: IdRange) {
        let merged = self.0.entry(at).or_insert(range);
        merged.first = merged.first.min(range.first);
        merged.last = merged.last.max(range.last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(first: u64, last: u64) -> IdRange {
        IdRange {
            first: MessageId::new(first).unwrap(),
            last: MessageId::new(last).unwrap(),
        }
    }

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_seconds(seconds)
    }

    #[test]
    fn range_is_returned_only_after_its_earliest_expiry() {
        let mut expiries = ExpiryIndex::default();
        expiries.insert(at(61), range(1, 5));
        expiries.insert(at(65), range(6, 9));
        expiries.insert(at(200), range(10, 12));

        assert_eq!(expiries.pop_due(at(65)), None);
        assert_eq!(expiries.pop_due(at(70)), Some(range(1, 9)));
        assert_eq!(expiries.pop_due(at(199)), None);
        assert_eq!(expiries.next_due(), Some(at(200)));
    }

    #[test]
    fn ranges_beyond_the_limit_are_merged() {
        let mut expiries = ExpiryIndex::default();
        for n in 0..10_000 {
            expiries.insert(at(n * 10), range(n as u64, n as u64));
        }

        assert_eq!(expiries.0.len(), MAX_RANGES);
        assert_eq!(
            expiries.0.last_key_value(),
            Some((&at(2_550), &range(255, 9_999)))
        );
    }
}

//! Clock that assigns the log positions (LSNs) of the records of a group.
//!
//! `lsn = tick << 10 | shard`, as for message ids. A tick is a quarter of a millisecond. So
//! positions are unique across all shards and ordered by time. The hour of a position selects the
//! partition of the record.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use zajil_model::id::{SHARD_BITS, Shard, TICKS_PER_BUCKET, Tick};
use zajil_model::time::Timestamp;

/// How far the log ceiling (the highest position that may be assigned) is raised ahead of the
/// clock: a minute. So an idle group rarely has to store a new ceiling. After a crash, the next
/// owner continues above the ceiling, which is at most a minute ahead of the clock.
pub(super) const CEILING_AHEAD: Tick = Tick(60 * 4_000);

#[derive(Debug)]
pub struct LogClock {
    /// The first shard of the group, which has the lowest position of each tick.
    shard: Shard,
    /// Highest tick of an item of the change feed that a reader has asked for. No shard of this
    /// node assigns it or a lower tick any more, so even a shard that is never idle passes it.
    seen_tick: Arc<AtomicU64>,
    state: Mutex<LogClockState>,
}

#[derive(Debug)]
struct LogClockState {
    /// Last assigned tick.
    last: u64,
    /// Highest tick that may be assigned. It is stored durably. A new owner starts above it, and so
    /// above all records that a former owner has written or may still write.
    ceiling: u64,
    /// First assigned tick whose record is not applied yet.
    first_unapplied: Option<u64>,
}

/// Hour of a record, which selects its partition.
pub(super) const fn hour(lsn: u64) -> u32 {
    ((lsn >> SHARD_BITS) / TICKS_PER_BUCKET) as u32
}

pub(super) const fn shard_of(lsn: u64) -> Shard {
    Shard::new((lsn % (1 << SHARD_BITS)) as u16).expect("all values of these bits are shards")
}

/// Last tick before a log position.
pub(super) const fn last_before(position: u64) -> Tick {
    Tick((position >> SHARD_BITS).saturating_sub(1))
}

impl LogClock {
    /// Creates a clock that continues after `last` and may assign ticks up to `ceiling`.
    pub const fn new(shard: Shard, last: Tick, ceiling: Tick, seen_tick: Arc<AtomicU64>) -> Self {
        Self {
            shard,
            seen_tick,
            state: Mutex::new(LogClockState {
                last: last.0,
                ceiling: ceiling.0,
                first_unapplied: None,
            }),
        }
    }

    /// Assigns consecutive positions to `n` records, all in the same hour and none before `now`.
    /// Returns `None` if that would exceed the ceiling.
    pub fn allocate(&self, n: u64, now: Timestamp) -> Option<Vec<u64>> {
        let mut state = self.state.lock();
        let next = self.tick_for(now).max(state.last + 1);
        let end = (next / TICKS_PER_BUCKET + 1) * TICKS_PER_BUCKET;
        let first = if next + n > end { end } else { next };
        if first + n - 1 > state.ceiling {
            return None;
        }
        state.last = first + n - 1;
        state.first_unapplied.get_or_insert(first);
        let lsns = (first..first + n).map(|tick| Tick(tick).id(self.shard));
        Some(lsns.collect())
    }

    /// Returns the ceiling that should be stored next.
    pub fn next_ceiling(&self, now: Timestamp) -> Tick {
        let last = self.state.lock().last;
        Tick(last.max(self.tick_for(now)) + CEILING_AHEAD.0)
    }

    /// Position that the next record would get now.
    pub(super) fn first_lsn(&self, now: Timestamp) -> u64 {
        let last = self.state.lock().last;
        Tick(self.tick_for(now).max(last + 1)).id(self.shard)
    }

    /// Returns the tick that a record would get at this time if the log had no earlier records.
    fn tick_for(&self, now: Timestamp) -> u64 {
        Tick::at(now)
            .0
            .max(self.seen_tick.load(Ordering::Acquire) + 1)
    }

    /// Sets a higher ceiling, after it was stored durably.
    pub fn raise(&self, ceiling: Tick) {
        let mut state = self.state.lock();
        state.ceiling = state.ceiling.max(ceiling.0);
    }

    /// Last assigned tick.
    pub fn last(&self) -> Tick {
        Tick(self.state.lock().last)
    }

    /// Lowest possible position of the next record.
    pub fn next(&self) -> u64 {
        Tick(self.state.lock().last + 1).id(self.shard)
    }

    /// Reports that all assigned records are applied.
    pub fn applied(&self) {
        self.state.lock().first_unapplied = None;
    }

    /// Advances to a tick, as far as the ceiling allows, so that readers do not wait for a shard
    /// without records. Returns the position below which all records are applied and no new ones
    /// appear.
    pub fn advance_to(&self, tick: Tick) -> u64 {
        let mut state = self.state.lock();
        if let Some(first) = state.first_unapplied {
            return Tick(first).id(self.shard);
        }
        state.last = state.last.max(tick.0.min(state.ceiling));
        Tick(state.last + 1).id(self.shard)
    }

    /// Whether the ceiling covers a tick.
    pub fn covers(&self, tick: Tick) -> bool {
        self.state.lock().ceiling >= tick.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock(last: u64, ceiling: u64) -> LogClock {
        let shard = Shard::new(5).unwrap();
        LogClock::new(shard, Tick(last), Tick(ceiling), Arc::default())
    }

    fn at(tick: u64) -> Timestamp {
        Tick(tick).time()
    }

    #[test]
    fn positions_follow_the_time_and_respect_the_ceiling() {
        let clock = clock(10, 100);

        assert_eq!(clock.allocate(1, at(50)), Some(vec![50 << 10 | 5]));
        assert_eq!(
            clock.allocate(2, at(40)),
            Some(vec![51 << 10 | 5, 52 << 10 | 5])
        );
        assert_eq!(clock.allocate(49, at(0)), None);
        assert_eq!(clock.allocate(1, at(500)), None);
        clock.raise(Tick(600));
        assert_eq!(clock.allocate(1, at(500)), Some(vec![500 << 10 | 5]));
    }

    #[test]
    fn records_of_a_write_share_one_hour() {
        let clock = clock(TICKS_PER_BUCKET - 3, TICKS_PER_BUCKET * 2);

        let lsns = clock.allocate(5, at(0)).unwrap();

        assert_eq!(lsns[0] >> 10, TICKS_PER_BUCKET);
        assert_eq!(hour(lsns[0]), 1);
    }

    #[test]
    fn log_advances_only_past_applied_records() {
        let clock = clock(10, 100);

        assert_eq!(clock.advance_to(Tick(20)), 21 << 10 | 5);
        let lsns = clock.allocate(2, at(30)).unwrap();
        assert_eq!(clock.advance_to(Tick(40)), lsns[0]);
        assert_eq!(clock.next(), lsns[1] + (1 << 10));
        clock.applied();
        assert_eq!(clock.advance_to(Tick(40)), 41 << 10 | 5);
        assert_eq!(clock.advance_to(Tick(400)), 101 << 10 | 5);
        assert!(clock.covers(Tick(100)) && !clock.covers(Tick(101)));
    }

    #[test]
    fn new_records_follow_what_readers_have_seen() {
        let clock = clock(10, 1_000);

        clock.seen_tick.store(500, Ordering::Release);

        assert_eq!(clock.allocate(1, at(20)), Some(vec![501 << 10 | 5]));
    }
}

//! Compares cached scans with those of a table that changes.

use std::ops::ControlFlow;

use proptest::prelude::*;

use super::*;
use crate::kv::map::MapKv;
use crate::kv::{Kv as _, KvWrite};

struct CachedTable {
    table: MapKv,
    cache: RangeCache,
}

impl CachedTable {
    fn new(max_bytes: usize) -> Self {
        let (table, cache) = (MapKv::default(), RangeCache::new(max_bytes));
        Self { table, cache }
    }

    /// Calls `meanwhile` when only the table has the change.
    fn write(&self, key: u8, value: Option<u8>, meanwhile: impl FnOnce()) {
        let (space, key, value) = (KvSpace::Main, vec![key], value.map(|value| vec![value]));
        let changes = Arc::new(KvChanges::from([((space, key.clone()), value.clone())]));
        self.cache.begin_write(Arc::clone(&changes));
        self.table
            .commit(vec![KvWrite { space, key, value }])
            .unwrap();
        meanwhile();
        self.cache.end_write(&changes);
    }

    /// Checks the first rows of a range, and calls `on_read` after a read of the table.
    fn check(&self, keys: [u8; 2], direction: Direction, limit: usize, on_read: impl FnOnce()) {
        let [from, to] = keys.map(|key| vec![key]);
        let (space, range) = (KvSpace::Main, KeyRange { from, to });
        let (mut stored, mut cached) = (Vec::new(), Vec::new());
        let add = |rows: &mut Vec<Vec<u8>>, key: &[u8], value: &[u8]| {
            rows.push([key, value].concat());
            if rows.len() < limit {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        };
        let visit: Visit<'_> = &mut |key, value| add(&mut stored, key, value);
        self.table.scan(space, &range, direction, visit).unwrap();
        let visit: Visit<'_> = &mut |key, value| add(&mut cached, key, value);
        let scanned = self
            .cache
            .scan(space, &range, direction, visit, |rest, visit| {
                self.table
                    .scan(space, rest, direction, visit)
                    .map(|()| on_read())
            });
        scanned.unwrap();
        assert_eq!(cached, stored);
    }
}

#[test]
fn known_range_follows_writes_without_a_read() {
    let table = CachedTable::new(10_000);
    table.write(3, Some(1), || {});
    table.check([0, 5], Direction::Up, 9, || {});
    table.check([5, 9], Direction::Down, 9, || {});
    table.write(3, None, || {});
    table.write(7, Some(2), || {});
    for direction in [Direction::Up, Direction::Down] {
        table.check([0, 9], direction, 9, || panic!("the table is read"));
    }
}

proptest! {
    #[test]
    fn cached_scans_equal_the_table_within_the_budget(
        max_bytes in 0..3_000_usize,
        steps in prop::collection::vec(
            (0..4_u8, [0..16_u8, 0..16], any::<bool>(), 1..8_usize, 0..16_u8, any::<Option<u8>>()),
            0..80,
        ),
    ) {
        let table = CachedTable::new(max_bytes);
        for (order, keys, reverse, limit, key, value) in steps {
            let direction = Direction::of(reverse);
            match order {
                0 => table.write(key, value, || table.check(keys, direction, limit, || {})),
                1 => table.check(keys, direction, limit, || table.write(key, value, || {})),
                _ => table.check(keys, direction, limit, || {}),
            }
            let known = table.cache.known.lock();
            prop_assert!((known.rows.len() + known.spans.len()) * ENTRY_OVERHEAD <= max_bytes);
        }
        table.cache.clear();
        prop_assert_eq!(table.cache.known.lock().bytes, 0);
    }
}

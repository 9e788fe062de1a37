//! In-memory key-value store.

use std::collections::BTreeMap;
use std::ops::Bound;

use parking_lot::RwLock;
use zajil_storage::Result;

use super::{Direction, KeyRange, Kv, KvSpace, KvWrite, Visit};

type Pairs = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Debug, Default)]
pub(crate) struct MapKv {
    spaces: RwLock<BTreeMap<KvSpace, Pairs>>,
}

impl Kv for MapKv {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let spaces = self.spaces.read();
        Ok(spaces.get(&space).and_then(|map| map.get(key)).cloned())
    }

    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        if range.from >= range.to {
            return Ok(());
        }
        let spaces = self.spaces.read();
        let Some(map) = spaces.get(&space) else {
            return Ok(());
        };
        let bounds = (Bound::Included(&range.from), Bound::Excluded(&range.to));
        let range = map.range::<Vec<u8>, _>(bounds);
        let mut each = |(key, value): (&Vec<u8>, &Vec<u8>)| visit(key, value).is_break();
        match direction {
            Direction::Up => range.into_iter().any(&mut each),
            Direction::Down => range.rev().any(&mut each),
        };
        Ok(())
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<()> {
        let mut spaces = self.spaces.write();
        for write in writes {
            let map = spaces.entry(write.space).or_default();
            match write.value {
                Some(value) => map.insert(write.key, value),
                None => map.remove(&write.key),
            };
        }
        Ok(())
    }

    fn periods(&self) -> Vec<u32> {
        let spaces = self.spaces.read();
        let numbers = spaces.keys().filter_map(|space| match space {
            KvSpace::Period(period) => Some(*period),
            KvSpace::Main => None,
        });
        numbers.collect()
    }

    fn drop_period(&self, period: u32) -> Result<()> {
        self.spaces.write().remove(&KvSpace::Period(period));
        Ok(())
    }
}

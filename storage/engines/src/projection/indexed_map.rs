//! Hash map with an ordered index of its keys.
//!
//! Applying a record looks up several keys. In a `BTreeMap`, each lookup visits a few nodes that
//! are rarely in the processor caches. Only queries need the order.

use std::collections::BTreeSet;
use std::hash::Hash;
use std::ops::RangeBounds;

use rustc_hash::FxHashMap;

#[derive(Debug)]
pub(crate) struct IndexedMap<K, V> {
    values: FxHashMap<K, V>,
    keys: BTreeSet<K>,
}

impl<K, V> Default for IndexedMap<K, V> {
    fn default() -> Self {
        Self {
            values: FxHashMap::default(),
            keys: BTreeSet::new(),
        }
    }
}

impl<K: Copy + Ord + Hash, V> IndexedMap<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    pub(crate) fn contains_key(&self, key: &K) -> bool {
        self.values.contains_key(key)
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.values.get(key)
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.values.get_mut(key)
    }

    pub(crate) fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.values.entry(key).or_insert_with(|| {
            self.keys.insert(key);
            V::default()
        })
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        self.keys.insert(key);
        self.values.insert(key, value);
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.keys.remove(key);
        self.values.remove(key)
    }

    pub(crate) fn retain(&mut self, keeps: impl Fn(&V) -> bool) {
        for (key, _) in self.values.extract_if(|_, value| !keeps(value)) {
            self.keys.remove(&key);
        }
    }

    /// Returns the keys in order.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.keys.iter()
    }

    /// Returns the entries of a range in order.
    pub(crate) fn range(
        &self,
        range: impl RangeBounds<K>,
    ) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.keys.range(range).map(|key| (key, &self.values[key]))
    }

    pub(crate) fn unordered(&self) -> impl Iterator<Item = (&K, &V)> {
        self.values.iter()
    }

    pub(crate) fn unordered_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.values.iter_mut()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_follow_every_change() {
        let mut map = IndexedMap::default();
        for key in [5, 1, 4, 2] {
            map.insert(key, key * 10);
        }

        *map.get_or_default(3) += 7;
        assert_eq!(map.remove(&4), Some(40));
        map.retain(|value| *value != 20);

        let entries: Vec<_> = map.range(2..).collect();
        assert_eq!(entries, [(&3, &7), (&5, &50)]);
        assert_eq!(map.keys().count(), map.len());
    }
}

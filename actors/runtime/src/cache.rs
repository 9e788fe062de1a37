//! Bounded map that drops its unused entries. [`read_cache`](super::read_cache) fills one from the
//! store.
//!
//! The cache has a young and an old generation. New entries, and old ones that are read, go to the
//! young generation. When it has more than half of the maximum number of entries, it becomes the
//! old generation. The previous old generation is dropped, because none of its entries was read
//! recently.
//!
//! A value that was read from the store is not added if the cache has changed since the read began,
//! because the value may be outdated.

use std::hash::Hash;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::time::Mono;

/// Values should be cheap to clone, because `get` returns clones.
#[derive(Debug)]
pub struct Cache<K, V> {
    bound: usize,
    state: Mutex<CacheState<K, V>>,
}

#[derive(Debug)]
struct CacheState<K, V> {
    young: FxHashMap<K, V>,
    old: FxHashMap<K, V>,
    changes: u64,
}

/// Version of a cache, to detect changes during a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CacheVersion(u64);

impl<K: Hash + Eq + Clone, V: Clone> Cache<K, V> {
    pub fn new(bound: usize) -> Self {
        let state = CacheState {
            young: FxHashMap::default(),
            old: FxHashMap::default(),
            changes: 0,
        };
        Self {
            bound,
            state: Mutex::new(state),
        }
    }

    pub fn get<Q>(&self, key: &Q) -> Option<V>
    where
        K: std::borrow::Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        let mut state = self.state.lock();
        if let Some(value) = state.young.get(key) {
            return Some(value.clone());
        }
        let (key, value) = state.old.remove_entry(key)?;
        state.add(self.bound, key, value.clone());
        Some(value)
    }

    /// Returns the value of a key, and adds one if there is none. Concurrent callers get the same.
    pub fn get_or_insert(&self, key: K, new: impl FnOnce() -> V) -> V {
        let mut state = self.state.lock();
        let known = state.young.get(&key).cloned();
        let value = known.or_else(|| state.old.remove(&key)).unwrap_or_else(new);
        state.add(self.bound, key, value.clone());
        value
    }

    /// Returns the current version. Call this before reading a value from the store.
    pub fn version(&self) -> CacheVersion {
        CacheVersion(self.state.lock().changes)
    }

    /// Adds a value that was read from the store, unless the cache has changed since `version`.
    pub fn insert_read(&self, version: CacheVersion, key: K, value: V) {
        let mut state = self.state.lock();
        if state.changes == version.0 {
            state.add(self.bound, key, value);
        }
    }

    /// Adds a value that was written to the store.
    pub fn insert_written(&self, key: K, value: V) {
        let mut state = self.state.lock();
        state.changes += 1;
        state.old.remove(&key);
        state.add(self.bound, key, value);
    }

    /// Removes all entries, because other nodes may have changed their values.
    pub fn clear(&self) {
        let mut state = self.state.lock();
        state.changes += 1;
        state.young.clear();
        state.old.clear();
    }

    /// Removes the entries whose values other nodes may have changed: those for which `changed`
    /// returns true.
    pub fn forget_where(&self, changed: impl Fn(&K) -> bool) {
        let mut state = self.state.lock();
        state.changes += 1;
        state.young.retain(|key, _| !changed(key));
        state.old.retain(|key, _| !changed(key));
    }

    /// Removes an entry that has changed.
    pub fn forget(&self, key: &K) {
        let mut state = self.state.lock();
        state.changes += 1;
        state.young.remove(key);
        state.old.remove(key);
    }
}

impl<K: Hash + Eq + Clone> Cache<K, Mono> {
    /// Whether `interval` has passed since this last returned `true` for the key.
    pub fn is_due(&self, key: K, now: Mono, interval: Duration) -> bool {
        let is_due = self.get(&key).is_none_or(|at| now.since(at) >= interval);
        if is_due {
            self.insert_written(key, now);
        }
        is_due
    }
}

impl<K: Hash + Eq, V> CacheState<K, V> {
    fn add(&mut self, bound: usize, key: K, value: V) {
        self.young.insert(key, value);
        if self.young.len() > bound / 2 {
            self.old = std::mem::take(&mut self.young);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_cache_drops_only_unused_entries() {
        let cache = Cache::new(100);
        cache.insert_written(0, 0);

        for key in 1..1_000 {
            cache.insert_written(key, key);
            assert_eq!(cache.get(&0), Some(0), "used all the time");
        }

        let kept = (0..1_000).filter(|key| cache.get(key).is_some()).count();
        assert!(kept <= 102, "{kept}");
        assert_eq!(cache.get(&1), None);
    }

    #[test]
    fn each_key_is_due_once_in_an_interval() {
        let (cache, interval) = (Cache::new(10), Duration::from_nanos(60));
        let is_due = |key, at| cache.is_due(key, Mono::from_nanos(at), interval);

        assert_eq!(
            [0, 1, 59, 60, 61].map(|at| is_due(1, at)),
            [true, false, false, true, false]
        );
        assert!(is_due(2, 61));
    }

    #[test]
    fn outdated_reads_are_not_cached() {
        let cache = Cache::new(10);
        let version = cache.version();

        cache.insert_written("name", 2);
        cache.insert_read(version, "name", 1);

        assert_eq!(cache.get("name"), Some(2));
    }
}

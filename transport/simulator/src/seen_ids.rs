//! Bounded set of the message ids that recipients saw most recently, to detect repeated ones.

use std::mem;

use rustc_hash::FxHashSet;

/// Minimum number of ids remembered by the simulator inside a node. A node repeats an id within
/// minutes. 131,072 ids are 10 minutes at 200 per second, and take 5 MB.
pub(crate) const SEEN_IN_PROCESS: usize = 1 << 17;

/// Minimum number of ids remembered by a separate simulator process. It serves long test runs and
/// may use 150 MB for the ids.
pub(crate) const SEEN_BY_SERVER: usize = 1 << 22;

/// Set that contains at least the last `limit` ids, and at most twice as many.
///
/// It consists of two sets. When the younger set is full, it replaces the older set, and a new
/// younger set begins. So the order of the ids need not be stored.
#[derive(Debug)]
pub(crate) struct SeenIds {
    young: FxHashSet<u64>,
    old: FxHashSet<u64>,
    limit: usize,
}

impl SeenIds {
    pub(crate) fn new(limit: usize) -> Self {
        Self {
            young: FxHashSet::default(),
            old: FxHashSet::default(),
            limit,
        }
    }

    pub(crate) fn contains(&self, fingerprint: u64) -> bool {
        self.young.contains(&fingerprint) || self.old.contains(&fingerprint)
    }

    pub(crate) fn insert(&mut self, fingerprint: u64) {
        if self.young.len() >= self.limit {
            mem::swap(&mut self.old, &mut self.young);
            self.young.clear();
        }
        self.young.insert(fingerprint);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_ids_are_evicted_first() {
        let mut seen = SeenIds::new(100);

        (0..1_000).for_each(|id| seen.insert(id));

        assert!((900..1_000).all(|id| seen.contains(id)));
        assert!(!(0..800).any(|id| seen.contains(id)));
    }
}

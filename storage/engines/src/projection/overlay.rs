//! Overlay of unflushed changes, which reads merge with the data in the key-value store.
//!
//! It contains the changes of the main key space. Blocks of messages are cached elsewhere.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use super::key::ROW;
use crate::kv::{Direction, KeyRange};

/// Changed keys; `None` means deleted.
pub(crate) type KeyChanges = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// Approximate memory for a change besides its key and value.
const CHANGE_OVERHEAD: usize = 96;

/// Changes since the last flush (`fresh`), and those that a running flush writes (`frozen`).
#[derive(Debug, Default)]
pub(crate) struct Overlay {
    fresh: KeyChanges,
    frozen: Arc<KeyChanges>,
    /// Size of the fresh changes of rows.
    row_bytes: usize,
    /// Size of the other fresh changes.
    other_bytes: usize,
}

/// The first changes of a key range, in scan order.
#[derive(Debug)]
pub(crate) struct OverlayPage {
    pub(crate) changes: KeyChanges,
    /// First key that was left out because of the limit; `None` if all changes of the range are
    /// included.
    pub(crate) cut: Option<Vec<u8>>,
}

impl Overlay {
    /// Returns the changed value of a key: `None` if unchanged, `Some(None)` if deleted.
    pub(crate) fn get(&self, key: &[u8]) -> Option<Option<&Vec<u8>>> {
        self.fresh
            .get(key)
            .or_else(|| self.frozen.get(key))
            .map(Option::as_ref)
    }

    pub(crate) fn put(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        let bytes = if key.first() == Some(&ROW) {
            &mut self.row_bytes
        } else {
            &mut self.other_bytes
        };
        let key_len = key.len();
        *bytes += size_of_change(key_len, value.as_ref());
        if let Some(replaced) = self.fresh.insert(key, value) {
            *bytes -= size_of_change(key_len, replaced.as_ref());
        }
    }

    /// Approximate memory for the changes since the last flush.
    pub(crate) const fn bytes(&self) -> usize {
        self.row_bytes + self.other_bytes
    }

    pub(crate) const fn row_bytes(&self) -> usize {
        self.row_bytes
    }

    /// Returns fresh changes of rows that add up to `bytes`, or all of them.
    pub(crate) fn first_rows(&self, bytes: usize) -> KeyChanges {
        let (mut rows, mut size) = (KeyChanges::new(), 0);
        for (key, value) in self.fresh.range(vec![ROW]..vec![ROW + 1]) {
            rows.insert(key.clone(), value.clone());
            size += size_of_change(key.len(), value.as_ref());
            if size >= bytes {
                break;
            }
        }
        rows
    }

    /// Removes rows that are now in the key-value store, unless they have changed again.
    pub(crate) fn forget(&mut self, written: &KeyChanges) {
        for (key, value) in written {
            if self.fresh.get(key) == Some(value) {
                self.fresh.remove(key);
                self.row_bytes -= size_of_change(key.len(), value.as_ref());
            }
        }
    }

    /// Starts a flush of all changes.
    pub(crate) fn freeze(&mut self) -> Arc<KeyChanges> {
        (self.row_bytes, self.other_bytes) = (0, 0);
        self.frozen = Arc::new(std::mem::take(&mut self.fresh));
        Arc::clone(&self.frozen)
    }

    /// Ends a flush: its changes are in the key-value store.
    pub(crate) fn thaw(&mut self) {
        self.frozen = Arc::default();
    }

    /// Returns the first `limit` changes of a range.
    pub(crate) fn first_changes(
        &self,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> OverlayPage {
        let mut changes = KeyChanges::new();
        if range.from >= range.to {
            return OverlayPage { changes, cut: None };
        }
        for source in [self.frozen.as_ref(), &self.fresh] {
            let bounds = (Bound::Included(&range.from), Bound::Excluded(&range.to));
            let range = source.range::<Vec<u8>, _>(bounds);
            let copy = |(key, value): (&Vec<u8>, &Option<Vec<u8>>)| (key.clone(), value.clone());
            match direction {
                Direction::Up => changes.extend(range.take(limit + 1).map(copy)),
                Direction::Down => changes.extend(range.rev().take(limit + 1).map(copy)),
            }
        }
        let mut cut = None;
        while changes.len() > limit {
            let dropped = match direction {
                Direction::Up => changes.pop_last(),
                Direction::Down => changes.pop_first(),
            };
            cut = dropped.map(|(key, _)| key);
        }
        OverlayPage { changes, cut }
    }
}

fn size_of_change(key_len: usize, value: Option<&Vec<u8>>) -> usize {
    key_len + value.map_or(0, Vec::len) + CHANGE_OVERHEAD
}

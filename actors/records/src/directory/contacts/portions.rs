//! Divides the changes of many contacts into writes.
//!
//! The embedded store takes hundreds of contacts in one write. A database writes one partition
//! after the other, and each phone number is a partition. A large write would time out there, and
//! other nodes would build on counts that it may have to take back. So a database gets one write
//! for each contact, in several concurrent lanes.

use std::collections::BTreeMap;

use zajil_actors_runtime::rows::MAX_UPDATE_ATTEMPTS;
use zajil_storage::RowStore;

use crate::directory::DirectoryError;

/// Maximum number of contacts in a write. They share 16 counts, and 128 sizes of each group.
const MAX_CONTACTS: usize = 1_024;

/// The items of one lane, of which one portion after the other is written.
pub(super) struct Portions<T> {
    items: Vec<T>,
    done: usize,
    size: usize,
    max_size: usize,
    failures: usize,
}

impl<T> Portions<T> {
    /// Items with the same key share a lane, and keep their order.
    pub(super) fn lanes(store: &dyn RowStore, items: Vec<T>, key: impl Fn(&T) -> u64) -> Vec<Self> {
        if store.writes_partitions_at_once() {
            return vec![Self::new(items, MAX_CONTACTS)];
        }
        let (mut lanes, mut places) = (Vec::new(), BTreeMap::new());
        for item in items {
            let place = *places.entry(key(&item)).or_insert(lanes.len());
            if place == lanes.len() {
                lanes.push(Self::new(Vec::new(), 1));
            }
            lanes[place].items.push(item);
        }
        lanes
    }

    /// Returns the items for the next write, or `None` if all are stored.
    pub(super) fn current(&mut self) -> Option<&mut [T]> {
        self.items[self.done..].chunks_mut(self.size).next()
    }

    /// Halves the portion after a failure, so that one busy contact cannot hold up the others.
    pub(super) fn advance(&mut self, is_stored: bool) -> Result<(), DirectoryError> {
        let tried = self.size.min(self.items.len() - self.done);
        if is_stored {
            (self.done, self.failures) = (self.done + tried, 0);
            self.size = self.max_size.min(tried + tried.div_ceil(4));
        } else {
            self.size = tried.div_ceil(2);
            self.failures += usize::from(tried == 1);
        }
        match self.failures {
            MAX_UPDATE_ATTEMPTS => Err(DirectoryError::Busy),
            _ => Ok(()),
        }
    }

    const fn new(items: Vec<T>, size: usize) -> Self {
        Self {
            items,
            done: 0,
            size,
            max_size: size,
            failures: 0,
        }
    }
}

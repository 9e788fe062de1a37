//! Entries of the search index that are not flushed yet.

use std::sync::Arc;

use zajil_model::message::Chunk;

use super::entry::{self, Entry};

/// Maximum number of entries in a page. Adding an entry copies at most one page, of 64 KiB.
const PAGE_ENTRIES: usize = 4_096;

/// Entries in the order of their arrival. Searches and flushes share a page, and read it without
/// the lock of the projection.
pub(crate) type PendingPage = Arc<Vec<Entry>>;

/// Entries since the last flush (`fresh`), and those that a running flush writes (`frozen`).
#[derive(Debug, Default)]
pub(crate) struct PendingEntries {
    fresh: Vec<PendingPage>,
    frozen: Vec<PendingPage>,
}

impl PendingEntries {
    /// Adds the entries of a chunk. Returns the bytes that they need in memory.
    pub(crate) fn add(&mut self, chunk: &Chunk) -> usize {
        let most = 2 * chunk.messages.len();
        let has_room = |page: &PendingPage| page.len() + most <= PAGE_ENTRIES;
        if !self.fresh.last().is_some_and(has_room) {
            self.fresh.push(PendingPage::default());
        }
        let page = Arc::make_mut(self.fresh.last_mut().expect("one was added"));
        let before = page.len();
        entry::each_of(chunk, |entry| page.push(entry));
        (page.len() - before) * size_of::<Entry>()
    }

    /// Starts a flush of all entries.
    pub(crate) fn freeze(&mut self) -> Vec<PendingPage> {
        self.frozen = std::mem::take(&mut self.fresh);
        self.frozen.clone()
    }

    /// Ends a flush: its entries are in the key-value store.
    pub(crate) fn thaw(&mut self) {
        self.frozen.clear();
    }

    pub(super) fn pages(&self) -> Vec<PendingPage> {
        self.frozen.iter().chain(&self.fresh).cloned().collect()
    }
}

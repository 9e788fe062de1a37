//! Stored items of the change feed that a shard has read ahead of its readers.
//!
//! A page of an account with hundreds of shards takes hardly an item from each. Without windows,
//! every page of a reader that is behind would scan all of them.

use zajil_storage::{Cursor, FeedKey, FeedQuery, Result};

use crate::kv::Kv;
use crate::projection::Projection;
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::feed::FeedEntry;

/// Items in a window: 6 KiB of statuses.
const WINDOW_ITEMS: usize = 128;

/// Windows of a shard: both streams of four readers that are behind. All shards of a cluster then
/// take about 50 MiB.
const MAX_WINDOWS: usize = 8;

/// Has all items of a stream in `from..end`. Stored items never change.
#[derive(Debug)]
pub(crate) struct FeedWindow {
    pub(crate) key: FeedKey,
    from: Cursor,
    end: Cursor,
    items: Vec<FeedEntry>,
}

impl FeedWindow {
    fn covers(&self, key: FeedKey, from: Cursor) -> bool {
        self.key == key && (self.from..=self.end).contains(&from)
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Adds the first items of a query that need no scan. Returns where the others begin, if any.
    pub(crate) fn feed_in_memory(
        &self,
        query: &FeedQuery,
        items: &mut Vec<FeedEntry>,
    ) -> Result<Option<Cursor>> {
        let (state, mut from) = (self.state.read(), query.from.unwrap_or_default());
        let windows = state
            .feed_windows
            .iter()
            .filter(|window| window.covers(query.key, from));
        if let Some(window) = windows.max_by_key(|window| window.end) {
            let first = window.items.partition_point(|(cursor, _)| *cursor < from);
            items.extend_from_slice(&window.items[first..]);
            from = window.end;
        }
        drop(state);
        let tail = self.feed_tail(query.key, Some(from), query.limit)?;
        if tail.stored.is_none() {
            items.extend(tail.changes);
        }
        Ok(tail.stored.map(|(start, _)| start))
    }

    /// Returns at least the items of a query, and keeps the first as a window.
    pub(crate) fn read_feed_ahead(&self, query: &FeedQuery) -> Result<Vec<FeedEntry>> {
        let (key, from) = (query.key, query.from.unwrap_or_default());
        let all = self
            .feed(key, query.from, query.limit.max(WINDOW_ITEMS))?
            .changes;
        let items = all[..all.len().min(WINDOW_ITEMS)].to_vec();
        if let Some(end) = items.last().map(|(last, _)| last.behind()) {
            let windows = &mut self.state.write().feed_windows;
            windows.retain(|window| !window.covers(key, from));
            windows.insert(
                0,
                FeedWindow {
                    key,
                    from,
                    end,
                    items,
                },
            );
            windows.truncate(MAX_WINDOWS);
        }
        Ok(all)
    }
}

//! Change feed of a node: merges the items of several shards by their log positions.
//!
//! A reader that has passed a position does not see items that appear before it. So an item is
//! returned only after every shard of the query has advanced its log to the position of the item,
//! and has stored a ceiling above it. The next owner of a shard starts above the ceiling. Without
//! new items, no log has to advance, and no ceiling is written.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::stream::{self, StreamExt as _};
use zajil_model::id::{AccountId, SHARD_BITS, Shard, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{
    ChangePage, Cursor, FeedItem, FeedKey, FeedQuery, FeedStream, Result, StoreError,
};
use zajil_tasks::{boxed, try_join_all};

use super::CqlInner;
use super::group::OpenGroup;
use super::log_clock::LogClock;

/// Maximum number of shards that one query reads, or whose log ceiling it raises, at the same time.
/// With this limit, a query takes 100 ms for a third of all shards, and the database has capacity
/// left for sending.
const MAX_CONCURRENT_SHARDS: usize = 16;

/// A served shard as source of the change feed.
#[boxed]
pub trait FeedSource: Send + Sync {
    fn log(&self) -> &LogClock;

    /// Returns a cursor above all items of a stream, from memory.
    fn feed_end(&self, key: FeedKey) -> Cursor;

    /// Raises the ceiling of the log, which is the highest position that may be assigned, and
    /// stores it.
    async fn extend_log(&self) -> Result<()>;

    /// Adds the first items of a query that need no request. Returns where the others begin, if any.
    fn items_in_memory(
        &self,
        query: &FeedQuery,
        _: &mut Vec<(Cursor, FeedItem)>,
    ) -> Result<Option<Cursor>> {
        Ok(Some(query.from.unwrap_or_default()))
    }

    /// Returns the items of this shard that a query selects.
    async fn items(&self, query: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>>;
}

/// Merges the items of a stream, up to the position that every shard has reached. `seen_tick` is
/// that of the [`LogClock`]s.
///
/// # Errors
/// The error of a shard.
pub async fn merge_changes<T: FeedSource>(
    shards: &[T],
    (seen_tick, now): (&AtomicU64, Timestamp),
    query: &FeedQuery,
) -> Result<ChangePage<FeedItem>> {
    let start = query.from.unwrap_or_default();
    let end_of_all = || {
        let ends = shards.iter().map(|shard| shard.feed_end(query.key));
        ends.max().unwrap_or_default()
    };
    let end = end_of_all();
    if end > start {
        advance_logs(shards, seen_tick, end.record).await?;
    }
    // Below its ceiling, a log follows the clock for free. The items of other nodes then seldom
    // need a second request to this one.
    let now = Tick::at(now);
    let reached = shards.iter().map(|shard| shard.log().advance_to(now)).min();
    let upto = Cursor {
        record: reached.unwrap_or(now.0 << SHARD_BITS),
        within: 0,
    };
    // Read the shards only after `advance_to`. In the other order, an item could be applied in
    // between, and the page would miss it.
    let changes = first_items(shards, query, upto).await?;
    Ok(ChangePage::new(changes, query.from, upto, end_of_all()))
}

/// Makes sure that the shards assign only positions above `record` from now on.
///
/// # Errors
/// A ceiling cannot be stored.
pub async fn advance_logs<T: FeedSource>(
    shards: &[T],
    seen_tick: &AtomicU64,
    record: u64,
) -> Result<()> {
    let tick = Tick(record >> SHARD_BITS);
    seen_tick.fetch_max(tick.0, Ordering::AcqRel);
    let low = shards.iter().filter(|shard| !shard.log().covers(tick));
    let raises: Vec<_> = low.map(|shard| shard.extend_log()).collect();
    let raised = stream::iter(raises).buffer_unordered(MAX_CONCURRENT_SHARDS);
    // Wait for all updates, even if one fails. If an update of a stored head were
    // interrupted, the next update would mistake it for a change by another node.
    let raised: Vec<Result<()>> = raised.collect().await;
    raised.into_iter().collect::<Result<(), _>>()?;
    for shard in shards {
        shard.log().advance_to(tick);
    }
    Ok(())
}

impl CqlInner {
    pub(super) async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>> {
        let shards = self.feed_sources(query.shards.as_deref())?;
        merge_changes(
            &shards,
            (&self.open_context.seen_tick, self.db.clock.now()),
            query,
        )
        .await
    }

    pub(super) async fn advance_logs(&self, shards: Option<&[Shard]>, record: u64) -> Result<()> {
        advance_logs(
            &self.feed_sources(shards)?,
            &self.open_context.seen_tick,
            record,
        )
        .await
    }

    pub(super) fn shards_with_feed(&self, account: AccountId) -> Vec<Shard> {
        let keys = FeedStream::ALL.map(|stream| stream.of(account));
        let mut sources = self.feed_sources(None).unwrap_or_default();
        sources.retain(|source| {
            let mut ends = keys.iter().map(|key| source.feed_end(*key));
            ends.any(|end| end > Cursor::default())
        });
        sources.iter().map(|source| source.shard).collect()
    }

    fn feed_sources(&self, shards: Option<&[Shard]>) -> Result<Vec<ShardFeed<'_>>> {
        self.check()?;
        let served = self.shards.read();
        let source = |&shard: &Shard| {
            let group = served.get(&shard).ok_or(StoreError::NotOpen(shard))?;
            Ok(ShardFeed {
                shared: self,
                group: Arc::clone(&group.open),
                shard,
            })
        };
        match shards {
            Some(shards) => shards.iter().map(source).collect(),
            None => served.keys().map(source).collect(),
        }
    }
}

/// Returns the first items below `upto`. Reads only the shards that may have one of them stored.
async fn first_items<T: FeedSource>(
    shards: &[T],
    query: &FeedQuery,
    upto: Cursor,
) -> Result<Vec<(Cursor, FeedItem)>> {
    let mut first = FirstItems {
        items: BTreeMap::new(),
        limit: query.limit,
        below: upto,
    };
    let mut unread = Vec::new();
    for shard in shards {
        if shard.feed_end(query.key) > query.from.unwrap_or_default() {
            let mut items = Vec::new();
            unread.extend(shard.items_in_memory(query, &mut items)?.zip(Some(shard)));
            first.add(items);
        }
    }
    unread.sort_by_key(|(begins, _)| *begins);
    for group in unread.chunks(MAX_CONCURRENT_SHARDS) {
        let needed = &group[..group.partition_point(|(begins, _)| *begins < first.below)];
        let reads: Vec<_> = needed.iter().map(|(_, shard)| shard.items(query)).collect();
        for items in try_join_all(reads).await? {
            first.add(items);
        }
    }
    Ok(first.items.into_iter().collect())
}

struct FirstItems {
    items: BTreeMap<Cursor, FeedItem>,
    limit: usize,
    /// No item from here on is among the first.
    below: Cursor,
}

impl FirstItems {
    fn add(&mut self, items: Vec<(Cursor, FeedItem)>) {
        for (cursor, item) in items {
            if cursor < self.below {
                self.items.insert(cursor, item);
            }
            if self.items.len() > self.limit
                && let Some((last, _)) = self.items.pop_last()
            {
                self.below = last;
            }
        }
    }
}

struct ShardFeed<'a> {
    shared: &'a CqlInner,
    group: Arc<OpenGroup>,
    shard: Shard,
}

#[boxed]
impl FeedSource for ShardFeed<'_> {
    fn log(&self) -> &LogClock {
        &self.group.log
    }

    fn feed_end(&self, key: FeedKey) -> Cursor {
        self.group.feed_end(self.shard, key)
    }

    async fn extend_log(&self) -> Result<()> {
        self.group.raise_log().await
    }

    fn items_in_memory(
        &self,
        query: &FeedQuery,
        items: &mut Vec<(Cursor, FeedItem)>,
    ) -> Result<Option<Cursor>> {
        match self.group.loaded(self.shard) {
            Some(open) => open.projection.feed_in_memory(query, items),
            None => Ok(Some(query.from.unwrap_or_default())),
        }
    }

    async fn items(&self, query: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>> {
        let query = FeedQuery::new(query.key, query.from, query.limit);
        let page = self.shared.read_owned(self.shard, move |projection| {
            projection.read_feed_ahead(&query)
        });
        page.await
    }
}

#[cfg(test)]
mod tests;

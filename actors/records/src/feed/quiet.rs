//! Streams without new items. Their readers wait, and call no other node.
//!
//! On a single node, the store wakes a reader. In a cluster, each owner that has nothing for a reader
//! keeps a [watch](super::watches). The stream then counts as quiet until an owner notifies the node
//! of the reader, a shard moves, or [`QUIET_FOR`] has passed.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_cluster::{Ownership, ShardLocation};
use zajil_model::id::Shard;
use zajil_model::time::Mono;
use zajil_storage::{
    ChangePage, Cursor, FeedItem, FeedKey, FeedQuery, FeedSignal, FeedSignals, StoreError,
};
use zajil_tasks::boxed;

use super::Feed;

/// Time after which a reader asks the owners again, and they forget it. It limits the delay if an
/// owner cannot reach the node of the reader.
pub(super) const QUIET_FOR: Duration = Duration::from_secs(60);

/// Maximum number of quiet streams that a node knows: two for each account with a webhook.
const CACHE_CAPACITY: usize = 100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freshness {
    /// The page has every item that was stored before the read.
    Current,
    /// The page may lack items of which this node was not notified yet.
    Notified,
}

#[derive(Debug)]
pub(super) struct QuietFeeds {
    /// Streams that readers on this node found quiet.
    streams: Cache<FeedKey, Arc<QuietStream>>,
    /// Fired by [`FeedChanged`].
    notifications: FeedSignals,
}

#[derive(Debug)]
struct QuietStream {
    /// The fields of an empty page.
    upto: Cursor,
    end: Cursor,
    watch: BegunWatch,
}

/// What a reader knew before it asked the owners.
#[derive(Debug)]
pub(super) struct BegunWatch {
    notification: FeedSignal,
    until: Mono,
    owners: Vec<(Shard, ShardLocation)>,
}

impl QuietFeeds {
    pub(super) fn new() -> Self {
        Self {
            streams: Cache::new(CACHE_CAPACITY),
            notifications: FeedSignals::default(),
        }
    }
}

impl Feed {
    /// Waits until a stream may have an item from `from` on, but at most for a minute.
    ///
    /// Returns `false` at once if the stream is not known to be quiet. In a cluster, it becomes quiet
    /// when [`follow`](Self::follow) finds nothing.
    #[boxed]
    pub async fn wait_while_quiet(&self, key: FeedKey, from: Option<Cursor>) -> bool {
        let node = &self.0.node;
        if node.ownership.is_alone() {
            let appended = node.store.feed_signals().next(key);
            let page = node.store.feed(&FeedQuery::positions(key)).await;
            let is_quiet = page.is_ok_and(|page| page.end <= from.unwrap_or_default());
            if is_quiet {
                timeout(QUIET_FOR, appended.fired()).await.ok();
            }
            return is_quiet;
        }
        let Some(quiet) = self.quiet_stream(key, from) else {
            return false;
        };
        let (watch, mut moves) = (&quiet.watch, node.ownership.changed());
        while watch.has_same_owners(&node.ownership) {
            tokio::select! {
                biased;
                () = watch.notification.fired() => break,
                () = sleep(watch.until.since(node.clock.mono())) => break,
                () = moves.changed() => {}
            }
        }
        true
    }

    /// Returns an empty page if the owners have promised to report the next item.
    pub(super) fn quiet_page(&self, query: &FeedQuery) -> Option<ChangePage<FeedItem>> {
        let quiet = self.quiet_stream(query.key, query.from);
        quiet.map(|quiet| ChangePage::new(Vec::new(), query.from, quiet.upto, quiet.end))
    }

    pub(super) fn begin_watch(&self, key: FeedKey, shards: &[Shard]) -> BegunWatch {
        let node = &self.0.node;
        let owner = |shard: &Shard| (*shard, node.ownership.locate(*shard));
        BegunWatch {
            notification: self.0.quiet.notifications.next(key),
            until: node.clock.mono() + QUIET_FOR,
            owners: shards.iter().map(owner).collect(),
        }
    }

    /// Remembers a stream as quiet if no owner had an item, so that each has begun a watch.
    pub(super) fn end_watch(
        &self,
        watch: BegunWatch,
        query: &FeedQuery,
        page: &ChangePage<FeedItem>,
    ) {
        let (upto, end) = (page.upto, page.end);
        if end <= query.from.unwrap_or_default() {
            let quiet = Arc::new(QuietStream { upto, end, watch });
            self.0.quiet.streams.insert_written(query.key, quiet);
        }
    }

    fn quiet_stream(&self, key: FeedKey, from: Option<Cursor>) -> Option<Arc<QuietStream>> {
        let (node, quiet) = (&self.0.node, self.0.quiet.streams.get(&key)?);
        let is_quiet = quiet.end <= from.unwrap_or_default()
            && !quiet.watch.notification.has_fired()
            && node.clock.mono() < quiet.watch.until
            && quiet.watch.has_same_owners(&node.ownership);
        is_quiet.then_some(quiet)
    }
}

impl BegunWatch {
    fn has_same_owners(&self, ownership: &Ownership) -> bool {
        let mut owners = self.owners.iter();
        owners.all(|(shard, owner)| ownership.locate(*shard) == *owner)
    }
}

owner_request!(
    /// Tells a node that streams are no longer quiet.
    pub struct FeedChanged {
        pub keys: Vec<FeedKey>,
    }

    #[number(155)]
    #[retry(Always)]
    async fn execute(self, feed: &Feed) -> Result<(), StoreError> {
        feed.0.quiet.notifications.fire(&self.keys);
        Ok(())
    }
);

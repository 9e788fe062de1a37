//! Streams without new items. Their readers call no other node: the owners notify them.
//!
//! An owner that has nothing for a reader keeps a *watch*, and checks it in memory. The node of the
//! reader answers by itself until an owner notifies it, a shard moves, or [`QUIET_FOR`] has passed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;
use zajil_actors_runtime::cache::{Cache, CacheVersion};
use zajil_actors_runtime::retry::retry;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_cluster::ShardLocation;
use zajil_model::id::Shard;
use zajil_model::lease::NodeId;
use zajil_model::time::Mono;
use zajil_storage::{ChangePage, Cursor, FeedItem, FeedKey, FeedQuery, StoreError};

use super::Feed;
use super::owners::{RETRY_DELAY, ask_node};

/// Time after which a reader asks the owners again, and they forget it. It limits the delay if an
/// owner cannot reach the node of the reader.
const QUIET_FOR: Duration = Duration::from_secs(60);

/// Interval at which an owner checks its watches: the delay of the first item after a quiet time.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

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
    /// Watches of this node as an owner. `None` while no task checks them.
    watches: Mutex<Option<Watches>>,
}

/// By the node to notify, and the stream.
type Watches = BTreeMap<(NodeId, FeedKey), Arc<Watch>>;

#[derive(Debug)]
struct QuietStream {
    /// The fields of an empty page.
    upto: Cursor,
    end: Cursor,
    until: Mono,
    owners: Vec<(Shard, ShardLocation)>,
}

/// What a reader knew before it asked the owners.
pub(super) struct BegunWatch {
    version: CacheVersion,
    until: Mono,
    owners: Vec<(Shard, ShardLocation)>,
}

#[derive(Debug)]
struct Watch {
    /// Asks for the end of the stream in the watched shards.
    query: FeedQuery,
    /// The end that the reader knows.
    end: Cursor,
    /// The list that the reader got, if this node keeps it.
    account_shards: Option<Arc<[Shard]>>,
    until: Mono,
}

impl QuietFeeds {
    pub(super) fn new() -> Self {
        Self {
            streams: Cache::new(CACHE_CAPACITY),
            watches: Mutex::default(),
        }
    }
}

/// The side of the reader.
impl Feed {
    /// Returns an empty page if the owners have promised to report the next item.
    pub(super) fn quiet_page(&self, query: &FeedQuery) -> Option<ChangePage<FeedItem>> {
        let (node, quiet) = (&self.0.node, self.0.quiet.streams.get(&query.key)?);
        let mut owners = quiet.owners.iter();
        let is_quiet = quiet.end <= query.from.unwrap_or_default()
            && node.clock.mono() < quiet.until
            && owners.all(|(shard, owner)| node.ownership.locate(*shard) == *owner);
        is_quiet.then(|| ChangePage::new(Vec::new(), query.from, quiet.upto, quiet.end))
    }

    pub(super) fn begin_watch(&self, shards: &[Shard]) -> BegunWatch {
        let node = &self.0.node;
        let owner = |shard: &Shard| (*shard, node.ownership.locate(*shard));
        BegunWatch {
            version: self.0.quiet.streams.version(),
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
        if page.end <= query.from.unwrap_or_default() {
            let quiet = Arc::new(QuietStream {
                upto: page.upto,
                end: page.end,
                until: watch.until,
                owners: watch.owners,
            });
            let streams = &self.0.quiet.streams;
            streams.insert_read(watch.version, query.key, quiet);
        }
    }
}

/// The side of the owner.
impl Feed {
    /// Notifies a node when a stream in the shards of the query grows beyond `end`, or the account
    /// gets another shard.
    pub(super) fn watch(
        &self,
        watcher: NodeId,
        (query, end): (&FeedQuery, Cursor),
        account_shards: Option<Arc<[Shard]>>,
    ) {
        let shards = query.shards.clone().unwrap_or_default();
        let watch = Arc::new(Watch {
            query: FeedQuery::positions(query.key).in_shards(shards),
            end,
            account_shards,
            until: self.0.node.clock.mono() + QUIET_FOR,
        });
        let mut watches = self.0.quiet.watches.lock();
        if watches.is_none() {
            self.0.node.duties.spawn(self.clone().check_watches());
        }
        let watches = watches.get_or_insert_default();
        let former = watches.insert((watcher, query.key), Arc::clone(&watch));
        // Another reader of that node may rely on the former watch, which is due.
        if former.is_some_and(|former| !former.is_like(&watch)) {
            self.0
                .node
                .duties
                .spawn(self.clone().notify(watcher, vec![query.key]));
        }
    }

    /// Checks the watches until none is left.
    async fn check_watches(self) {
        loop {
            sleep(CHECK_INTERVAL).await;
            let Some(watches) = self.open_watches() else {
                return;
            };
            let mut due: BTreeMap<NodeId, Vec<FeedKey>> = BTreeMap::new();
            for ((watcher, key), watch) in watches {
                if self.is_due(&watch).await {
                    due.entry(watcher).or_default().push(key);
                    let mut watches = self.0.quiet.watches.lock();
                    watches.get_or_insert_default().remove(&(watcher, key));
                }
            }
            for (watcher, keys) in due {
                self.0.node.duties.spawn(self.clone().notify(watcher, keys));
            }
        }
    }

    /// Removes expired watches, and returns the others. `None` tells the task to end.
    fn open_watches(&self) -> Option<Watches> {
        let (mut watches, now) = (self.0.quiet.watches.lock(), self.0.node.clock.mono());
        watches.as_mut()?.retain(|_, watch| now < watch.until);
        watches.take_if(|watches| watches.is_empty());
        watches.clone()
    }

    async fn is_due(&self, watch: &Watch) -> bool {
        let (account, shards) = (watch.query.key.account, watch.account_shards.as_deref());
        if shards.is_some_and(|shards| !self.is_kept(account, shards)) {
            return true;
        }
        let page = self.0.node.store.feed(&watch.query).await;
        !page.is_ok_and(|page| page.end <= watch.end)
    }

    /// Tries until the watcher would ask again anyway.
    async fn notify(self, watcher: NodeId, keys: Vec<FeedKey>) {
        let until = self.0.node.clock.mono() + QUIET_FOR;
        let attempt = || async {
            let request = FeedChanged { keys: keys.clone() };
            let is_late = self.0.node.clock.mono() >= until;
            (is_late || ask_node(&self, watcher, request).await == Ok(Some(()))).then_some(())
        };
        retry(RETRY_DELAY, attempt).await;
    }
}

impl Watch {
    fn is_like(&self, other: &Self) -> bool {
        (&self.query, self.end, &self.account_shards)
            == (&other.query, other.end, &other.account_shards)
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
        for key in &self.keys {
            feed.0.quiet.streams.forget(key);
        }
        Ok(())
    }
);

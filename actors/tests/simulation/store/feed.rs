//! Change feed over the shards of one simulated process. It uses the code of the CQL store to merge
//! the changes of the shards.

use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_model::id::{AccountId, Shard};
use zajil_model::time::Clock as _;
use zajil_storage::{
    ChangeFeed, ChangePage, Cursor, FeedItem, FeedKey, FeedQuery, FeedSignals, FeedStream,
    StoreError,
};
use zajil_storage_engines::cql::LogClock;
use zajil_storage_engines::cql::feed::{FeedSource, advance_logs, merge_changes};
use zajil_tasks::boxed;

use super::NodeStore;
use super::owned_log::OwnedLog;
use crate::database::log_of;

struct ShardFeed<'a> {
    store: &'a NodeStore,
    shard: Shard,
    owned: Arc<OwnedLog>,
}

#[boxed]
impl FeedSource for ShardFeed<'_> {
    fn log(&self) -> &LogClock {
        &self.owned.log
    }

    fn feed_end(&self, key: FeedKey) -> Cursor {
        self.owned.feed_end(key)
    }

    async fn extend_log(&self) -> Result<(), StoreError> {
        self.store.raise_log(self.shard, &self.owned).await
    }

    async fn items(&self, query: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>, StoreError> {
        self.store.cold().await?;
        self.owned.items(query)
    }
}

#[boxed]
impl ChangeFeed for NodeStore {
    fn feed_signals(&self) -> &FeedSignals {
        &self.0.feed_signals
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>, StoreError> {
        self.0.read_streams.lock().insert(query.key);
        let shards = self.feed_sources(query.shards.as_deref())?;
        merge_changes(&shards, (&self.0.seen_tick, self.0.clock.now()), query).await
    }

    async fn advance_logs(&self, shards: Option<&[Shard]>, record: u64) -> Result<(), StoreError> {
        advance_logs(&self.feed_sources(shards)?, &self.0.seen_tick, record).await
    }

    fn shards_with_feed(&self, account: AccountId) -> Vec<Shard> {
        let has_items = |owned: &OwnedLog| {
            let ends = FeedStream::ALL.map(|stream| owned.feed_end(stream.of(account)));
            ends != [Cursor::default(); 2]
        };
        let shards = self.0.shards.lock();
        let with_items = shards.iter().filter(|(_, owned)| has_items(owned));
        with_items.map(|(shard, _)| *shard).collect()
    }
}

impl NodeStore {
    /// Fires the signals of the streams that have items from the position `first` on.
    pub(super) fn fire_signals(&self, owned: &OwnedLog, first: u64) {
        let mut keys = Vec::from_iter(self.0.read_streams.lock().iter().copied());
        keys.retain(|key| owned.feed_end(*key).record >= first);
        self.0.feed_signals.fire(&keys);
    }

    fn feed_sources(&self, shards: Option<&[Shard]>) -> Result<Vec<ShardFeed<'_>>, StoreError> {
        let served = self.0.shards.lock();
        let all: Vec<Shard> = served.keys().copied().collect();
        let source = |shard: &Shard| {
            let owned = served.get(shard).ok_or(StoreError::NotOpen(*shard))?;
            Ok(ShardFeed {
                store: self,
                shard: *shard,
                owned: Arc::clone(owned),
            })
        };
        let logs = BTreeSet::from_iter(shards.unwrap_or(&all).iter().copied().map(log_of));
        logs.iter().map(source).collect()
    }
}

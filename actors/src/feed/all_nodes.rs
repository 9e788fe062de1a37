//! Statuses of an account from all nodes, as version 0.2 reads them. A cluster does this until it
//! begins format 3. Every read advances all logs to the clock, and needs an owner of every shard.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use zajil_cluster::ShardLocation;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{AccountId, SHARD_BITS, Shard, Tick};
use zajil_model::lease::NodeId;
use zajil_model::time::Timestamp;
use zajil_storage::{ChangePage, Cursor, FeedQuery, FeedStream, StoreError};

use super::events::EventCursor;
use super::owned_shards::OwnedShards;
use super::owners::{MAX_ATTEMPTS, RETRY_DELAY, ask_node, merge_pages};
use super::{Feed, FeedCursor};
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// Reads status changes of an account in shards that the called node owns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadChanges {
    pub account: AccountId,
    #[serde(rename = "after")]
    pub from: Option<Cursor>,
    pub limit: usize,
}

impl OwnerRequest for ReadChanges {
    const METHOD: Method = Method(102);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// The changes, and the shards that they cover: those that the node owned during the whole
    /// read.
    type Response = Result<(ChangePage, Vec<u16>), StoreError>;
    type Owner = Feed;

    async fn execute(self, feed: &Feed) -> Self::Response {
        let node = &feed.0.node;
        let (before, now) = (OwnedShards::all(node), node.clock.now());
        let record = Tick::at(now).0 << SHARD_BITS;
        node.store.advance_logs(None, record).await?;
        let page = node.store.changes(self.account, self.from, self.limit);
        let mut page = page.await?;
        page.clock = Some(now);
        if page.changes.len() >= self.limit {
            // The caller cannot see that the page was full, because changes are removed below.
            page.upto = page.next.unwrap_or(page.upto).min(page.upto);
        }
        // The changes of other shards may come from appends that do not count.
        let owned: BTreeSet<Shard> = before.still_owned(node).collect();
        page.changes
            .retain(|(_, change)| owned.contains(&change.id.issuing_shard()));
        Ok((page, owned.into_iter().map(Shard::number).collect()))
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

impl Feed {
    pub(super) async fn statuses_of_all_nodes(
        &self,
        query: &FeedQuery,
    ) -> Result<ChangePage, StoreError> {
        let (account, from, limit) = (query.key.account, query.from, query.limit);
        let request = ReadChanges {
            account,
            from,
            limit,
        };
        let mut page = ChangePage::incomplete(from);
        for _ in 0..MAX_ATTEMPTS {
            let (pages, is_complete) = self.ask_all_nodes(&request).await?;
            let clock = pages.iter().filter_map(|page| page.clock).min();
            if is_complete {
                page = merge_pages(pages, query);
                return Ok(ChangePage { clock, ..page });
            }
            page.clock = clock;
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Ok(page)
    }

    pub(super) async fn end_on_all_nodes(
        &self,
        account: AccountId,
    ) -> Result<FeedCursor, StoreError> {
        let query = FeedQuery::positions(FeedStream::Statuses.of(account));
        let page = self.statuses_of_all_nodes(&query).await?;
        match page.clock.filter(|_| page.is_complete()) {
            Some(clock) => Ok(FeedCursor {
                statuses: Some(page.upto),
                events: Some(EventCursor::at(clock)),
            }),
            None => Err(StoreError::NotOpen(account.shard())),
        }
    }

    /// Returns the earliest time among the nodes that respond.
    pub(super) async fn slowest_clock(&self, account: AccountId) -> Result<Timestamp, StoreError> {
        let request = ReadChanges {
            account,
            from: Some(Cursor::BEHIND_ALL),
            limit: 1,
        };
        let (pages, _) = self.ask_all_nodes(&request).await?;
        let clocks = pages.iter().filter_map(|page| page.clock);
        Ok(clocks.fold(self.0.node.clock.now(), Timestamp::min))
    }

    /// Sends a request to all nodes with shards. Each returns a result and the shards that it
    /// covers. Returns the results, and whether they cover all shards.
    pub(super) async fn ask_all_nodes<T, Q>(
        &self,
        request: &Q,
    ) -> Result<(Vec<T>, bool), StoreError>
    where
        Q: OwnerRequest<Owner = Self, Response = Result<(T, Vec<u16>), StoreError>> + Clone,
    {
        let asked = owners_of_all_shards(&self.0.node).into_iter();
        let asked = asked.map(|owner| ask_node(self, owner, request.clone()));
        let (mut results, mut covered) = (Vec::new(), BTreeSet::new());
        for response in join_all(asked).await {
            if let Some((result, shards)) = response? {
                results.push(result);
                covered.extend(shards);
            }
        }
        let is_complete = covered.len() >= usize::from(self.0.node.ownership.shards());
        Ok((results, is_complete))
    }
}

fn owners_of_all_shards(node: &NodeContext) -> BTreeSet<NodeId> {
    let others = Shard::all().filter_map(|shard| match node.ownership.locate(shard) {
        ShardLocation::Remote(owner, _) => Some(owner),
        ShardLocation::Local(_) | ShardLocation::Moving | ShardLocation::Unowned => None,
    });
    others.chain([node.ownership.node()]).collect()
}

//! Status changes of an account, read from all nodes and merged.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_cluster::{Ownership, ShardLocation};
use zajil_model::id::{AccountId, Shard};
use zajil_model::lease::NodeId;
use zajil_model::time::Clock;
use zajil_storage::{ChangePage, Cursor, MessageQueries, StatusChange, StoreError};

use super::RoutedStore;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

/// Maximum number of attempts to read the changes of all shards. All attempts together take as long
/// as a planned handover.
const MAX_FEED_ATTEMPTS: usize = 8;

/// Delay between two attempts.
const FEED_RETRY_DELAY: Duration = Duration::from_millis(250);

/// Reads status changes of an account in shards that the called node owns.
#[derive(Debug, Serialize, Deserialize)]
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
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        read_local_changes((&node.ownership, &*node.clock), node.store.as_ref(), &self).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

impl RoutedStore {
    /// Returns a page of the changes in all shards. If even one shard has no owner, the page
    /// contains no changes of any shard, and `upto` is the lowest cursor.
    pub(super) async fn feed(&self, request: &ReadChanges) -> Result<ChangePage, StoreError> {
        let mut incomplete = ChangePage::default();
        for _ in 0..MAX_FEED_ATTEMPTS {
            let page = self.read_all_changes(request).await?;
            if page.upto > Cursor::default() {
                return Ok(page);
            }
            tokio::time::sleep(FEED_RETRY_DELAY).await;
            incomplete = page;
        }
        Ok(incomplete)
    }

    /// Like [`Self::feed`], but makes only one attempt.
    async fn read_all_changes(&self, request: &ReadChanges) -> Result<ChangePage, StoreError> {
        let ownership = self.shard_router.ownership();
        let nodes: BTreeSet<NodeId> = Shard::all()
            .filter_map(|shard| match ownership.locate(shard) {
                ShardLocation::Remote(node, _) => Some(node),
                ShardLocation::Local(_) | ShardLocation::Moving | ShardLocation::Unowned => None,
            })
            .collect();
        let others = nodes.into_iter().map(|node| async move {
            let response = self
                .shard_router
                .call_node(node, request, READ_TIMEOUT)
                .await;
            response.unwrap_or(Err(StoreError::NotOpen(Shard::of(0))))
        });
        let local = read_local_changes((ownership, &*self.clock), self.inner.as_ref(), request);
        let (local, others) = tokio::join!(local, join_all(others));
        let (mut covered, mut clock) = (Vec::new(), None);
        let mut end = Cursor {
            record: u64::MAX,
            within: u32::MAX,
        };
        let mut changes = BTreeMap::new();
        for part in others.into_iter().chain([local]) {
            let (page, shards) = match part {
                Ok(part) => part,
                Err(StoreError::NotOpen(_)) => continue,
                Err(error) => return Err(error),
            };
            covered.extend(shards);
            clock = clock.into_iter().chain(page.clock).min();
            // A full page is complete only up to its last change.
            let full = page.changes.len() >= request.limit;
            let page_end = page.next.filter(|_| full).unwrap_or(page.upto);
            end = end.min(page_end);
            changes.extend(page.changes);
        }
        covered.sort_unstable();
        covered.dedup();
        if covered.len() < usize::from(ownership.shards()) {
            // Return no changes at all. The missing shards may have older changes, which a reader
            // would miss if it continued behind the changes of the other shards.
            return Ok(ChangePage {
                next: request.from,
                clock,
                ..ChangePage::default()
            });
        }
        let changes: Vec<_> = changes
            .into_iter()
            .take_while(|(cursor, _)| *cursor < end)
            .take(request.limit)
            .collect();
        let next = changes.last().map(|(cursor, _)| Cursor {
            record: cursor.record,
            within: cursor.within + 1,
        });
        Ok(ChangePage {
            changes,
            next: next.or(request.from),
            upto: end,
            clock,
        })
    }
}

/// Returns the changes of an account on this node, and the shards that they cover: those that this
/// node owned during the whole read, under a lease that is still valid. The changes of other shards
/// are left out, because they may come from appends that do not count.
async fn read_local_changes(
    (ownership, clock): (&Ownership, &dyn Clock),
    store: &dyn MessageQueries,
    request: &ReadChanges,
) -> Result<(ChangePage, Vec<u16>), StoreError> {
    let local_shards = || {
        let shards = Shard::all().map(|shard| (shard, ownership.locate(shard)));
        shards.filter(|(_, location)| matches!(location, ShardLocation::Local(_)))
    };
    let before: Vec<(Shard, ShardLocation)> = local_shards().collect();
    let (account, from) = (request.account, request.from);
    let mut page = store.changes(account, from, request.limit).await?;
    page.clock = Some(clock.now());
    let now = clock.mono();
    let is_still_owned = |(shard, location): &&(Shard, ShardLocation)| {
        let counts = matches!(
            location,
            ShardLocation::Local(epoch) if ownership.may_answer_for(*shard, *epoch, now)
        );
        counts && ownership.locate(*shard) == *location
    };
    let owned = before.iter().filter(is_still_owned);
    // `is_owned` needs the numbers in ascending order. `Shard::all` returns them in this order.
    let owned: Vec<u16> = owned.map(|(shard, _)| shard.number()).collect();
    if page.changes.len() >= request.limit {
        // The page is full, so later changes are missing. Report this in `upto`: the caller cannot
        // see that the page was full, because changes are removed below.
        page.upto = page.next.unwrap_or(page.upto).min(page.upto);
    }
    // Other nodes return the changes of the shards that they own.
    let is_owned = |change: &StatusChange| {
        let shard = change.id.issuing_shard();
        owned.binary_search(&shard.number()).is_ok()
    };
    page.changes.retain(|(_, change)| is_owned(change));
    Ok((page, owned))
}

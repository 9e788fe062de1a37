//! The newest batches of each account, which tell how far back replies must search for their rows.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::batch::{BatchRecord, MAX_BATCH_AGE};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::store::BATCHES;

/// Number of batches that are read to spare a group of replies the search for their rows.
const RECENT_BATCHES: usize = 16;

/// Accounts that get replies within seconds of each other, with about 50 kB each.
const CACHED_ACCOUNTS: usize = 256;

/// Rows and their batch may be created on nodes whose clocks differ by this much.
const CLOCK_SKEW: Duration = Duration::from_secs(300);

#[derive(Debug)]
pub struct RecentBatches(ReadCache<AccountId, Arc<[BatchRecord]>>);

impl RecentBatches {
    pub fn new(node: &NodeContext) -> Self {
        Self(ReadCache::new(
            CACHED_ACCOUNTS,
            Lifetime::SETTINGS,
            &node.clock,
            &node.tasks,
        ))
    }

    /// Returns a time before which no row was created that an instance has sent after `since`.
    /// `None` if it has certainly sent none.
    #[boxed]
    pub async fn rows_from(
        &self,
        node: &NodeContext,
        instance: &Instance,
        since: Timestamp,
    ) -> Result<Option<Timestamp>, StoreError> {
        let read = || {
            let (store, scan) = (
                Arc::clone(&node.store),
                BATCHES.scan(instance.account).reversed(),
            );
            async move {
                scan.page(&*store, RECENT_BATCHES)
                    .await
                    .map(Arc::<[BatchRecord]>::from)
            }
        };
        // A cached time also covers later batches. Only their absence can be outdated.
        let from = |newest: Arc<[BatchRecord]>| rows_from(&newest, instance.id, since);
        if self.0.peek(&instance.account).and_then(from).is_some() {
            return self.0.get(&instance.account, read).await.map(from);
        }
        let newest = read().await?;
        self.0.set(instance.account, Arc::clone(&newest));
        Ok(from(newest))
    }
}

fn rows_from(newest: &[BatchRecord], instance: InstanceId, since: Timestamp) -> Option<Timestamp> {
    let oldest_possible = since - MAX_BATCH_AGE;
    if newest
        .get(RECENT_BATCHES - 1)
        .is_some_and(|record| record.life().created_at > oldest_possible)
    {
        return Some(oldest_possible);
    }
    // Drafts count, too, because they may have started since they were read.
    let own = newest.iter().filter(|record| {
        record.life().ended_at.is_none_or(|at| at >= since)
            && record
                .senders
                .iter()
                .any(|sender| sender.instance == instance)
    });
    own.map(|record| record.life().created_at - CLOCK_SKEW)
        .min()
}

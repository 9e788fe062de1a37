//! Counts the messages of batches that have not started, because statistics must not show them as
//! backlog.

use rustc_hash::FxHashMap;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::message::lifecycle::Status;
use zajil_storage::{StoreError, Totals, TotalsFilter};
use zajil_tasks::{boxed, join_all};

use super::listing::CONCURRENT_READS;
use crate::Batches;
use crate::definition::store;

impl Batches {
    /// Returns how many messages wait for the start of their batch, by instance. Counts only the
    /// instances and days of `filter`.
    #[boxed]
    pub async fn draft_messages(
        &self,
        account: AccountId,
        filter: &TotalsFilter,
    ) -> Result<FxHashMap<InstanceId, u64>, StoreError> {
        let mut drafts = self.unfinished(account).await?;
        drafts.retain(|record| record.life().state == BatchState::Draft);
        let mut messages: FxHashMap<InstanceId, u64> = FxHashMap::default();
        for drafts in drafts.chunks(CONCURRENT_READS) {
            let counts = drafts.iter().map(|draft| self.draft_totals(draft, filter));
            for totals in join_all(counts).await {
                for (instance, counts) in totals?.by_instance {
                    *messages.entry(instance).or_default() += counts[Status::Pending as usize];
                }
            }
        }
        Ok(messages)
    }

    /// Returns whether a batch is a draft, or was cancelled as one. The id may be that of a bulk.
    #[boxed]
    pub async fn never_started(&self, account: AccountId, id: BatchId) -> Result<bool, StoreError> {
        let record = store::BATCHES.row(account, id).get(self.store()).await?;
        Ok(record.is_some_and(|record| record.life().started_at.is_none()))
    }

    async fn draft_totals(
        &self,
        draft: &BatchRecord,
        filter: &TotalsFilter,
    ) -> Result<Totals, StoreError> {
        let mut own = TotalsFilter::of_batch(draft);
        own.instances
            .retain(|instance| filter.instances.contains(instance));
        (own.from, own.to) = (filter.from, filter.to);
        self.0.ports.queries.totals(own).await
    }
}

//! Counts the messages of batches that have not started, because statistics must not show them as
//! backlog.

use futures_util::future::join_all;
use rustc_hash::FxHashMap;
use zajil_model::batch::BatchState;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::lifecycle::Status;
use zajil_storage::{StoreError, Totals, TotalsFilter};

use super::{Batches, store};

/// Maximum number of unfinished batches that are read for an account. If there are more, only the
/// newest are read. Each batch takes up to two reads of the store. Accounts have few unfinished
/// batches, because a batch is cancelled after 37 days.
const MAX_UNFINISHED: usize = 1_000;

/// Number of batches that are read at the same time.
const READ_BATCH_SIZE: usize = 32;

impl Batches {
    /// Returns how many messages wait for the start of their batch, by instance. Counts only the
    /// instances and days of `filter`.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn draft_messages(
        &self,
        account: AccountId,
        filter: &TotalsFilter,
    ) -> Result<FxHashMap<InstanceId, u64>, StoreError> {
        let unfinished = self.unfinished(account).await?;
        let mut messages: FxHashMap<InstanceId, u64> = FxHashMap::default();
        for batches in unfinished.chunks(READ_BATCH_SIZE) {
            let counts = batches
                .iter()
                .map(|batch| self.draft_totals(account, *batch, filter));
            for totals in join_all(counts).await {
                for (instance, counts) in totals?.by_instance {
                    *messages.entry(instance).or_default() += counts[Status::Pending as usize];
                }
            }
        }
        Ok(messages)
    }

    pub(super) async fn unfinished(&self, account: AccountId) -> Result<Vec<BatchId>, StoreError> {
        // The scan returns the oldest batches first.
        let (mut batches, mut scan) = (Vec::new(), store::ACTIVE.scan(()));
        while let Some(active) = store::next_active(self.store(), &mut scan).await? {
            let own = active.into_iter().filter(|(owner, _)| *owner == account);
            batches.extend(own.map(|(_, batch)| batch));
            batches.drain(..batches.len().saturating_sub(MAX_UNFINISHED));
        }
        Ok(batches)
    }

    /// Counts the messages of a batch if it is a draft. Otherwise returns 0.
    async fn draft_totals(
        &self,
        account: AccountId,
        batch: BatchId,
        filter: &TotalsFilter,
    ) -> Result<Totals, StoreError> {
        let record = match store::BATCHES.row(account, batch).get(self.store()).await {
            // Skip a damaged row, so that the account still gets the totals of its other batches.
            Err(StoreError::Corrupt { .. }) => None,
            stored => stored?,
        };
        let Some(draft) = record.filter(|record| record.life.state == BatchState::Draft) else {
            return Ok(Totals::default());
        };
        let mut own = draft.totals_filter();
        own.instances
            .retain(|instance| filter.instances.contains(instance));
        (own.from, own.to) = (filter.from, filter.to);
        self.0.ports.queries.totals(own).await
    }
}

//! Lists of batches by state, and their counts. None of these starts the actor of a batch.

use zajil_model::batch::BatchState;
use zajil_model::id::{AccountId, BatchId};
use zajil_storage::{StatusCounts, StoreError};

use super::{BatchRecord, Batches, store};

/// Batches that one page reads in search of a state, so that its time does not grow with their number.
const MAX_SEARCHED: usize = 1_000;

impl Batches {
    /// Returns up to `limit` batches below an id, newest first, and the id below which more may follow.
    pub async fn page(
        &self,
        account: AccountId,
        state: Option<BatchState>,
        below: Option<BatchId>,
        limit: usize,
    ) -> Result<(Vec<BatchRecord>, Option<BatchId>), StoreError> {
        let read = if state.is_some() {
            MAX_SEARCHED
        } else {
            limit + 1
        };
        let mut records = store::BATCHES
            .scan(account)
            .reversed()
            .after(below)
            .page(self.store(), read)
            .await?;
        let mut next = records.get(read - 1).map(|last| last.id);
        records.retain(|it| state.is_none_or(|state| it.life.state == state));
        if records.len() > limit {
            records.truncate(limit);
            next = records.last().map(|last| last.id);
        }
        Ok((records, next))
    }

    /// Returns the newest batches that are running, paused, or wait for their start time.
    pub async fn under_way(
        &self,
        account: AccountId,
        limit: usize,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let (mut ids, mut records) = (self.unfinished(account).await?, Vec::new());
        while records.len() < limit
            && let Some(id) = ids.pop()
        {
            let record = store::BATCHES.row(account, id).get(self.store()).await?;
            records.extend(record.filter(|it| match it.life.state {
                BatchState::Draft => it.start_at.is_some(),
                state => matches!(state, BatchState::Running | BatchState::Paused),
            }));
        }
        Ok(records)
    }

    pub async fn counts(&self, record: &BatchRecord) -> Result<StatusCounts, StoreError> {
        Ok(self
            .0
            .ports
            .queries
            .totals(record.totals_filter())
            .await?
            .all)
    }
}

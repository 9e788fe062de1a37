//! Keeps the totals and the charges of batches for the time after their messages.
//!
//! The store counts messages as long as it has them. Shortly before retention deletes the first
//! message of a batch, the counts are copied to a row, which exports and carry-overs also take.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable};
use zajil_model::batch::BatchRecord;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::time::Timestamp;
use zajil_storage::{StoreError, Table, Totals, TotalsFilter};
use zajil_tasks::boxed;

use crate::Batches;
use crate::definition::store::BATCHES;
use crate::rows::counts::unsettled;
use crate::types::BatchError;

pub const TOTALS: TypedTable<BatchId, (), KeptTotals> = TypedTable::new(
    Table::Batches,
    "totals of a batch",
    Kept::With(&BATCHES.declaration),
    Personal::No,
)
.prefixed("totals");

/// The batch up to which all totals of an account are copied.
pub const COPIED: TypedTable<AccountId, (), BatchId> = TypedTable::plain(
    Table::Meta,
    "last batch with copied totals",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("totals");

#[derive(Debug, Serialize, Deserialize)]
pub struct KeptTotals {
    pub own: Totals,
    /// Each row with its best outcome among the retries, if the batch has any.
    pub(crate) with_retries: Option<Totals>,
    /// The same among all attempts.
    pub(crate) with_attempts: Option<Totals>,
}

impl Batches {
    /// Counts the messages of a batch, including those that retention has deleted.
    #[boxed]
    pub async fn totals(&self, record: &BatchRecord) -> Result<Totals, StoreError> {
        let counted = self
            .0
            .ports
            .queries
            .totals(TotalsFilter::of_batch(record))
            .await?;
        let kept = self.kept_totals(record, &counted).await?;
        Ok(kept.map_or(counted, |kept| kept.own))
    }

    /// Returns those of some batches that the account has, in no order.
    #[boxed]
    pub async fn records(
        &self,
        account: AccountId,
        ids: Vec<BatchId>,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let found = BATCHES.scan(account).at(self.store(), ids).await?;
        Ok(found.into_iter().map(|(_, record)| record).collect())
    }

    /// Returns the copied totals of a batch if they have more messages than were `counted`.
    pub(crate) async fn kept_totals(
        &self,
        record: &BatchRecord,
        counted: &Totals,
    ) -> Result<Option<KeptTotals>, StoreError> {
        if self.0.ports.clock.now() < record.life().times_out_at() {
            return Ok(None);
        }
        let kept = TOTALS.row(record.id, ()).get(self.store()).await?;
        Ok(kept.filter(|kept| kept.own.sum() > counted.sum()))
    }

    /// Copies the totals of the batches that were created before `until`.
    #[boxed]
    pub async fn keep_totals(
        &self,
        account: AccountId,
        until: Timestamp,
    ) -> Result<(), BatchError> {
        let (store, last) = (self.store(), COPIED.row(account, ()));
        let mut scan = BATCHES
            .scan(account)
            .after(last.get_if_intact(store).await?);
        let mut is_done = true;
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for batch in rows.iter().filter_map(|row| row.value().ok()) {
                // A batch that was created while the clock was ahead comes before older ones.
                is_done &= batch.life().created_at < until && self.copy_totals(&batch).await?;
                if is_done {
                    last.set(store, &batch.id).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns whether the totals are final. After a long stop, messages may still be unsettled.
    #[boxed]
    async fn copy_totals(&self, batch: &BatchRecord) -> Result<bool, BatchError> {
        let row = TOTALS.row(batch.id, ());
        let version = row.get_bytes(self.store()).await?;
        let own = self
            .0
            .ports
            .queries
            .totals(TotalsFilter::of_batch(batch))
            .await?;
        let is_final = unsettled(&own.all) == 0;
        let earlier = row.decode(&version).unwrap_or(None);
        let earlier = earlier.map(|kept| kept.own).unwrap_or_default();
        if own == earlier || own.sum() < earlier.sum() {
            return Ok(is_final);
        }
        let mut kept = KeptTotals {
            own,
            with_retries: None,
            with_attempts: None,
        };
        // This reads the messages, and a damaged one must not stop retention for ever.
        if let Err(error) = self.add_attempts(batch, &mut kept).await {
            tracing::warn!(batch = %batch.id, %error, "a campaign keeps its totals apart from those of its attempts");
        }
        // A conflict means that another node has done the same.
        self.store()
            .write(vec![row.replace(version, &kept)])
            .await?;
        Ok(is_final)
    }

    async fn add_attempts(
        &self,
        batch: &BatchRecord,
        kept: &mut KeptTotals,
    ) -> Result<(), BatchError> {
        if batch.retry_of.is_none() {
            kept.with_retries = self.retried(batch).await?.merged.as_deref().cloned();
        }
        let campaign = self.campaign(batch, &[]).await?;
        if campaign.members.len() > 1 {
            kept.with_attempts = Some(self.count_best_rows(&campaign).await?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &TOTALS.row(id(1), ()).key,
            Table::Batches,
            &[b"totals", ONE],
            &[],
        );
        assert_key(
            &COPIED.row(id(1), ()).key,
            Table::Meta,
            &[b"totals", ONE],
            &[],
        );
    }
}

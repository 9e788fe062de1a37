//! Finds the totals of messages that were deleted before any [days](super::kept) were copied.
//!
//! Up to version 0.6, only the totals of each batch outlive its messages. They count on the day on
//! which the batch was created.

use std::collections::BTreeMap;

use zajil_model::id::AccountId;
use zajil_model::reports::results::ResultCounts;
use zajil_model::time::Day;
use zajil_storage::TotalsFilter;
use zajil_storage::query::{Breakdown, Figures, Origin};
use zajil_storage::{StatusCounts, StoreError, Totals};
use zajil_tasks::boxed;

use super::Reports;
use super::kept::{EARLIER, EARLIER_SIMULATED, KEPT_DAYS};
use crate::batch::BatchRecord;
use crate::batch::definition::store::BATCHES;
use crate::batch::results::totals::TOTALS;
use crate::migration_record::{EARLIER_TOTALS, has_finished};
use crate::rows::SCAN_ROWS;

impl Reports {
    /// Makes the deleted messages of an account count. It copies no day after the last of those, so
    /// it needs no steady clock.
    #[boxed]
    pub async fn keep_earlier_totals_of(&self, account: AccountId) -> Result<(), StoreError> {
        let row = KEPT_DAYS.row(account, ());
        if row.get_if_intact(self.store()).await?.is_some() {
            return Ok(());
        }
        let earlier = self.deleted_by_earlier_version(account).await?;
        if let Some(&(last, _)) = earlier.keys().next_back() {
            self.keep_days(account, Day(last.0 + 1)).await?;
        }
        Ok(())
    }

    /// Returns what the totals of batches have and the store lacks, by day and bucket. After the
    /// migration, that is nothing for an account without kept days.
    #[boxed]
    pub(super) async fn deleted_by_earlier_version(
        &self,
        account: AccountId,
    ) -> Result<BTreeMap<(Day, u16), Breakdown>, StoreError> {
        let mut found = BTreeMap::<(Day, u16), Breakdown>::new();
        if has_finished(self.store(), EARLIER_TOTALS).await? {
            return Ok(found);
        }
        let mut scan = BATCHES.scan(account);
        while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in &rows {
                let Ok(batch) = row.value() else { continue };
                let kept = TOTALS.row(batch.id, ()).get_if_intact(self.store()).await?;
                let Some(kept) = kept else { continue };
                let stored = self
                    .node
                    .queries
                    .totals(TotalsFilter::of_batch(&batch))
                    .await?;
                if kept.own.sum() <= stored.sum() {
                    continue;
                }
                let day = batch.life().created_at.day();
                let bucket = if batch.is_simulated() {
                    EARLIER_SIMULATED
                } else {
                    EARLIER
                };
                let sum = found.entry((day, bucket)).or_default();
                sum.add(&deleted(&batch, &kept.own, &stored), &[day]);
            }
        }
        Ok(found)
    }
}

fn deleted(batch: &BatchRecord, kept: &Totals, stored: &Totals) -> Breakdown {
    let (day, mut breakdown) = (batch.life().created_at.day(), Breakdown::default());
    let stored_counts = BTreeMap::from_iter(stored.by_instance.iter().copied());
    for (instance, all) in &kept.by_instance {
        let left = stored_counts.get(instance).copied().unwrap_or_default();
        let counts: StatusCounts = std::array::from_fn(|at| all[at].saturating_sub(left[at]));
        let skipped = |totals: &Totals| totals.skipped.get(instance).copied().unwrap_or(0);
        let figures = Figures {
            counts,
            skipped: skipped(kept).saturating_sub(skipped(stored)),
            results: ResultCounts::default(),
        };
        if figures.total() > 0 {
            let key = (Some(*instance), day);
            breakdown.by_instance.insert(key, figures);
        }
    }
    // The results were not kept for each instance.
    let instance = match &kept.by_instance[..] {
        [(only, _)] => Some(*only),
        _ => None,
    };
    let mut results = kept.results.clone();
    results.remove_all(&stored.results);
    if !results.is_empty() {
        let figures = breakdown.by_instance.entry((instance, day)).or_default();
        figures.add_counted(&StatusCounts::default(), 0, &results);
    }
    let key = (Origin::Batch(batch.id), day);
    let sum = breakdown.by_origin.entry(key).or_default();
    for figures in breakdown.by_instance.values() {
        sum.add_all(figures);
    }
    breakdown
}

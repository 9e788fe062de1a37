//! Counts the rows of a batch together with its attempts: each row once, with its best outcome.

use std::collections::BTreeMap;

use zajil_model::failure_counts::{FailureCount, FailureCounts};
use zajil_model::results::ResultCounts;
use zajil_storage::{StatusCounts, StoreError};

use super::Campaign;
use crate::batch::{BatchView, Batches};

impl Batches {
    /// Replaces the figures in the view of a batch. If it shares rows with other batches, this reads
    /// all its rows, because the totals of the store do not know which messages belong together.
    pub async fn include_attempts(
        &self,
        view: &mut BatchView,
        campaign: &Campaign,
    ) -> Result<(), StoreError> {
        if campaign.members.len() == 1 {
            return Ok(());
        }
        let (mut by_instance, mut failures) = (BTreeMap::new(), FailureCounts::default());
        view.counts = StatusCounts::default();
        view.results = ResultCounts::default();
        view.held_back = 0;
        let mut pages = self.row_pages(campaign.batch(), None);
        while let Some(rows) = pages.next().await? {
            for best in campaign.best_of(&rows).await? {
                let (state, status) = (best.state, best.state.status as usize);
                let of_instance: &mut StatusCounts =
                    by_instance.entry(best.chunk.instance).or_default();
                of_instance[status] += 1;
                view.counts[status] += 1;
                view.held_back += u64::from(state.held_back);
                for result in state.results.all() {
                    view.results.add(result, 1);
                }
                if let Some(failure) = state.final_failure() {
                    failures.add(FailureCount {
                        failure,
                        count: 1,
                        example: best.id(),
                    });
                }
            }
        }
        view.by_instance = by_instance.into_iter().collect();
        view.failures = self.failures(&failures).await?;
        Ok(())
    }
}

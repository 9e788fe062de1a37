//! Counts the rows of a batch together with its attempts: each row once, with its best outcome.

use std::collections::BTreeMap;

use zajil_model::reports::failure_counts::FailureCount;
use zajil_storage::{StatusCounts, StoreError, Totals};
use zajil_tasks::boxed;

use super::Campaign;
use crate::Batches;
use crate::types::BatchView;

impl Batches {
    /// Replaces the figures in the view of a batch with those of all its attempts.
    #[boxed]
    pub async fn include_attempts(
        &self,
        view: &mut BatchView,
        campaign: &Campaign,
    ) -> Result<(), StoreError> {
        if campaign.members.len() == 1 {
            return Ok(());
        }
        let totals = self.count_best_rows(campaign).await?;
        let kept = self.kept_totals(campaign.batch(), &totals).await?;
        let totals = kept.map_or(totals, |kept| kept.with_attempts.unwrap_or(kept.own));
        self.replace_figures(view, &totals).await
    }

    #[boxed]
    pub async fn replace_figures(
        &self,
        view: &mut BatchView,
        totals: &Totals,
    ) -> Result<(), StoreError> {
        (view.counts, view.held_back) = (totals.all, totals.held_back);
        view.results.clone_from(&totals.results);
        view.charges_by_day.clone_from(&totals.charges_by_day);
        view.by_instance.clone_from(&totals.by_instance);
        view.skipped.clone_from(&totals.skipped);
        view.languages.clone_from(&totals.languages);
        view.failures = self.failures(&totals.failures).await?;
        Ok(())
    }

    /// Reads all rows of the batch, because the totals of the store do not know which messages
    /// belong together.
    pub(crate) async fn count_best_rows(&self, campaign: &Campaign) -> Result<Totals, StoreError> {
        let (mut totals, mut by_instance) = (Totals::default(), BTreeMap::new());
        let mut pages = self.row_pages(campaign.batch(), None);
        while let Some(rows) = pages.next().await? {
            let best_rows = campaign.best_of(&rows).await?;
            for (row, best) in rows.iter().zip(best_rows) {
                let (state, status) = (best.state, best.state.status as usize);
                let of_instance: &mut StatusCounts =
                    by_instance.entry(best.chunk.instance).or_default();
                of_instance[status] += 1;
                totals.all[status] += 1;
                if state.is_skipped() {
                    *totals.skipped.entry(best.chunk.instance).or_default() += 1;
                }
                totals.held_back += u64::from(state.held_back);
                for result in state.results.all() {
                    totals.results.add(result, 1);
                    if result.is_charge() {
                        let day = best.billed_on();
                        totals.charges_by_day.entry(day).or_default().add(result, 1);
                    }
                }
                // A follow-up can have other languages, so a row counts for its first one.
                if let Some(language) = row.chunk.queue.language() {
                    let sums = totals.languages.entry(language).or_default();
                    sums.counts[status] += 1;
                    sums.skipped += u64::from(state.is_skipped());
                    for result in state.results.all() {
                        sums.results.add(result, 1);
                    }
                }
                if let Some(failure) = state.final_failure() {
                    totals.failures.add(FailureCount {
                        failure,
                        count: 1,
                        example: best.id(),
                    });
                }
            }
        }
        totals.by_instance = by_instance.into_iter().collect();
        Ok(totals)
    }
}

//! A batch together with its retries, which the console shows as one campaign.
//!
//! Follow-ups are left out, because each is a campaign with a name and a text of its own. A retry
//! counts from its start, so that a failed message does not look mended by a mere draft.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_reading::BLOCK_ROWS;
use zajil_actors_runtime::cache::Cache;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::time::Mono;
use zajil_storage::{
    ListFilter, ListRequest, MessageQueries as _, MessageRecord, Totals, TotalsFilter,
};
use zajil_tasks::boxed;

use super::Campaign;
use crate::Batches;
use crate::rows::counts::unsettled;
use crate::types::BatchError;

/// To merge a batch with its retries, a node reads all its rows. No page should wait for more than
/// these, so the retries of a larger batch are shown separately.
const MAX_MERGED_ROWS: u64 = 100_000;

/// While the figures of a campaign change, they are counted again after this time for each of its
/// rows: after 0.1 s for 1,000 rows, and after 10 s for the largest merged campaign.
const PAUSE_PER_ROW: Duration = Duration::from_micros(100);

/// More campaigns with retries than the open pages of a node show. Each takes about a kilobyte.
const CACHED_CAMPAIGNS: usize = 1_000;

#[derive(Debug)]
pub struct Retried {
    /// The batch that is no retry.
    pub first: BatchRecord,
    /// Its retries and the retries of those, oldest first. Discarded drafts are left out.
    pub retries: Vec<BatchRecord>,
    /// Each row of the first batch with its best outcome. `None` without retries, and for a batch
    /// that is too large.
    pub merged: Option<Arc<Totals>>,
}

pub(crate) struct TotalsCache(Cache<BatchId, Arc<Counted>>);

struct Counted {
    /// The totals of the first batch and of each retry. The result holds as long as these do.
    parts: Vec<Totals>,
    at: Mono,
    merged: Option<Arc<Totals>>,
}

impl Default for TotalsCache {
    fn default() -> Self {
        Self(Cache::new(CACHED_CAMPAIGNS))
    }
}

impl Retried {
    /// Returns the retry that matters most now: a running one, or else a paused one or a draft.
    pub fn open_retry(&self) -> Option<&BatchRecord> {
        let open = self.retries.iter();
        open.filter(|retry| !retry.life().state.is_ended())
            .min_by_key(|retry| match retry.life().state {
                BatchState::Running => 0,
                BatchState::Paused => 1,
                _ => 2,
            })
    }

    fn started(&self) -> impl Iterator<Item = &BatchRecord> {
        let retries = self.retries.iter();
        let started = retries.filter(|retry| retry.life().started_at.is_some());
        std::iter::once(&self.first).chain(started)
    }
}

impl Batches {
    /// Finds the campaign to which a batch belongs, whether it is the first batch or a retry.
    #[boxed]
    pub async fn retried(&self, record: &BatchRecord) -> Result<Retried, BatchError> {
        let first = self.first_attempt(record.clone()).await?;
        let mut retries = self.retries_of(&first).await?;
        retries.retain(|retry| retry.life().started_at.is_some() || !retry.life().state.is_ended());
        let mut campaign = Retried {
            retries,
            first,
            merged: None,
        };
        if !campaign.retries.is_empty() {
            campaign.merged = Box::pin(self.merged_totals(&campaign)).await?;
        }
        Ok(campaign)
    }

    /// Returns the first batch of a campaign, and then all its retries, also discarded ones.
    #[boxed]
    pub async fn with_retries(&self, record: &BatchRecord) -> Result<Vec<BatchRecord>, BatchError> {
        let first = self.first_attempt(record.clone()).await?;
        let mut attempts = self.retries_of(&first).await?;
        attempts.insert(0, first);
        Ok(attempts)
    }

    /// Returns the batch that a retry repeats, through any number of retries, or the batch itself.
    #[boxed]
    pub async fn first_attempt(&self, mut batch: BatchRecord) -> Result<BatchRecord, BatchError> {
        while let Some(source) = batch.retry_of {
            match self.record(batch.account, source.batch).await {
                Err(BatchError::NotFound) => break,
                found => batch = found?,
            }
        }
        Ok(batch)
    }

    /// Returns up to `limit` messages that count for the rows of a campaign and are `wanted`, and the
    /// row of the first batch below which more may follow.
    pub async fn merged_rows(
        &self,
        retried: &Retried,
        wanted: impl Fn(&MessageRecord) -> bool + Send,
        mut before: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<MessageId>), BatchError> {
        let (campaign, mut found) = (self.read_retries(retried).await?, Vec::new());
        let filter = ListFilter {
            instances: retried.first.instances(),
            batch: Some(retried.first.id),
            ..ListFilter::default()
        };
        loop {
            let request = ListRequest::new(filter.clone(), before, BLOCK_ROWS);
            let page = self.shown().list(request).await?;
            let best = campaign.best_of(&page.messages).await?;
            for (row, best) in page.messages.iter().zip(best) {
                if wanted(&best) {
                    if found.len() == limit {
                        return Ok((found, before));
                    }
                    found.push(best);
                }
                before = Some(row.id());
            }
            before = page.next;
            if before.is_none() {
                return Ok((found, None));
            }
        }
    }

    async fn retries_of(&self, first: &BatchRecord) -> Result<Vec<BatchRecord>, BatchError> {
        let mut retries: Vec<BatchRecord> = Vec::new();
        // Only an ended batch can be retried.
        if !first.life().state.is_ended() || self.relatives(first).await?.retries().next().is_none()
        {
            return Ok(retries);
        }
        for member in self.members(first).await?.members {
            let is_known = |id| id == first.id || retries.iter().any(|retry| retry.id == id);
            if member.retry_of.is_some_and(|source| is_known(source.batch)) {
                retries.push(member);
            }
        }
        Ok(retries)
    }

    async fn merged_totals(&self, retried: &Retried) -> Result<Option<Arc<Totals>>, BatchError> {
        let (ports, mut parts) = (&self.0.ports, Vec::new());
        for batch in retried.started() {
            parts.push(ports.queries.totals(TotalsFilter::of_batch(batch)).await?);
        }
        if let Some(kept) = self.kept_totals(&retried.first, &parts[0]).await? {
            return Ok(kept.with_retries.map(Arc::new));
        }
        let rows = parts[0].sum();
        if rows > MAX_MERGED_ROWS {
            return Ok(None);
        }
        if let [only] = &parts[..] {
            return Ok(Some(Arc::new(only.clone())));
        }
        let TotalsCache(cache) = &self.0.retried_totals;
        let pause = PAUSE_PER_ROW.mul_f64(rows as f64);
        let is_settled = |parts: &[Totals]| parts.iter().all(|part| unsettled(&part.all) == 0);
        // Whoever has followed a retry to its end gets the final figures without a pause.
        if let Some(last) = cache.get(&retried.first.id)
            && is_settled(&last.parts) == is_settled(&parts)
            && (last.parts == parts || ports.clock.mono().since(last.at) < pause)
        {
            return Ok(last.merged.clone());
        }
        let campaign = self.read_retries(retried).await?;
        let totals = self.count_best_rows(&campaign).await?;
        let merged = (totals.sum() == rows).then(|| Arc::new(totals));
        let counted = Counted {
            parts,
            at: ports.clock.mono(),
            merged: merged.clone(),
        };
        cache.insert_written(retried.first.id, Arc::new(counted));
        Ok(merged)
    }

    /// Reads the rows of the started retries, to find the best outcome of each row.
    #[boxed]
    pub async fn read_retries(&self, retried: &Retried) -> Result<Campaign, BatchError> {
        let mut campaign = self.members(&retried.first).await?;
        let mut ignored = Vec::from_iter(campaign.members.iter().map(|member| member.id));
        ignored.retain(|id| retried.started().all(|batch| batch.id != *id));
        self.read_rows(&mut campaign, &ignored).await?;
        Ok(campaign)
    }
}

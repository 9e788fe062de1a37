//! Finds out from the stored messages of related batches which rows a retry must leave alone.

use zajil_model::batch::BatchState;
use zajil_model::batch::retry::{RowIdentity, is_unsent};
use zajil_model::lifecycle::Status;
use zajil_model::message::Message;
use zajil_model::problem;
use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};

use super::follow_ups::FollowedUp;
use super::{Retry, RetryPlan, too_old};
use crate::batch::{BLOCK_ROWS, BatchError, BatchRecord, Batches, store};

/// Both lists are sorted. Ten million rows take 160 MB.
#[derive(Debug, Default)]
pub(in crate::batch) struct Copies {
    /// Rows that other retries of the batch hold.
    taken: Vec<RowIdentity>,
    /// If the batch is a retry itself: the rows that are still unsent in all batches before it. A
    /// channel can report a failed message as delivered later.
    unsent: Option<Vec<RowIdentity>>,
    pub(super) followed_up: FollowedUp,
}

impl Copies {
    pub(in crate::batch) fn allow(&self, message: &Message) -> bool {
        let has = |rows: &[RowIdentity]| rows.binary_search(&RowIdentity::of(message)).is_ok();
        !has(&self.taken) && self.unsent.as_deref().is_none_or(has)
    }
}

impl Batches {
    /// Reads the rows of related batches. Notes in `plan` the earlier retries and the interrupted one.
    pub(super) async fn read_copies(
        &self,
        plan: &mut RetryPlan,
        retries: Vec<Retry>,
    ) -> Result<Copies, BatchError> {
        let (account, mut copies) = (plan.source.account, Copies::default());
        for retry in retries {
            let record = self.record(account, retry.batch).await?;
            if self.add_taken(&record, &mut copies.taken).await? {
                plan.earlier.push(retry);
            } else if record.is_incomplete() {
                plan.senders.clone_from(&record.senders);
                (plan.interrupted, plan.selection) = (Some(Box::new(record)), retry.selection);
            }
        }
        copies.taken.sort_unstable();
        Box::pin(self.add_followed_up(&plan.source, &mut copies.followed_up)).await?;
        let mut retry_of = plan.source.retry_of;
        while let Some(retry) = retry_of {
            let (record, mut unsent) = (self.record(account, retry.batch).await?, Vec::new());
            Box::pin(self.add_followed_up(&record, &mut copies.followed_up)).await?;
            let statuses = [Status::Failed, Status::Expired, Status::Cancelled].map(Some);
            let add = |row: &MessageRecord| {
                if is_unsent(&row.state) && copies.allow(row.message()) {
                    unsent.push(RowIdentity::of(row.message()));
                }
            };
            self.visit_rows(&record, statuses.into(), add).await?;
            unsent.sort_unstable();
            (copies.unsent, retry_of) = (Some(unsent), record.retry_of);
        }
        Ok(copies)
    }

    /// Reads the rows that the retries of a batch have sent, or may still send.
    pub(in crate::batch) async fn retried_rows(
        &self,
        source: &BatchRecord,
    ) -> Result<Copies, BatchError> {
        let mut copies = Copies::default();
        for id in self.retries_of(source).await? {
            let retry = self.record(source.account, id).await?;
            self.add_held(&retry, &mut copies.taken).await?;
        }
        copies.taken.sort_unstable();
        Ok(copies)
    }

    /// Visits the rows with these statuses, also those of erased people. `None` stands for all.
    pub(super) async fn visit_rows(
        &self,
        record: &BatchRecord,
        statuses: Vec<Option<Status>>,
        mut visit: impl FnMut(&MessageRecord),
    ) -> Result<(), StoreError> {
        for status in statuses {
            let filter = ListFilter {
                instances: record.totals_filter().instances,
                status,
                batch: Some(record.id),
                ..ListFilter::default()
            };
            let mut request = ListRequest::new(filter, None, BLOCK_ROWS);
            loop {
                let page = self.0.ports.queries.list(request.clone()).await?;
                page.messages.iter().for_each(&mut visit);
                let Some(next) = page.next else { break };
                request.before = Some(next);
            }
        }
        Ok(())
    }

    /// Like [`Self::add_held`], but refuses a retry that awaits its start.
    async fn add_taken(
        &self,
        retry: &BatchRecord,
        taken: &mut Vec<RowIdentity>,
    ) -> Result<bool, BatchError> {
        let (ports, life) = (&self.0.ports, &retry.life);
        if retry.copying.is_some() && retry.is_incomplete() {
            // The copy continues with its last block. Its instances skip the rows that they have.
            return Ok(false);
        }
        let must_wait = retry
            .retry_of
            .is_some_and(|of| of.not_before > ports.clock.now());
        if life.state == BatchState::Draft && life.sealed && !must_wait {
            return Err(problem::retry_exists(retry.id).into());
        }
        self.add_held(retry, taken).await
    }

    /// Adds the rows that a retry holds. Returns whether it counts as an earlier retry.
    async fn add_held(
        &self,
        retry: &BatchRecord,
        taken: &mut Vec<RowIdentity>,
    ) -> Result<bool, BatchError> {
        let progress = store::PROGRESS.row(retry.id, ()).get(self.store()).await?;
        let gives_back = retry.life.state.is_ended() && retry.life.started_at.is_none();
        let (before, mut found) = (taken.len(), 0);
        let add = |row: &MessageRecord| {
            found += 1;
            // After a restore, rows of a draft may have been sent.
            if !gives_back || !is_unsent(&row.state) {
                taken.push(RowIdentity::of(row.message()));
            }
        };
        self.visit_rows(retry, vec![None], add).await?;
        // Retention has deleted copies, so nobody knows which rows they were.
        if found < progress.unwrap_or_default().accepted {
            return Err(too_old());
        }
        Ok(!retry.is_incomplete() && (!gives_back || taken.len() > before))
    }
}

//! Shows and cancels the automatic retry of a campaign, whichever of its attempts plans it.
//!
//! Each attempt stores only its own plan. So a cancel goes to every attempt that may still retry,
//! and to every automatic retry that has not ended. That takes several writes, so the cancel is
//! stored first, and the search for batches with work finishes one that was interrupted.

use zajil_actors_runtime::Barrier;
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::batch::{BatchCommand, BatchRecord, BatchState};
use zajil_model::id::{AccountId, BatchId};
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use crate::Batches;
use crate::definition::store::BATCHES;
use crate::types::{BatchError, BatchUpdate};

/// How often a cancel reads the attempts. An attempt may finish or create its retry meanwhile, and
/// the last round only finds that nothing is left.
const MAX_ROUNDS: usize = 5;

pub const CANCELS: TypedTable<(), BatchId, AccountId> = TypedTable::plain(
    Table::Meta,
    "unfinished cancel of automatic retries",
    Kept::Until("the retries are cancelled"),
    Personal::No,
)
.prefixed("retry cancels");

/// The attempts of a campaign, as far as its automatic retry concerns them.
#[derive(Debug)]
pub struct AutoRetries {
    /// The first batch and its retries, oldest first.
    pub attempts: Vec<BatchRecord>,
    /// The retries that Zajil has made by itself. For a retry by hand, only those of that retry.
    pub automatic: Vec<BatchRecord>,
}

impl AutoRetries {
    /// Returns the attempt whose `auto_retry` stands for its campaign: the one with the next plan,
    /// or else the newest one that says why there is none, or that has yet to make its plan.
    pub fn holder(&self) -> Option<&BatchRecord> {
        let mut attempts = self.attempts.iter();
        let next = attempts
            .clone()
            .filter(|attempt| attempt.retry_planned_at().is_some())
            .min_by_key(|attempt| attempt.retry_planned_at());
        next.or(attempts
            .rfind(|attempt| attempt.auto_retry().is_some() || attempt.may_retry_by_itself()))
    }

    /// Returns the automatic retries that have not ended.
    pub fn open(&self) -> impl Iterator<Item = &BatchRecord> {
        let all = self.automatic.iter();
        all.filter(|retry| !retry.life().state.is_ended())
    }

    /// Returns the automatic retries that were cancelled before their end.
    pub fn stopped(&self) -> impl Iterator<Item = &BatchRecord> {
        let all = self.automatic.iter();
        all.filter(|retry| retry.life().state == BatchState::Cancelled)
    }
}

impl Batches {
    #[boxed]
    pub async fn auto_retries(&self, record: &BatchRecord) -> Result<AutoRetries, BatchError> {
        let (attempts, mut automatic) = (self.with_retries(record).await?, Vec::new());
        // Until a new retry copies its rows, only its own source lists it.
        for source in attempts
            .iter()
            .filter(|source| source.life().state.is_ended())
        {
            for retry in self.relatives(source).await?.attempts {
                if retry.selection.is_some_and(|rows| rows.is_automatic) {
                    let row = BATCHES.row(record.account, retry.batch);
                    automatic.extend(row.get_if_intact(self.store()).await?);
                }
            }
        }
        if record.retry_of.is_some() && automatic.iter().all(|retry| retry.id != record.id) {
            automatic.retain(|retry| retry.retry_of.is_some_and(|of| of.batch == record.id));
        }
        Ok(AutoRetries {
            attempts,
            automatic,
        })
    }

    /// Cancels a batch, and all automatic retries of its campaign that are planned or have begun.
    #[boxed]
    pub(crate) async fn cancel_with_auto_retry(
        &self,
        record: &BatchRecord,
    ) -> Result<BatchUpdate, BatchError> {
        let (row, store) = (CANCELS.row((), record.id), self.store());
        // The cancel must be tried even if it cannot be stored.
        row.set(store, &record.account).await.ok();
        let own = self.cancel_one(record).await;
        let others = self.end_auto_retry(record).await?;
        // If the row stays, the next search finds that nothing is left to do.
        store.write(vec![row.delete()]).await.ok();
        let mut update = match own {
            Err(BatchError::WrongState(_)) if others.is_some() => BatchUpdate {
                view: self.get(record.account, record.id).await?,
                barrier: Barrier::confirmed(),
            },
            own => own?,
        };
        let missing = &mut update.barrier.missing;
        missing.extend(others.into_iter().flatten());
        missing.sort_unstable();
        missing.dedup();
        Ok(update)
    }

    /// Repeats the interrupted cancels of the batches that this node owns.
    #[boxed]
    pub(crate) async fn finish_cancels(&self) {
        let cancels = CANCELS.scan(()).entries(self.store()).await;
        let cancels = cancels
            .inspect_err(|error| tracing::warn!(%error, "cannot search for interrupted cancels"));
        for (id, account) in cancels.unwrap_or_default() {
            if self.0.ports.owned_epoch(id.shard()).is_ok()
                && let Err(error) = self.finish_cancel(account, id).await
                && !matches!(error, BatchError::WrongState(_))
            {
                tracing::warn!(batch = %id, %error, "cannot cancel the retries of a campaign");
            }
        }
    }

    async fn finish_cancel(&self, account: AccountId, id: BatchId) -> Result<(), BatchError> {
        let cancel = async {
            self.cancel_with_auto_retry(&self.record(account, id).await?)
                .await
        };
        let result = cancel.await;
        // Another attempt would end in the same way.
        if let Err(BatchError::NotFound | BatchError::Store(StoreError::Corrupt { .. })) = result {
            self.store()
                .write(vec![CANCELS.row((), id).delete()])
                .await?;
        }
        result.map(drop)
    }

    /// Returns the instances that have not confirmed, or `None` if neither this request nor an
    /// earlier one has cancelled anything.
    #[boxed]
    async fn end_auto_retry(
        &self,
        record: &BatchRecord,
    ) -> Result<Option<Vec<String>>, BatchError> {
        let mut refusal = BatchError::Outdated;
        for _ in 0..MAX_ROUNDS {
            let current = self.record(record.account, record.id).await?;
            let all = self.auto_retries(&current).await?;
            let mut results = Vec::new();
            for retry in all.open() {
                results.push(self.cancel_one(retry).await.map(drop));
            }
            for attempt in &all.attempts {
                if attempt.may_retry_by_itself() && all.open().all(|open| open.id != attempt.id) {
                    results.push(self.end_own_retry(attempt).await);
                }
            }
            if results.is_empty() {
                return self.confirm_cancels(&all).await;
            }
            for result in results {
                match result {
                    // The attempt may have changed since it was read.
                    Err(
                        error @ (BatchError::Outdated
                        | BatchError::WrongState(_)
                        | BatchError::NotPossible(_)),
                    ) => refusal = error,
                    ended => ended?,
                }
            }
        }
        Err(refusal)
    }

    /// A repeated cancel waits for the instances, whichever request has cancelled the retry.
    async fn confirm_cancels(&self, all: &AutoRetries) -> Result<Option<Vec<String>>, BatchError> {
        let has_cancelled = all.attempts.iter().any(BatchRecord::has_cancelled_retry);
        let mut missing = has_cancelled.then(Vec::new);
        for retry in all.stopped() {
            let barrier = self.cancel_one(retry).await?.barrier;
            missing.get_or_insert_default().extend(barrier.missing);
        }
        Ok(missing)
    }

    async fn cancel_one(&self, record: &BatchRecord) -> Result<BatchUpdate, BatchError> {
        let cancel = self.command_with_limit(record, BatchCommand::Cancel, None);
        cancel.await
    }

    /// An attempt that has not ended goes on sending.
    #[boxed]
    async fn end_own_retry(&self, attempt: &BatchRecord) -> Result<(), BatchError> {
        if attempt.life().state.is_ended() {
            self.cancel_one(attempt).await?;
        } else {
            let mut settings = attempt.settings();
            settings.rules.retry_declined = false;
            self.change(attempt, settings).await?;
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
        let key = CANCELS.row((), id(1)).key;
        assert_key(&key, Table::Meta, &[b"retry cancels"], &[ONE]);
    }
}

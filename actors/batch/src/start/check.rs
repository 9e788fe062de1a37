//! Checks all waiting rows of a batch, by the verdict that each gets again at its [turn](crate::turn).
//!
//! A check is a task of the batch's actor. It stores nothing but the outcomes of the rows that it
//! skips, and the rows of new members. So it can be ended at any point and begun again, which happens
//! after an error, a takeover, and every change of the batch. Only a complete check is noted in the
//! batch, and the instances hold the rows back while that note is missing.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use zajil_actors_runtime::retry::{retry, wait_until};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::check::{Checked, CountedStart, TooManyPeople};
use zajil_model::batch::machine::Event;
use zajil_model::id::{AccountId, BatchId, Epoch};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_model::time::backoff::Backoff;
use zajil_tasks::AbortOnDrop;

use crate::types::{BatchError, BatchView};
use crate::{BatchHandle, BatchShared, Batches};

mod findings;

/// Maximum number of checks that run on a node at a time. Each needs up to 50 bytes for every row
/// of its batch and of the earlier ones. There are several, so that a long check does not delay the start of small ones.
pub(crate) const MAX_CONCURRENT_CHECKS: usize = 4;

/// Pauses before a failed check begins again. It may read millions of rows each time.
const AFTER_FAILURE: Backoff = Backoff::doubling(Duration::from_secs(1), Duration::from_secs(60));

/// How long a start or a resume waits for its check. Most checks end much sooner, and the request
/// stays far below its time limit.
const PATIENCE: Duration = Duration::from_secs(5);

/// Interval at which such a request looks whether the check has ended. That reads only memory.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// Interval at which a check looks whether a restore was released. That also reads only memory.
const RELEASE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CheckProgress {
    /// Rows of the batch, of its sources and of its exclusions that were read or changed so far.
    pub rows_processed: u64,
    /// Why the last attempt has failed.
    pub error: Option<String>,
}

owner_request!(
    /// Asks for the check that ends an overdue brake. The instance repeats this until one begins.
    pub struct EndWait {
        pub account: AccountId,
        pub id: BatchId,
        /// When the last check began that the instance knows.
        pub seen: Timestamp,
    }

    #[number(320)]
    #[retry(Always)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<(), BatchError> {
        let open = batches.find(self.account, self.id).await?;
        open.offer(Event::EndWait(self.seen).into());
        Ok(())
    }
);

/// Dropping it ends the check.
pub(crate) struct RunningCheck {
    /// The revision of the batch for which the check was begun.
    revision: u64,
    task: AbortOnDrop<()>,
}

struct Check {
    batches: Batches,
    epoch: Epoch,
    shared: Arc<BatchShared>,
    /// The batch as it was when the check was begun.
    record: Arc<BatchRecord>,
}

impl Batches {
    /// Waits a few seconds for the end of a check, and then returns the batch.
    pub(crate) async fn view_after_check(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<BatchView, BatchError> {
        let shared = &self.find(account, id).await?.shared;
        let has_ended = || {
            let has_failed = shared.check.lock().error.is_some();
            has_failed || !shared.record().awaits_check()
        };
        // If the check takes longer, the view shows its progress.
        timeout(PATIENCE, wait_until(LOOK_INTERVAL, has_ended))
            .await
            .ok();
        self.view(shared).await
    }

    /// Begins the check that the batch needs now, and ends any other.
    pub(crate) fn follow_check(&self, batch: BatchHandle, running: &mut Option<RunningCheck>) {
        let record = batch.shared.record();
        let (revision, is_needed) = (record.life().revision, record.awaits_check());
        running
            .take_if(|check| !is_needed || check.revision != revision || check.task.is_finished());
        if is_needed && running.is_none() {
            *batch.shared.check.lock() = CheckProgress::default();
            let check = Check {
                batches: self.clone(),
                epoch: batch.epoch,
                shared: Arc::clone(&batch.shared),
                record,
            };
            let task = AbortOnDrop::new(self.0.ports.tracker.spawn(async move {
                let checked = retry(AFTER_FAILURE, || Box::pin(check.attempt())).await;
                // If the actor has stopped, the next one checks again.
                batch.offer(Event::Checked(checked).into());
            }));
            *running = Some(RunningCheck { revision, task });
        }
    }
}

impl Check {
    async fn attempt(&self) -> Option<Checked> {
        // Until the release, the operator may still repeat the imports that a backup lacks.
        if self.batches.0.ports.instances.is_sending_held() {
            self.shared.check.lock().error = Some(problem::check_awaits_release().to_string());
            let is_released = || !self.batches.0.ports.instances.is_sending_held();
            wait_until(RELEASE_INTERVAL, is_released).await;
            *self.shared.check.lock() = CheckProgress::default();
        }
        let _permit = self.batches.0.checks.acquire().await;
        self.shared.check.lock().rows_processed = 0;
        let note = |error: BatchError| {
            tracing::warn!(batch = %self.record.id, %error, "cannot check the audience of a campaign");
            self.shared.check.lock().error = Some(Problem::from(error).to_string());
        };
        self.run().await.map_err(note).ok()
    }

    async fn run(&self) -> Result<Checked, BatchError> {
        let (life, began_at) = (self.record.life(), self.batches.0.ports.clock.now());
        let mut limit = None;
        if let Some(CountedStart::Counting { max_people }) = life.counted_start {
            self.record.check_complete()?;
            limit = max_people;
        }
        let findings = Box::pin(self.read_findings()).await?;
        let rows = findings.tally;
        let are_groups_empty = rows.left_groups > 0 && self.are_groups_empty().await?;
        let pause = self.record.pause_by_check(rows, are_groups_empty, began_at);
        let new_members = findings.new_members.len() as u64;
        let people = rows.to_send + rows.suspects() + new_members;
        let refusal = TooManyPeople::of(people - rows.left_groups, limit);
        if refusal.is_none() && pause.is_none() {
            // Those who come back must not take the batch above its limit.
            let spares_suspects =
                life.spares_suspects(rows) && TooManyPeople::of(people, limit).is_none();
            Box::pin(self.skip_rows(&findings, spares_suspects)).await?;
        }
        // New members are added only at the start, so a pause must not lose them.
        if refusal.is_none() {
            Box::pin(self.add_new_members(findings.new_members)).await?;
        }
        Ok(Checked {
            revision: life.revision,
            began_at,
            refusal,
            pause,
        })
    }

    /// Call this before a write. The next owner may have given the batch further sources.
    fn check_ownership(&self) -> Result<(), BatchError> {
        let is_owner = self
            .batches
            .0
            .ports
            .may_answer(self.record.id.shard(), self.epoch);
        is_owner.then_some(()).ok_or(BatchError::Moved)
    }

    fn note_progress(&self, rows: usize) {
        self.shared.check.lock().rows_processed += rows as u64;
    }
}

//! Commands that change the state of a batch, executed by its owner.

use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_runtime::shard_router::{OwnerRequest, owner_request};
use zajil_model::batch::machine::{Command, Event};
use zajil_model::batch::{BatchCommand, BatchRecord};
use zajil_model::cluster::barrier::log::BarrierEntry;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem;
use zajil_storage::{RowWrite, StoreError};
use zajil_tasks::boxed;

use super::job::BatchJob;
use crate::Batches;
use crate::definition::store;
use crate::types::{BatchError, BatchUpdate};

/// How long a caller waits for earlier commands and for the confirmations of all instances.
/// Instances have 3 s to confirm.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(15);

/// Time limit of a request that passes a job to the actor of a batch. It leaves time for a takeover
/// of the shard before [`COMMAND_TIMEOUT`] begins.
pub(crate) const JOB_TIMEOUT: Duration = Duration::from_secs(25);

/// Maximum number of attempts to reach the actor of a batch. An attempt fails if the actor is just
/// stopping.
const MAX_FIND_ATTEMPTS: usize = 3;

owner_request!(
    /// Asks the owner of a batch to execute a command, such as a pause.
    pub struct RunBatchCommand {
        /// Account that must own the batch.
        pub account: AccountId,
        pub id: BatchId,
        pub command: BatchCommand,
        /// Number of commands that the batch had executed when this one was issued. If the batch
        /// has executed other commands since, this one cannot start, pause or resume it. So a late
        /// copy of a command cannot undo a newer command.
        pub after: u64,
        /// For a start: the largest number of people that it expects.
        pub max_people: Option<u64>,
    }

    // A late copy does no harm: see `after`.
    #[number(31)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let command = Command {
            kind: self.command,
            after: self.after,
            max_people: self.max_people,
        };
        if command.goes_on() {
            Box::pin(batches.review_before_sending(self.account, self.id)).await?;
        }
        let mut update = batches
            .submit((self.account, self.id), self.after, Event::Command(command))
            .await?;
        if command.goes_on() && update.view.check.is_some() {
            update.view = Box::pin(batches.view_after_check(self.account, self.id)).await?;
        }
        Ok(update)
    }
);

impl Batches {
    /// Executes a command, and returns when every instance has confirmed or is named as missing.
    ///
    /// If a late copy of the command arrives after another command, the copy cannot undo the other
    /// command.
    ///
    /// # Errors
    /// `WrongState` if the state of the batch does not allow the command, `Outdated` if another
    /// command changed the batch first. In both cases, this command has changed nothing.
    #[boxed]
    pub async fn command(
        &self,
        account: AccountId,
        id: BatchId,
        command: BatchCommand,
    ) -> Result<BatchUpdate, BatchError> {
        let record = self.record(account, id).await?;
        if command == BatchCommand::Cancel && record.shares_auto_retry() {
            return self.cancel_with_auto_retry(&record).await;
        }
        self.command_with_limit(&record, command, None).await
    }

    /// Like [`Self::command`], but a cancel reaches no other attempt. For a start, `max_people`
    /// takes the place of the batch's own limit. If the batch has more people, the result is a draft
    /// with a `refused_start`.
    #[boxed]
    pub async fn command_with_limit(
        &self,
        record: &BatchRecord,
        command: BatchCommand,
        max_people: Option<u64>,
    ) -> Result<BatchUpdate, BatchError> {
        let request = RunBatchCommand {
            account: record.account,
            id: record.id,
            command,
            after: record.life().commands,
            max_people,
        };
        let stops = matches!(command, BatchCommand::Pause | BatchCommand::Cancel);
        if stops && self.0.ports.owned_epoch(record.id.shard()).is_err() {
            return self.stop_remote(request).await;
        }
        self.ask_owner(record.id, request).await
    }

    /// Cancels the unfinished batches of an account, and the retries that its batches plan.
    #[boxed]
    pub async fn cancel_all(&self, account: AccountId) -> Result<(), BatchError> {
        for (id, _) in store::active(self.store(), Some(account)).await? {
            match self.command(account, id, BatchCommand::Cancel).await {
                // Such a batch has ended or was replaced, or is too damaged to have an actor.
                Ok(_)
                | Err(
                    BatchError::WrongState(_)
                    | BatchError::NotPossible(_)
                    | BatchError::NotFound
                    | BatchError::Store(StoreError::Corrupt { .. }),
                ) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Executes a pause or cancel from the barrier log in the background, if this node owns the
    /// batch and the command has not arrived over the link.
    pub fn follow_command(&self, request: RunBatchCommand) {
        if self.0.ports.owned_epoch(request.id.shard()).is_err() {
            return;
        }
        let (batches, id) = (self.clone(), request.id);
        let execute = async move {
            let is_due = batches.record(request.account, id).await.map(|record| {
                record.life().lacks_command(request.after, request.command)
                    || (request.command == BatchCommand::Cancel
                        && record.retry_planned_at().is_some())
            })?;
            if is_due {
                request.execute(&batches).await?;
            }
            Ok::<_, BatchError>(())
        };
        self.0.ports.tracker.spawn(async move {
            if let Err(error) = execute.await {
                tracing::warn!(batch = %id, %error, "cannot execute a command from the barrier log");
            }
        });
    }

    /// Sends a pause or cancel to another node, and also through the barrier log if the node is
    /// silent. So a batch stops even if its owner is cut off from the other nodes.
    async fn stop_remote(&self, request: RunBatchCommand) -> Result<BatchUpdate, BatchError> {
        let (ports, id) = (&self.0.ports, request.id);
        let entry = BarrierEntry::Command(request.account, id, request.command, request.after);
        let asked = Box::pin(ports.shard_router.execute(id.shard(), request, self));
        let backed_up = ports
            .barriers
            .append_unless(vec![entry], asked, Result::is_ok);
        // Without the owner's response, the caller gets an error and no promise, even if the log has
        // the command.
        backed_up.await.0?
    }

    /// Passes an event to the actor of a batch that has executed at least `after` commands.
    pub(crate) async fn submit(
        &self,
        batch: (AccountId, BatchId),
        after: u64,
        event: Event,
    ) -> Result<BatchUpdate, BatchError> {
        self.submit_with(batch, after, event, Vec::new()).await
    }

    /// Like [`Self::submit`], with rows that are written together with the changed batch.
    #[boxed]
    pub(crate) async fn submit_with(
        &self,
        (account, id): (AccountId, BatchId),
        after: u64,
        event: Event,
        other_rows: Vec<RowWrite>,
    ) -> Result<BatchUpdate, BatchError> {
        let (shard, open_batches) = (id.shard(), &self.0.open);
        for _ in 0..MAX_FIND_ATTEMPTS {
            let handle = self.find(account, id).await?;
            if handle.shared.record().life().commands < after {
                // The batch has executed more commands than the actor knows: a former owner changed
                // the batch after this node had read it. Read it again.
                handle.actor.stop(None);
                open_batches.wait_ended(id, &handle.actor).await;
                continue;
            }
            let (reply, response) = oneshot::channel();
            let job = BatchJob {
                event: event.clone(),
                other_rows: other_rows.clone(),
                reply: Some(reply),
            };
            if !handle.offer(job) {
                open_batches.wait_ended(id, &handle.actor).await;
                continue;
            }
            match tokio::time::timeout(COMMAND_TIMEOUT, response).await {
                Ok(Ok(result)) => {
                    // If the lease has expired, the next owner may have changed the batch.
                    if !self.0.ports.may_answer(shard, handle.epoch) {
                        return Err(BatchError::Moved);
                    }
                    let barrier = result?;
                    return Ok(BatchUpdate {
                        view: self.view(&handle.shared).await?,
                        barrier,
                    });
                }
                // The actor stopped before it replied. Repeating the command is safe.
                Ok(Err(_)) => open_batches.wait_ended(id, &handle.actor).await,
                Err(_) => break,
            }
        }
        Err(problem::batch_silent().into())
    }

    pub(crate) async fn ask_owner<R>(
        &self,
        id: BatchId,
        request: R,
    ) -> Result<BatchUpdate, BatchError>
    where
        R: OwnerRequest<Owner = Self, Response = Result<BatchUpdate, BatchError>>,
    {
        self.0
            .ports
            .shard_router
            .execute(id.shard(), request, self)
            .await?
    }
}

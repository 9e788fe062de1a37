//! Cancels a message that is not being sent yet.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::{MessageEvent, Status};
use zajil_model::problem::{self, Problem};
use zajil_storage::{MessageRecord, StoreError};
use zajil_tasks::boxed;

use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum CancelError {
    #[error("no such message")]
    NotFound,
    /// The message is in flight or settled.
    #[error("the message is {}", .0.label())]
    TooLate(Status),
    #[error(transparent)]
    Engine(#[from] EngineError),
}

impl From<CancelError> for Problem {
    fn from(error: CancelError) -> Self {
        match error {
            CancelError::NotFound => problem::not_found(),
            CancelError::TooLate(status) => problem::message_too_late(status.label()),
            CancelError::Engine(error) => error.into(),
        }
    }
}

owner_request!(
    pub struct CancelMessage {
        /// Must own the message.
        pub account: AccountId,
        pub id: MessageId,
    }

    // A repetition would report "already cancelled", although this request has cancelled it.
    #[number(4)]
    #[retry(Never)]
    #[redirect(Err(CancelError::Engine(EngineError::Store(StoreError::NotOpen(_)))))]
    async fn execute(self, instances: &Instances) -> Result<MessageRecord, CancelError> {
        let Self { account, id } = self;
        let record = instances.node.queries.message(id).await;
        let record = record
            .map_err(EngineError::from)?
            .filter(|record| record.chunk.account == account)
            .ok_or(CancelError::NotFound)?;
        if record.state.status.is_settled() || record.state.status == Status::Processing {
            return Err(CancelError::TooLate(record.state.status));
        }
        if instances
            .may_have_left(&record)
            .await
            .map_err(EngineError::from)?
        {
            let instance = record.chunk.instance;
            instances
                .settle(instance, &[record], |_| Some(MessageEvent::Unknown))
                .await?;
            return Err(CancelError::TooLate(Status::Unknown));
        }
        let instance = instances.instance(record.chunk.instance).await?;
        let instance = instance.ok_or(CancelError::NotFound)?;
        let guard = instances.owned_guard(&instance)?;
        let cancelled = call_actor(&guard, |reply| InstanceMsg::Cancel(id, reply)).await;
        match cancelled
            .ok_or(EngineError::OutcomeUnknown)?
            .map_err(EngineError::midway)?
        {
            Status::Cancelled => instances.count_cancelled(&record),
            other => return Err(CancelError::TooLate(other)),
        }
        if !instances.node.may_answer(id.issuing_shard()) {
            return Err(EngineError::OutcomeUnknown.into());
        }
        // The read would wait for a handover that waits for the guard.
        drop(guard);
        let after = instances.node.queries.message(id).await;
        let after = after.map_err(EngineError::midway)?;
        let after = after.ok_or(CancelError::NotFound)?;
        if after.state.status == Status::Cancelled {
            Ok(after)
        } else {
            // A report of the channel was stored before the cancel, and decided the status.
            Err(CancelError::TooLate(after.state.status))
        }
    }
);

impl Instances {
    /// Cancels a message that is not being sent yet.
    ///
    /// # Errors
    /// The message does not exist, is being sent or settled, or its owner did not confirm.
    #[boxed]
    pub async fn cancel(
        &self,
        account: AccountId,
        id: MessageId,
    ) -> Result<MessageRecord, CancelError> {
        let (shard, request) = (id.issuing_shard(), CancelMessage { account, id });
        let cancelled = self.node.shard_router.execute(shard, request, self).await;
        cancelled.map_err(EngineError::from)?
    }

    /// Counts a message towards the objective for delay. Its actor may never have read it.
    fn count_cancelled(&self, record: &MessageRecord) {
        let (node, chunk) = (&self.context.node, &record.chunk);
        let due = record.message().due_at(chunk.created_at);
        let (timing, waited) = (&node.metrics.timing, node.clock.now().since(due));
        timing.count(chunk.queue.lane(), MessageEvent::Cancelled, waited);
    }

    /// Whether a message may have been sent since a restored backup.
    async fn may_have_left(&self, record: &MessageRecord) -> Result<bool, StoreError> {
        let Some(batch) = record.chunk.queue.batch() else {
            let hold = self.restore_hold().await?;
            return Ok(hold.is_some_and(|hold| hold.was_due(&record.chunk, record.message())));
        };
        let part = self
            .context
            .batches
            .part_state(batch, record.chunk.instance)
            .await?;
        Ok(part.is_some_and(|part| part.rules.unconfirmed.is_some()))
    }
}

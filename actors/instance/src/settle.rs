//! Gives a final status to messages that will never be sent, after a restore or a deletion.

use std::collections::BTreeSet;

use zajil_actors_runtime::EngineError;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_model::message::lifecycle::{MessageEvent, Outcome, Status};
use zajil_storage::{Entry, ListFilter, ListRequest, MessageQueries, MessageRecord, StoreError};
use zajil_tasks::boxed;

use crate::Instances;
use crate::actor::purge::PURGED;

/// Messages that are read at once, and that one append settles.
const PAGE: usize = 1_000;

/// The lists of unsettled messages that are still to be read. The last comes first.
#[derive(Debug)]
pub struct Unsettled(Vec<ListRequest>);

impl Unsettled {
    /// Messages move on from `scheduled` to `processing`, so none escapes in this order.
    pub const STATUSES: [Status; 3] = [Status::Processing, Status::Pending, Status::Scheduled];

    pub fn of(instance: InstanceId, batch: Option<BatchId>) -> Self {
        let list = |status| Self::list(instance, batch, status);
        Self(Self::STATUSES.map(list).into())
    }

    fn list(instance: InstanceId, batch: Option<BatchId>, status: Status) -> ListRequest {
        let filter = ListFilter {
            instances: vec![instance],
            status: Some(status),
            batch,
            ..ListFilter::default()
        };
        ListRequest::new(filter, None, PAGE)
    }

    #[boxed]
    pub async fn next(
        &mut self,
        queries: &dyn MessageQueries,
    ) -> Result<Option<Vec<MessageRecord>>, StoreError> {
        let Some(request) = self.0.pop() else {
            return Ok(None);
        };
        let page = queries.list(request.clone()).await?;
        let before = page.next;
        self.0
            .extend(before.map(|_| ListRequest { before, ..request }));
        Ok(Some(page.messages))
    }
}

impl Instances {
    /// Settles all messages of a deleted instance. The transport may have sent those in flight, so
    /// their outcome is unknown.
    pub(super) async fn settle_deleted_instance(
        &self,
        instance: InstanceId,
    ) -> Result<(), EngineError> {
        self.settle_doubtful(instance).await?;
        let end = |record: &MessageRecord| match record.state.status {
            Status::Processing => Some(MessageEvent::Unknown),
            _ => Some(MessageEvent::Cancelled),
        };
        let settled = self.settle_all(instance, None, end).await?;
        tracing::info!(%instance, settled, "settled the messages of a deleted number");
        Ok(())
    }

    /// Settles the messages that must not wait after a carry-over: those of an instance that either
    /// store has purged or deleted, and those below the oldest id that the old store has kept.
    #[boxed]
    pub async fn settle_carried(
        &self,
        instance: InstanceId,
        kept_from: Option<MessageId>,
    ) -> Result<(), EngineError> {
        let purged = PURGED.row(instance, ()).get(&*self.node.store).await?;
        let end = move |record: &MessageRecord| match Some(record.id()) {
            // Retention deletes only messages that have ended.
            id if id < kept_from => Some(MessageEvent::Unknown),
            id => (id <= purged).then_some(MessageEvent::Cancelled),
        };
        self.settle_all(instance, None, end).await?;
        if self.instance(instance).await?.is_none() {
            self.settle_deleted_instance(instance).await?;
        }
        Ok(())
    }

    /// Settles what may have left since a restored backup, before all messages are cancelled.
    pub(super) async fn settle_doubtful(&self, instance: InstanceId) -> Result<(), EngineError> {
        let (store, mut batches) = (self.node.store.as_ref(), BTreeSet::new());
        for work in store.backlogs().await? {
            batches.extend(work.queue.batch().filter(|_| work.instance == instance));
        }
        for batch in batches {
            let part = self.context.batches.part_state(batch, instance).await?;
            if part.is_some_and(|part| part.rules.unconfirmed.is_some()) {
                self.give_up_part(instance, batch).await?;
            }
        }
        if let Some(hold) = self.restore_hold().await? {
            let end = move |record: &MessageRecord| {
                hold.was_due(&record.chunk, record.message())
                    .then_some(MessageEvent::Unknown)
            };
            self.settle_all(instance, None, end).await?;
        }
        Ok(())
    }

    /// Settles the rows of an unconfirmed batch.
    pub(super) async fn give_up_part(
        &self,
        instance: InstanceId,
        batch: BatchId,
    ) -> Result<usize, EngineError> {
        self.settle_all(instance, Some(batch), |_| Some(MessageEvent::Unknown))
            .await
    }

    /// Stores the final events that `end` chooses for messages of one instance, and counts them.
    pub async fn settle(
        &self,
        instance: InstanceId,
        records: &[MessageRecord],
        end: impl Fn(&MessageRecord) -> Option<MessageEvent> + Send,
    ) -> Result<usize, EngineError> {
        let (at, mut outcomes) = (self.node.clock.now(), Vec::new());
        for record in records {
            outcomes.extend(end(record).map(|event| Outcome {
                id: record.id(),
                at,
                event,
            }));
        }
        let settled = outcomes.len();
        if settled > 0 {
            self.append(instance, Entry::Outcomes(outcomes)).await?;
        }
        Ok(settled)
    }

    #[boxed]
    pub async fn append(&self, instance: InstanceId, entry: Entry) -> Result<(), EngineError> {
        let epoch = self.node.open_epoch(instance.shard()).await?;
        self.node.append(instance.shard(), epoch, vec![entry]).await
    }

    /// Settles page by page, in a task: millions of rows take longer than the caller waits.
    async fn settle_all(
        &self,
        instance: InstanceId,
        batch: Option<BatchId>,
        end: impl Fn(&MessageRecord) -> Option<MessageEvent> + Copy + Send + 'static,
    ) -> Result<usize, EngineError> {
        let (instances, mut unsettled) = (self.clone(), Unsettled::of(instance, batch));
        let settle = async move {
            let mut settled = 0;
            while let Some(page) = unsettled.next(&*instances.node.store).await? {
                settled += instances.settle(instance, &page, end).await?;
            }
            Ok::<_, EngineError>(settled)
        };
        self.node.run_to_end(settle).await?
    }
}

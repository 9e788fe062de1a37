//! Gives a final status to messages that will never be sent, after a restore or a deletion.

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::lifecycle::{MessageEvent, Outcome, Status};
use zajil_model::time::Timestamp;
use zajil_storage::{Append, Entry, QueueBacklog, StoreError};

use crate::instance::Instances;
use crate::runtime::EngineError;

/// Maximum number of messages that one append settles.
const SETTLE_BATCH_SIZE: usize = 1_000;

/// Maximum size of the messages that one read returns.
const MAX_READ_BYTES: usize = 1 << 20;

const END_OF_TIME: Timestamp = Timestamp::from_micros(i64::MAX);

/// Chooses the final event of a message by its current status.
type SettleEvent = fn(Status) -> MessageEvent;

impl Instances {
    /// Settles all messages of a deleted instance. The transport may have sent those in flight, so
    /// their outcome is unknown.
    pub(super) async fn settle_deleted_instance(
        &self,
        instance: InstanceId,
    ) -> Result<(), EngineError> {
        let end = |status| match status {
            Status::Processing => MessageEvent::Unknown,
            _ => MessageEvent::Cancelled,
        };
        let settled = self.settle_all(Some(instance), END_OF_TIME, end).await?;
        tracing::info!(%instance, settled, "settled the messages of a deleted instance");
        Ok(())
    }

    /// Settles the messages that were accepted before a time, of one instance or of all. Returns
    /// their number.
    pub(super) async fn settle_all(
        &self,
        only: Option<InstanceId>,
        before: Timestamp,
        end: SettleEvent,
    ) -> Result<u64, EngineError> {
        let mut settled = 0;
        for work in self.node.store.backlogs().await? {
            if only.is_none_or(|only| only == work.instance) {
                settled += self.settle_queue(work, before, end).await?;
                settled += self.settle_schedule(work.instance, before, end).await?;
            }
        }
        Ok(settled)
    }

    async fn settle_queue(
        &self,
        work: QueueBacklog,
        before: Timestamp,
        end: SettleEvent,
    ) -> Result<u64, EngineError> {
        let (mut settled, mut after) = (0, None);
        loop {
            let (chunks, next) = self
                .node
                .store
                .queued_chunks(
                    work.instance,
                    work.queue,
                    after,
                    SETTLE_BATCH_SIZE,
                    MAX_READ_BYTES,
                )
                .await?;
            let old = chunks.iter().filter(|read| read.chunk.created_at < before);
            let ends = old.flat_map(|read| {
                let states = read.states.iter().enumerate();
                states
                    .filter(|(_, state)| {
                        matches!(state.status, Status::Pending | Status::Processing)
                    })
                    .map(|(index, state)| (read.chunk.id(index), end(state.status)))
            });
            settled += self.settle(work.instance, ends.collect()).await?;
            after = next;
            if after.is_none() {
                return Ok(settled);
            }
        }
    }

    async fn settle_schedule(
        &self,
        instance: InstanceId,
        before: Timestamp,
        end: SettleEvent,
    ) -> Result<u64, EngineError> {
        let (mut settled, mut limit) = (0, SETTLE_BATCH_SIZE);
        loop {
            let (due, _) = self
                .node
                .store
                .scheduled(instance, END_OF_TIME, limit)
                .await?;
            let old = due.iter().filter(|record| record.chunk.created_at < before);
            let ends: Vec<_> = old
                .map(|record| (record.id(), end(record.state.status)))
                .collect();
            if ends.is_empty() {
                if due.len() < limit {
                    return Ok(settled);
                }
                // All messages of this page were accepted after `before`, so they stay in the
                // schedule. Read a larger page to reach the messages behind them.
                limit *= 2;
            }
            settled += self.settle(instance, ends).await?;
        }
    }

    /// Stores the final events of messages. Returns their number once the events are durable.
    async fn settle(
        &self,
        instance: InstanceId,
        ends: Vec<(MessageId, MessageEvent)>,
    ) -> Result<u64, EngineError> {
        if ends.is_empty() {
            return Ok(0);
        }
        let (shard, at) = (instance.shard(), self.node.clock.now());
        let epoch = self.node.clocks.ensure_available(shard, 1).await?;
        let settled = ends.len() as u64;
        let outcomes = ends
            .into_iter()
            .map(|(id, event)| Outcome { id, at, event });
        let entries = vec![Entry::Outcomes(outcomes.collect())];
        let (reply, answer) = tokio::sync::oneshot::channel();
        let append = Append {
            shard,
            epoch,
            entries,
        };
        // An error means that the caller has stopped waiting. The messages are settled in any case.
        self.node
            .store
            .append(append, Box::new(move |result| drop(reply.send(result))));
        answer.await.map_err(|_| StoreError::Closed)??;
        Ok(settled)
    }
}

//! Writes [Meta's bodies of statuses](status_bodies) in groups.
//!
//! A callback stores its status only after its body. So whoever reads the event finds the body.

use std::sync::Arc;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};
use zajil_actors_records::inbound::changes::{ChangeKey, StoredChange};
use zajil_actors_records::inbound::status_bodies;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::group_queues::{GroupQueues, Grouped, Groups, Queue, Request};
use zajil_actors_runtime::rows::read_all;
use zajil_model::id::Shard;
use zajil_model::problem;
use zajil_storage::{RowWrite, StoreError, WRITE_INTERVAL};

use super::Webhooks;
use super::context::EndpointContext;

/// Maximum number of callbacks in a queue: those that a number at 1,000 messages a second causes
/// before the first of them runs out of time.
const MAX_WAITING: usize = 10_000;

/// A database gets the requests of one write one after the other, and late statuses need one for
/// every five rows. So a group is divided into concurrent writes of this many rows.
const ROWS_PER_WRITE: usize = 100;

/// The bodies of one callback.
type NewBodies = Request<Vec<RowWrite>, ()>;

/// One queue for the whole node if its store has one log. Otherwise one for each shard, so that a
/// slow request delays no other shard.
pub(super) type BodyQueues = GroupQueues<Option<Shard>, NewBodies>;

impl Webhooks {
    /// Returns when the bodies are durable. `shard` is that of their instance.
    pub async fn store_status_bodies(
        &self,
        shard: Shard,
        bodies: Vec<(ChangeKey, StoredChange)>,
    ) -> Result<(), EngineError> {
        let (context, (reply, stored)) = (&self.0.context, oneshot::channel());
        let put = |(key, body)| status_bodies::put(key, &body);
        let bodies = NewBodies {
            size: bodies.len(),
            request: bodies.into_iter().map(put).collect(),
            reply,
        };
        let add = |queue: &mut Queue<_>| {
            if queue.waiting.len() >= MAX_WAITING {
                return Err(EngineError::Unavailable(problem::events_not_stored()));
            }
            queue.waiting.push_back(bodies);
            Ok(())
        };
        let start = |groups| {
            let work = Arc::clone(context).write_groups(groups);
            context.node.tasks.spawn(work);
        };
        let key = (!context.node.store.has_one_log()).then_some(shard);
        context.body_queues.add(key, add, start)?;
        stored.await.unwrap_or(Err(EngineError::OutcomeUnknown))
    }
}

impl EndpointContext {
    /// Writes the first body at once. Those that follow it closely wait, and share a sync.
    async fn write_groups(self: Arc<Self>, mut groups: Groups<Option<Shard>, NewBodies>) {
        while let Some(group) = groups.next_group() {
            let next = Instant::now() + WRITE_INTERVAL;
            let (mut rows, mut replies) = (Vec::new(), Vec::new());
            for waiting in group {
                rows.extend(waiting.request);
                replies.push(waiting.reply);
            }
            let has_room = rows.len() < NewBodies::GROUP_SIZE;
            let written = self.write_bodies(rows).await.map_err(EngineError::from);
            for reply in replies {
                // The callback may have run out of time.
                drop(reply.send(written.clone()));
            }
            if has_room {
                sleep_until(next).await;
            }
        }
    }

    async fn write_bodies(&self, mut rows: Vec<RowWrite>) -> Result<(), StoreError> {
        let (store, mut writes) = (&*self.node.store, Vec::new());
        while rows.len() > ROWS_PER_WRITE && !store.has_one_log() {
            writes.push(store.write(rows.split_off(rows.len() - ROWS_PER_WRITE)));
        }
        writes.push(store.write(rows));
        read_all(writes).await.map(drop)
    }
}

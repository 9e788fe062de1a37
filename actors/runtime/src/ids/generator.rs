//! Ids of stored rows. Any shard can issue them, so a node without one asks the other nodes.

use std::sync::Arc;

use tokio::time::{Instant, sleep};
use zajil_model::id::{
    AccountId, BatchId, EndpointId, InstanceId, KeyId, MediaId, Shard, TemplateId, Tick, UserId,
};
use zajil_storage::StoreError;

use super::ShardClocks;
use crate::context::NodeContext;
use crate::shard_router::{
    CALL_RETRY_DELAY, OwnerRequest, READ_TIMEOUT, ShardRouter, owner_request,
};

/// Id of a stored row, such as an account or a batch.
pub trait GeneratedId: Sized {
    fn of_tick(tick: Tick, shard: Shard) -> Self;
}

impl GeneratedId for (Tick, Shard) {
    fn of_tick(tick: Tick, shard: Shard) -> Self {
        (tick, shard)
    }
}

macro_rules! generated_ids {
    ($($id:ident),* $(,)?) => {$(
        impl GeneratedId for $id {
            fn of_tick(tick: Tick, shard: Shard) -> Self {
                Self::from_tick(tick, shard)
            }
        }
    )*};
}

generated_ids!(
    AccountId, UserId, InstanceId, TemplateId, BatchId, KeyId, MediaId, EndpointId
);

/// Issues the ids of stored rows. It never issues an id twice, not even after a crash.
#[derive(Clone, Debug)]
pub struct IdGenerator {
    clocks: Arc<ShardClocks>,
    router: ShardRouter,
}

impl IdGenerator {
    pub const fn new(clocks: Arc<ShardClocks>, router: ShardRouter) -> Self {
        Self { clocks, router }
    }

    /// # Errors
    /// No node with a shard responds, or the limit of a shard cannot be raised.
    pub async fn allocate<T: GeneratedId>(&self) -> Result<T, StoreError> {
        let (ownership, until) = (self.router.ownership(), Instant::now() + IssueId::TIMEOUT);
        loop {
            match self.clocks.allocate_for_rows(1).await {
                Err(StoreError::NotOpen(_) | StoreError::Fenced { .. })
                    if !ownership.is_alone() && Instant::now() < until => {}
                issued => return issued.map(|(tick, shard)| T::of_tick(tick, shard)),
            }
            for node in ownership.nodes() {
                if node != ownership.node()
                    && let Ok(Ok((tick, shard))) =
                        self.router.call_node(node, &IssueId {}, READ_TIMEOUT).await
                {
                    return Ok(T::of_tick(tick, shard));
                }
            }
            sleep(CALL_RETRY_DELAY).await;
        }
    }
}

owner_request!(
    /// Asks a node to issue an id from any of its shards.
    pub struct IssueId {}

    #[number(247)]
    #[retry(Always)]
    async fn execute(self, node: &NodeContext) -> Result<(Tick, Shard), StoreError> {
        node.clocks.allocate_for_rows(1).await
    }
);

//! Lets an instance read the state of a batch, request a check of its audience, and find the
//! originals of its rows.

use std::sync::{Arc, OnceLock, Weak};

use zajil_actors_records::batch_parts::{Originals, PartState, StoredBatches};
use zajil_actors_runtime::context::NodeContext;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::attempts::originals::OriginalSearch;
use super::check::CheckAgain;
use super::{Batches, BatchesInner, store};

/// Exists before the instances do, and gets the batches once those have started.
#[derive(Debug)]
pub struct BatchReader {
    node: Arc<NodeContext>,
    batches: OnceLock<Weak<BatchesInner>>,
}

impl BatchReader {
    pub const fn new(node: Arc<NodeContext>) -> Self {
        Self {
            node,
            batches: OnceLock::new(),
        }
    }

    pub fn connect(&self, batches: &Batches) {
        self.batches.get_or_init(|| Arc::downgrade(&batches.0));
    }

    fn batches(&self) -> Result<Batches, StoreError> {
        let batches = self.batches.get().and_then(Weak::upgrade);
        batches.map(Batches).ok_or(StoreError::Closed)
    }
}

#[boxed]
impl StoredBatches for BatchReader {
    async fn part_state(
        &self,
        batch: BatchId,
        instance: InstanceId,
    ) -> Result<Option<PartState>, StoreError> {
        store::part_state(&*self.node.store, batch, instance).await
    }

    fn check_again(&self, account: AccountId, id: BatchId, seen: Timestamp) {
        let (node, batches) = (Arc::clone(&self.node), self.batches());
        let ask = async move {
            if let Ok(batches) = batches {
                let request = CheckAgain { account, id, seen };
                // Ignore an error: the instance asks again.
                node.shard_router
                    .execute(id.shard(), request, &batches)
                    .await
                    .ok();
            }
        };
        self.node.tasks.spawn_on(ask, &self.node.runtimes.main);
    }

    async fn originals(&self, rows: &[MessageId]) -> Result<Vec<Originals>, StoreError> {
        let batches = self.batches()?;
        OriginalSearch::new(&batches, &self.node).run(rows).await
    }
}

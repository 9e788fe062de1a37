//! Reads stored batches for the instances that send their rows.

use std::sync::Arc;

use zajil_actors_records::batch_parts::{PartState, StoredBatches};
use zajil_actors_runtime::context::NodeContext;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::attempts::earlier;
use super::store;

/// Needs no actor, so it exists before the instances and the batches do.
#[derive(Debug)]
pub struct BatchReader(pub Arc<NodeContext>);

#[boxed]
impl StoredBatches for BatchReader {
    async fn part_state(
        &self,
        batch: BatchId,
        instance: InstanceId,
    ) -> Result<Option<PartState>, StoreError> {
        store::part_state(&*self.0.store, batch, instance).await
    }

    async fn find_original(&self, copy: MessageId) -> Result<Option<MessageId>, StoreError> {
        earlier::find_original(&self.0, copy).await
    }
}

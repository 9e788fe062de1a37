//! Lets an instance read the state of a batch, have its rows judged, and find their originals.

use std::sync::{Arc, OnceLock, Weak};

use zajil_actors_records::batch_parts::{JudgedRow, Originals, PartState, StoredBatches};
use zajil_actors_runtime::context::NodeContext;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::message::MessageRef;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use crate::attempts::originals::OriginalSearch;
use crate::definition::store;
use crate::start::check::EndWait;
use crate::turn::RowJudge;
use crate::{Batches, BatchesInner};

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

    async fn judge(&self, rows: &[MessageRef]) -> Result<Vec<JudgedRow>, Problem> {
        let first = rows.first().map(MessageRef::chunk);
        let Some((account, id)) =
            first.and_then(|chunk| Some((chunk.account, chunk.queue.batch()?)))
        else {
            return Ok(Vec::new());
        };
        let batches = self.batches()?;
        let record = batches.record(account, id).await?;
        Ok(RowJudge::new(&batches, &record).await?.judge(rows).await?)
    }

    fn end_wait(&self, account: AccountId, id: BatchId, seen: Timestamp) {
        let (node, batches) = (Arc::clone(&self.node), self.batches());
        let ask = async move {
            if let Ok(batches) = batches {
                let request = EndWait { account, id, seen };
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

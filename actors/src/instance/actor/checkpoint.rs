//! Checkpoint of an instance: stored pacing, holds and close reason, which the next actor reads.
//! The positions of the queues are not part of it, because the store knows them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_model::hold::Holds;
use zajil_model::id::InstanceId;
use zajil_model::instance::CloseReason;
use zajil_model::pace::SavedPace;
use zajil_storage::{RowKey, RowWrite, StoreError, Table};

use crate::instance::context::InstanceContext;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct InstanceCheckpoint {
    #[serde(default)]
    pub(super) pace: SavedPace,
    /// Why the session stays closed until a person acts.
    #[serde(default)]
    pub(super) closed: Option<CloseReason>,
    #[serde(default, skip_serializing_if = "Holds::is_empty")]
    pub(super) holds: Holds,
}

impl InstanceCheckpoint {
    pub(super) fn row(&self, instance: InstanceId) -> Option<RowWrite> {
        let value = rmp_serde::to_vec_named(self).ok()?;
        Some(RowWrite::put(key(instance), value))
    }
}

fn key(instance: InstanceId) -> RowKey {
    RowKey::new(Table::Checkpoints, instance.get().to_be_bytes(), Vec::new())
}

/// Returns the default for an instance without a checkpoint.
pub(super) async fn read(
    context: &Arc<InstanceContext>,
    instance: InstanceId,
) -> Result<InstanceCheckpoint, StoreError> {
    let Some(row) = context.node.store.row(&key(instance)).await? else {
        return Ok(InstanceCheckpoint::default());
    };
    rmp_serde::from_slice(&row.value).map_err(|error| StoreError::Corrupt {
        what: "checkpoint",
        detail: error.to_string(),
    })
}

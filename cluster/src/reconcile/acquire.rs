//! Acquires a group: updates its row, then opens it.

use std::time::Duration;

use tokio::time::timeout;
use zajil_model::cluster::lease::LeaseRow;
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;

use super::ActiveIncarnation;
use super::offer::AcquireError;
use super::revoke::drop_epoch;
use crate::ownership_store::CasResult;
use crate::shard_host::Handover;
use crate::state::ClusterState;

/// Time limit for one read or update of a row.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);

/// Time limit for opening a group: far more than reading a long log takes.
const OPEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the last known lease row of the owner that a shard row names.
fn owner_row(
    shared: &ClusterState,
    incarnation: &ActiveIncarnation,
    row: &ShardRow,
) -> Option<LeaseRow> {
    let owner = row.owner?.node;
    if owner == incarnation.me.node {
        return shared.holder.borrow().as_ref().map(|holder| *holder.row());
    }
    shared.peers.borrow().as_ref()?.get(&owner).copied()
}

/// Acquires and opens the group. `row` is its current row. If the outcome of the update is unknown,
/// reads the row to find out.
pub(super) async fn acquire(
    shared: &ClusterState,
    incarnation: &ActiveIncarnation,
    group: ShardGroup,
    row: ShardRow,
    from: Option<Handover>,
) -> Result<Epoch, AcquireError> {
    let acquired = row
        .acquired(
            incarnation.me,
            owner_row(shared, incarnation, &row).as_ref(),
        )
        .map_err(|_| AcquireError::Owned)?;
    // A group that never had an owner has no row.
    let stored = (row.epoch > Epoch(0)).then_some(row);
    if incarnation.ended.is_cancelled() || !shared.is_active() {
        return Err(AcquireError::NoLease);
    }
    let (store, began) = (&shared.ports.ownership_store, shared.mono());
    match timeout(CHANGE_TIMEOUT, store.cas_group(group, stored, acquired)).await {
        Ok(CasResult::Applied) => {}
        Ok(CasResult::Conflict(_)) => return Err(AcquireError::Owned),
        Ok(CasResult::Unknown(_)) | Err(_) => {
            match timeout(CHANGE_TIMEOUT, store.read_group(group)).await {
                // Only this incarnation writes itself as the owner under that epoch.
                Ok(Ok(current)) if current == Some(acquired) => {}
                Ok(Ok(_)) => return Err(AcquireError::Owned),
                Ok(Err(_)) | Err(_) => return Err(AcquireError::Unknown),
            }
        }
    }
    let opened = open(shared, incarnation, group, acquired.epoch, from).await;
    let took = shared.mono().since(began);
    shared.metrics.acquired(opened.is_ok(), took);
    opened.map(|()| acquired.epoch)
}

async fn open(
    shared: &ClusterState,
    incarnation: &ActiveIncarnation,
    group: ShardGroup,
    epoch: Epoch,
    from: Option<Handover>,
) -> Result<(), AcquireError> {
    let ownership = &shared.ports.ownership;
    if incarnation.ended.is_cancelled() {
        return Err(AcquireError::NoLease);
    }
    ownership.opening(group, epoch);
    let work = shared.ports.shards.open(group, incarnation.me, epoch, from);
    let failed = match timeout(OPEN_TIMEOUT, work).await {
        Ok(Ok(())) if ownership.opened(group, epoch) => return Ok(()),
        // The group was lost while it opened.
        Ok(Ok(())) => AcquireError::NoLease,
        Ok(Err(error)) => AcquireError::NotOpened(error.to_string()),
        Err(_) => {
            let late = format!("not open after {} s", OPEN_TIMEOUT.as_secs());
            AcquireError::NotOpened(late)
        }
    };
    drop_epoch(shared, group, epoch).await;
    Err(failed)
}

//! Hands a group over to another node.
//!
//! The steps are: stop submitting messages and wait for the acks, close the group, release its row,
//! and notify the next owner. The group accepts messages during the first step. After that, no node
//! serves it until the next owner has opened it.

use std::time::Duration;

use tokio::time::timeout;
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;

use super::ActiveIncarnation;
use super::acquire::CHANGE_TIMEOUT;
use crate::ownership_store::CasResult;
use crate::shard_host::{ClosedShard, Handover, ShardError};
use crate::state::ClusterState;

/// How long a group waits for acks: a quarter of the 20 s that a drain may take. The next owner
/// sends unacknowledged messages again, under the same WhatsApp id.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for closing a group, after which it is dropped: half of the 20 s that a drain may
/// take.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for the next owner to confirm that it opened the group, which takes seconds on a slow
/// database. If the notification was lost, that node finds the group when it next reads the rows.
const OFFER_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum number of attempts to release the row.
const MAX_ATTEMPTS: usize = 3;

/// A group that was released to another node.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReleasedGroup {
    pub(super) to: NodeId,
    pub(super) released: Epoch,
    /// Whether that node confirmed that it acquired the group.
    pub(super) confirmed: bool,
}

/// Hands over a group. Returns `None` if the group was not released, or if it was released without
/// naming the next owner.
pub(super) async fn hand_over(
    shared: &ClusterState,
    incarnation: &ActiveIncarnation,
    group: ShardGroup,
    row: ShardRow,
    to: Option<NodeId>,
) -> Option<ReleasedGroup> {
    wait_idle(shared, group, row.epoch).await;
    let began = shared.mono();
    let closed = close(shared, group, row.epoch).await?;
    if incarnation.ended.is_cancelled() {
        return None;
    }
    let released = release(shared, incarnation, group, row, to).await?;
    let to = to?;
    let handover = Handover {
        from: incarnation.me.node,
        released,
        state: closed.state,
    };
    let offer = timeout(
        OFFER_TIMEOUT,
        shared.ports.shards.offer(to, group, handover),
    );
    let accepted = incarnation
        .ended
        .run_until_cancelled(offer)
        .await?
        .ok()
        .flatten();
    if let Some(epoch) = accepted {
        shared.ports.ownership.on_owner_read(group, Some(to), epoch);
    }
    let took = shared.mono().since(began);
    shared.metrics.handed_over(accepted.is_some(), took);
    Some(ReleasedGroup {
        to,
        released,
        confirmed: accepted.is_some(),
    })
}

/// Stops sending, and waits for the acks of the group's last messages.
async fn wait_idle(shared: &ClusterState, group: ShardGroup, epoch: Epoch) {
    if !shared.ports.ownership.leaving(group, epoch) {
        return;
    }
    let acks = shared.ports.shards.stop_sending(group, epoch);
    if timeout(IDLE_TIMEOUT, acks).await.is_err() {
        shared.report_problem(format!("handing over {group} with messages in flight"));
    }
}

/// Closes a group, or else drops it. Returns `None` if this node has lost it already.
async fn close(shared: &ClusterState, group: ShardGroup, epoch: Epoch) -> Option<ClosedShard> {
    let (host, ownership) = (&shared.ports.shards, &shared.ports.ownership);
    if !ownership.closing(group, epoch) {
        return None;
    }
    let late = |_| Err(ShardError(format!("still open after {CLOSE_TIMEOUT:?}")));
    let closing = timeout(CLOSE_TIMEOUT, host.close(group, epoch));
    let closed = closing.await.unwrap_or_else(late);
    if let Err(error) = &closed {
        shared.report_problem(format!("cannot close {group} gracefully: {error}"));
        host.drop_shard(group, epoch).await;
    }
    ownership.dropped(group, epoch);
    Some(closed.unwrap_or_default())
}

/// Releases the row and returns its new epoch. Returns `None` if the row was not released. If the
/// row still names this node, the next plan acquires or releases the group again.
pub(super) async fn release(
    shared: &ClusterState,
    incarnation: &ActiveIncarnation,
    group: ShardGroup,
    row: ShardRow,
    to: Option<NodeId>,
) -> Option<Epoch> {
    let store = &shared.ports.ownership_store;
    let released = row.released_to(incarnation.me, row.epoch, to).ok()?;
    for _ in 0..MAX_ATTEMPTS {
        let request = store.cas_group(group, Some(row), released);
        let current = match timeout(CHANGE_TIMEOUT, request).await {
            Ok(CasResult::Applied) => return Some(released.epoch),
            Ok(CasResult::Conflict(current)) => current,
            Ok(CasResult::Unknown(_)) | Err(_) => {
                match timeout(CHANGE_TIMEOUT, store.read_group(group)).await {
                    Ok(Ok(current)) if current == Some(row) => continue,
                    Ok(Ok(current)) => current,
                    Ok(Err(_)) | Err(_) => continue,
                }
            }
        };
        return (current == Some(released)).then_some(released.epoch);
    }
    shared.report_problem(format!(
        "cannot release {group}: the store did not respond in time"
    ));
    None
}

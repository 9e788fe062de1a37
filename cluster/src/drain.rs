//! Drain of a node: waits while its shards are handed over, and gives up the rest at a deadline.
//!
//! On a slow database, some shards may be left at the deadline. They are dropped as after a crash,
//! so nothing of them may be in flight then. Otherwise the next owner would send messages again,
//! and clients would not know whether their messages were accepted. So the remaining shards first
//! stop sending, and then stop accepting.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::membership::PeerUpdate;
use crate::state::ClusterState;

/// Time reserved at the end of a drain to release the lease. Before that, the node drops all shards
/// that it could not hand over.
pub(crate) const RELEASE_TIME: Duration = Duration::from_secs(2);

/// Time for the last acks and for storing their outcomes. A handover waits as long for acks.
const ACK_TIME: Duration = Duration::from_secs(5);

/// Time for storing the last accepted messages. A handover waits as long for them.
const ACCEPT_TIME: Duration = Duration::from_secs(2);

/// How long a draining node continues to hand over shards after its lease expired. After this time,
/// its peers may have declared it dead. They then take over the shards without its help.
const LEASE_EXPIRED_GRACE: Duration = Duration::from_secs(2);

/// Interval between checks whether the last handover has ended. No event reports that.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DrainReport {
    /// Shards that were handed over.
    pub handed_over: usize,
    /// Shards that were dropped at the deadline.
    pub dropped: usize,
}

/// Hands over shards until none is left, the lease has expired, or only [`RELEASE_TIME`] remains.
pub(crate) async fn hand_over_all(shared: &ClusterState, deadline: Duration) -> DrainReport {
    let ownership = &shared.ports.ownership;
    let before = ownership.held_shards();
    shared.leaving.store(true, Ordering::Release);
    shared.ports.membership.publish(PeerUpdate::Draining(true));
    shared.on_state_changed();
    tokio::select! {
        biased;
        () = wait_drained(shared) => {}
        () = wind_down(shared, deadline.saturating_sub(RELEASE_TIME)) => {}
    }
    let dropped = ownership.held_shards();
    DrainReport {
        handed_over: before.saturating_sub(dropped),
        dropped,
    }
}

/// Waits until all shards are handed over, or the lease has expired.
async fn wait_drained(shared: &ClusterState) {
    let ports = &shared.ports;
    let mut changed = ports.ownership.changed();
    let mut valid_at = ports.clock.mono();
    while ports.ownership.held_shards() + shared.busy() > 0 {
        let now = ports.clock.mono();
        if ports.ownership.may_send(now) {
            valid_at = now;
        } else if now.since(valid_at) >= LEASE_EXPIRED_GRACE {
            return;
        }
        drop(timeout(POLL_INTERVAL, changed.changed()).await);
    }
}

/// Makes the remaining shards stop sending and then stop accepting, and returns after `time`.
/// Meanwhile, the reconciler still hands over as many of these shards as it can.
async fn wind_down(shared: &ClusterState, time: Duration) {
    let ownership = &shared.ports.ownership;
    // With a short time limit, the shards still work for half of it.
    let (acks, accepts) = (ACK_TIME.min(time / 2), ACCEPT_TIME.min(time / 4));
    sleep(time - acks).await;
    for (group, epoch) in ownership.held_groups() {
        ownership.leaving(group, epoch);
    }
    sleep(acks - accepts).await;
    for (group, epoch) in ownership.held_groups() {
        ownership.closing(group, epoch);
    }
    sleep(accepts).await;
}

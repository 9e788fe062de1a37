//! Compares the clock of this node with the clocks of the database servers.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::timeout;
use zajil_model::time::Timestamp;
use zajil_tasks::join_all;

use crate::ownership_store::OwnershipStoreError;
use crate::state::ClusterState;

/// Maximum difference between the clocks of this node and of the store. If the difference is
/// larger, this node gives up its shards: it would send messages late, or let them expire early.
/// That is worse than a shard that waits for another owner.
const MAX_CLOCK_OFF: Duration = Duration::from_secs(300);

/// Number of further reads of the store's clock if the first one seems to be wrong. Any database
/// server may respond, so this many reads practically always reach more than one server.
const CLOCK_CHECKS: usize = 32;

/// Time limit for each of the [`CLOCK_CHECKS`] reads. They run at the same time, and one slow
/// server must not make the whole check time out.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) async fn check_clock(shared: &ClusterState) -> Result<(), OwnershipStoreError> {
    compare_clocks(shared, read_clock(shared).await?);
    Ok(())
}

/// Reads the clock of the store. A single database server may have a wrong clock. So if its time
/// differs from the clock of this node, reads the clocks of other servers, and returns the first
/// time that agrees with this node. If none agrees, returns the time of the first server.
async fn read_clock(shared: &ClusterState) -> Result<Timestamp, OwnershipStoreError> {
    let store = &shared.ports.ownership_store;
    let first = store.clock().await?;
    if !is_off(shared, first) {
        return Ok(first);
    }
    let checks = (0..CLOCK_CHECKS).map(|_| timeout(CLOCK_TIMEOUT, store.clock()));
    let mut times = join_all(checks).await.into_iter().flatten().flatten();
    let agreeing = times.find(|time| !is_off(shared, *time));
    if agreeing.is_some() {
        shared.report_problem("a database server has a wrong clock".to_owned());
    }
    Ok(agreeing.unwrap_or(first))
}

fn is_off(shared: &ClusterState, store: Timestamp) -> bool {
    let here = shared.ports.clock.now();
    here.since(store).max(store.since(here)) > MAX_CLOCK_OFF
}

fn compare_clocks(shared: &ClusterState, store: Timestamp) {
    let off = is_off(shared, store);
    if off == shared.clock_off.swap(off, Ordering::AcqRel) {
        return;
    }
    if off {
        let here = shared.ports.clock.now();
        let ahead = (here.as_seconds() - store.as_seconds()).abs();
        shared.report_problem(format!(
            "the clock differs from the database clock by {ahead} s; the node acquires no shards"
        ));
    }
    shared.on_state_changed();
}

//! Reads the rows of all shards and publishes the owners to the rest of the node.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::timeout;
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::shard::ShardRow;
use zajil_model::lease::{LeaseRow, NodeId};
use zajil_model::time::Timestamp;
use zajil_tasks::join_all;

use crate::ownership_store::OwnershipStoreError;
use crate::state::ClusterState;

/// Time limit for reading all rows: half the usual interval between two reads.
const SCAN_TIMEOUT: Duration = Duration::from_millis(2_500);

/// Maximum difference between the clocks of this node and of the store. If the difference is
/// larger, this node gives up its shards: it would send messages late, or let them expire early.
/// That is worse than a shard that waits for another owner.
const MAX_CLOCK_OFF: Duration = Duration::from_secs(300);

/// Number of further reads of the store's clock if the first one seems to be wrong. Any database
/// server may respond, so this many reads practically always reach more than one server.
const CLOCK_CHECKS: usize = 32;

/// Time limit for each of the [`CLOCK_CHECKS`] reads. They run at the same time, and are part of
/// the scan that [`SCAN_TIMEOUT`] limits.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct ShardScan {
    pub(super) shards: BTreeMap<Shard, ShardRow>,
    took: Duration,
}

/// Reads the shard rows, and compares the clocks. Returns `None` if the store did not respond.
pub(super) async fn read(shared: &ClusterState) -> Option<ShardScan> {
    let began = shared.mono();
    let store = &shared.ports.ownership_store;
    let both = async { tokio::try_join!(store.shard_rows(), read_clock(shared)) };
    let answer = timeout(SCAN_TIMEOUT, both).await;
    let timed_out = Err(OwnershipStoreError::timeout("read the shard rows"));
    match answer.unwrap_or(timed_out) {
        Ok((stored, clock)) => {
            compare_clocks(shared, clock);
            let mut shards: BTreeMap<_, _> = shared
                .shards()
                .map(|shard| (shard, ShardRow::default()))
                .collect();
            let exists = |(shard, _): &(Shard, ShardRow)| shard.number() < shared.config.shards;
            shards.extend(stored.into_iter().filter(exists));
            let took = shared.mono().since(began);
            Some(ShardScan { shards, took })
        }
        Err(error) => {
            shared.report_problem(format!("cannot check the shard owners: {error}"));
            None
        }
    }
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
    shared.renew.notify_one();
}

/// Publishes the owners of the shards to the rest of the node.
pub(super) fn publish(shared: &ClusterState, rows: &ShardScan, nodes: &BTreeMap<NodeId, LeaseRow>) {
    let mut unowned = 0;
    for (shard, row) in &rows.shards {
        let owner = row.owner.filter(|owner| {
            let lease = nodes.get(&owner.node);
            !lease.is_some_and(|lease| owner.is_gone(lease))
        });
        unowned += usize::from(owner.is_none());
        match owner {
            Some(owner) => {
                shared
                    .ports
                    .ownership
                    .on_owner_read(*shard, Some(owner.node), row.epoch)
            }
            None if row.epoch > Epoch(0) => shared.ports.ownership.orphaned(*shard, row.epoch),
            None => {}
        }
    }
    let takers = nodes
        .values()
        .filter(|row| row.state == zajil_model::lease::NodeState::Alive);
    let expected = rows.shards.len().checked_div(takers.count()).unwrap_or(0);
    shared.metrics.scanned(rows.took, unowned, expected);
}

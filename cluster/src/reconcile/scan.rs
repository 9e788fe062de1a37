//! Reads the rows of all groups and publishes the owners to the rest of the node.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState};
use zajil_model::cluster::shard_group::{GROUPS, ShardGroup};
use zajil_model::id::Epoch;
use zajil_model::time::Mono;

use super::clock_check::check_clock;
use crate::ownership::count_shards;
use crate::ownership_store::OwnershipStoreError;
use crate::state::ClusterState;

/// Time limit for reading all rows: ten times what a slow database needs for a request.
const SCAN_TIMEOUT: Duration = Duration::from_millis(2_500);

#[derive(Debug)]
pub(super) struct ShardScan {
    pub(super) rows: BTreeMap<ShardGroup, ShardRow>,
    took: Duration,
}

/// Schedule for reading the rows.
#[derive(Debug, Default)]
pub(super) struct ScanTimer {
    is_running: bool,
    /// When the last read ended.
    last: Mono,
    /// The shortest pause that was requested since the last read began.
    pause: Duration,
}

impl ScanTimer {
    /// Returns whether a read has to begin now. The next one is due at most `pause` after it.
    pub(super) fn begin(&mut self, now: Mono, pause: Duration) -> bool {
        let is_due = self.due_at().is_some_and(|due| due <= now);
        if is_due {
            (self.is_running, self.pause) = (true, pause);
        }
        is_due
    }

    pub(super) const fn end(&mut self, now: Mono) {
        (self.is_running, self.last) = (false, now);
    }

    /// Requests another read, at most `pause` after the last or the running one.
    pub(super) fn within(&mut self, pause: Duration) {
        self.pause = self.pause.min(pause);
    }

    pub(super) fn due_at(&self) -> Option<Mono> {
        (!self.is_running).then(|| self.last + self.pause)
    }
}

/// Reads the rows. Returns `None` if the store did not respond. The first read also compares the
/// clocks, so that a node with a wrong clock acquires nothing.
pub(super) async fn read(shared: &ClusterState, is_first: bool) -> Option<ShardScan> {
    let began = shared.mono();
    let read = async {
        if is_first {
            check_clock(shared).await?;
        }
        shared
            .ports
            .ownership_store
            .owner_rows(shared.groups())
            .await
    };
    let answer = timeout(SCAN_TIMEOUT, read).await;
    let timed_out = Err(OwnershipStoreError::timeout("read the shard rows"));
    match answer.unwrap_or(timed_out) {
        Ok(rows) => Some(ShardScan {
            rows: rows.into_iter().collect(),
            took: shared.mono().since(began),
        }),
        Err(error) => {
            shared.report_problem(format!("cannot check the shard owners: {error}"));
            None
        }
    }
}

/// Publishes the owners of the shards to the rest of the node.
pub(super) fn publish(shared: &ClusterState, scan: &ShardScan, nodes: &BTreeMap<NodeId, LeaseRow>) {
    let (ownership, mut unowned) = (&shared.ports.ownership, Vec::new());
    for (group, row) in &scan.rows {
        let owner = row.owner.filter(|owner| {
            let lease = nodes.get(&owner.node);
            !lease.is_some_and(|lease| owner.is_gone(lease))
        });
        unowned.extend(owner.is_none().then_some(group));
        match owner {
            Some(owner) => ownership.on_owner_read(*group, Some(owner.node), row.epoch),
            // The group never had an owner. An import leaves it in the first epoch.
            None if row.owner.is_none() && row.epoch <= Epoch(1) => {}
            None => ownership.orphaned(*group, row.epoch),
        }
    }
    let takers = nodes
        .values()
        .filter(|row| row.state == NodeState::Alive)
        .count();
    if takers > usize::from(GROUPS) && ownership.held_shards() == 0 {
        shared.report_problem(format!(
            "only {GROUPS} of the {takers} nodes can own shards: this node is a spare"
        ));
    }
    let expected = count_shards(scan.rows.keys())
        .checked_div(takers)
        .unwrap_or(0);
    shared
        .metrics
        .scanned(scan.took, count_shards(unowned), expected);
}

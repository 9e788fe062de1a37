//! Simulated clusters with all 1,024 shards: their requests, and a slow drain.

use std::time::Duration;

use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::shard_group::GROUPS;
use zajil_model::id::SHARDS;

use crate::nemesis::Nemesis;
use crate::store::Connection;
use crate::world::{Variant, World};

const FIRST: NodeId = NodeId(1);

async fn three_nodes() -> Nemesis {
    let mut cluster = Nemesis::new(1, Variant::Whole);
    cluster.world.groups = GROUPS;
    let mut cluster = cluster.settle(3).await;
    cluster.pass(Duration::from_secs(10)).await;
    cluster
}

/// Returns the numbers of scans and of writes of owners since the last call.
fn take_requests(world: &World) -> [usize; 2] {
    let state = &mut *world.store.state.lock();
    [&mut state.scans, &mut state.owner_writes].map(std::mem::take)
}

fn served(world: &World) -> u16 {
    let running = world.nodes.values().filter(|process| process.runs());
    running
        .map(|process| process.cluster.ownership().owned())
        .sum()
}

#[tokio::test(start_paused = true)]
async fn idle_node_reads_the_owners_once_a_minute() {
    let mut cluster = three_nodes().await;
    take_requests(&cluster.world);
    let before = cluster.world.store.lease_reads();

    cluster.pass(Duration::from_secs(60)).await;

    assert_eq!(take_requests(&cluster.world), [3, 0]);
    let reads = cluster.world.store.lease_reads() - before;
    assert!(
        reads <= 200,
        "{reads} reads for 90 renewals and two monitors"
    );
}

#[tokio::test(start_paused = true)]
async fn takeover_writes_the_row_of_each_group_once() {
    let mut cluster = three_nodes().await;
    let groups = cluster.world.nodes[&FIRST].worker.serves();
    take_requests(&cluster.world);

    cluster.world.nodes[&FIRST].kill.cancel();
    cluster.pass(Duration::from_millis(8_500)).await;
    assert_eq!(served(&cluster.world), SHARDS);
    cluster.pass(Duration::from_secs(15)).await;

    let [scans, writes] = take_requests(&cluster.world);
    assert_eq!(writes, groups);
    assert!(scans <= 10, "{scans} scans");
}

#[tokio::test(start_paused = true)]
async fn drain_hands_over_everything_despite_slow_store_and_acks() {
    let mut cluster = three_nodes().await;
    let process = cluster.world.nodes[&FIRST].clone();
    let held = usize::from(process.cluster.ownership().owned());
    *process.worker.acks_take.lock() = Duration::from_secs(4);
    for node in cluster.world.nodes.keys() {
        cluster
            .world
            .store
            .set_connection(*node, Connection::Delayed);
    }

    let drain = async move { process.cluster.drain(Duration::from_secs(20)).await };
    let drained = cluster.world.tasks.spawn(drain);
    cluster
        .until(Duration::from_secs(8), |world| !world.nodes[&FIRST].runs())
        .await;

    let report = drained.await.unwrap();
    assert_eq!((report.handed_over, report.dropped), (held, 0));
    assert_eq!(served(&cluster.world), SHARDS);
}

//! All nodes of the previous version are stopped while they send, and start with this one.

use anyhow::{Result, ensure};
use zajil_tests::clock::wall_micros;
use zajil_tests::program::Program;

use super::skip_wait_for_repeats;
use crate::journey::setup::{Journey, NODES};
use crate::journey::work::Work;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let node = journey.next_victim();
    let work = Work::start(journey, node).await;

    let (cluster, stopped_at) = (&mut journey.cloud.cluster, wall_micros());
    for node in NODES {
        let ended = cluster.stop(node).await?;
        ensure!(ended.success(), "node {node} ended with {ended}");
    }
    for node in NODES {
        cluster.run_next(node, Program::UnderTest);
        cluster.node_mut(node).launch()?;
    }
    for node in NODES {
        cluster.node_mut(node).await_ready().await?;
    }

    work.ensure_unfinished_at(journey, stopped_at)?;
    journey.await_whole().await;
    journey.ledger.end_outage(stopped_at);
    skip_wait_for_repeats(journey).await;
    work.await_resumed(journey).await
}

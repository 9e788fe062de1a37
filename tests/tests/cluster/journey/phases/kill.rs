//! The node that posts to the webhook is killed while it sends. The other nodes take over both jobs.

use std::collections::BTreeMap;

use anyhow::Result;
use zajil_tests::cluster::Cluster;
use zajil_tests::wait::await_with_progress;

use crate::journey::setup::{Journey, PATIENCE};
use crate::journey::work::Work;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let victim = await_poster(journey.cluster()).await;
    journey.victim = victim;
    let work = Work::start(journey, victim).await;

    let killed_at = journey.cloud.cluster.kill(victim).await;

    work.ensure_unfinished_at(journey, killed_at)?;
    journey.cluster().await_owned(PATIENCE).await;
    journey.ledger.end_outage(killed_at);
    work.await_resumed(journey).await?;
    let poster = await_poster(journey.cluster()).await;
    println!("node {poster} posts the events in place of node {victim}");
    journey.start_again(victim).await
}

/// Waits until a running node posts events. Returns its number.
async fn await_poster(cluster: &Cluster) -> u8 {
    let before = posts(cluster).await;
    await_with_progress("a node posts events", PATIENCE, async || {
        let now = posts(cluster).await;
        let poster = now.keys().copied().find(|node| now[node] > before[node]);
        poster.ok_or(now)
    })
    .await
}

/// Returns how many events each running node has posted.
async fn posts(cluster: &Cluster) -> BTreeMap<u8, u64> {
    let mut posts = BTreeMap::new();
    for node in cluster.running() {
        let count = cluster
            .node(node)
            .metric("zajil_webhook_deliveries_total")
            .await;
        posts.insert(node, count.unwrap_or(0.0) as u64);
    }
    posts
}

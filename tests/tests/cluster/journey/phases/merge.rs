//! The last node is upgraded, and another one is killed while the shards are merged into groups.
//!
//! The other nodes must finish the merge. After that, the previous version must refuse to start.

use anyhow::{Context, Result, ensure};
use zajil_model::id::SHARDS;
use zajil_tests::program::Program;
use zajil_tests::wait::await_with_progress;

use super::{drain, slow};
use crate::journey::setup::{Journey, PATIENCE};

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let all = u64::from(SHARDS);
    let singles = journey.cluster().singles(journey.victim).await;
    ensure!(singles == all, "shards were merged beside an older node");
    drain::upgrade(journey).await?;

    // With a slow database, the victim needs many seconds for its part of the merge.
    let victim = journey.next_victim();
    journey.proxy(victim).delay_responses(slow::DELAY);
    let singles = await_with_progress("the merge has begun", PATIENCE, async || {
        let singles = journey.cluster().singles(victim).await;
        let owned = journey.cluster().owned_shards().await;
        (singles < all).then_some(singles).ok_or(owned)
    })
    .await;
    let cluster = &mut journey.cloud.cluster;
    let killed_at = cluster.kill(victim).await;
    println!("node {victim} is killed while {singles} shards are not merged yet");
    ensure!(singles > 0, "the merge had ended before the kill");
    cluster.await_merged(PATIENCE).await;
    journey.ledger.end_outage(killed_at);

    cluster.run_next(victim, Program::Previous);
    let refusal = cluster.start(victim).await.err();
    let refusal = refusal.context("the previous version starts after the merge")?;
    let is_explained = refusal.to_string().contains("use a newer build");
    ensure!(is_explained, "{refusal}");
    cluster.run_next(victim, Program::UnderTest);
    journey.start_again(victim).await
}

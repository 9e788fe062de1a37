//! The node that posts to the webhook is killed while it sends. The other nodes take over both jobs.

use anyhow::Result;

use crate::journey::setup::{Journey, PATIENCE};
use crate::journey::work::Work;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let victim = journey.cluster().await_poster(PATIENCE).await;
    journey.victim = victim;
    let work = Work::start(journey, victim).await;

    let killed_at = journey.cloud.cluster.kill(victim).await;

    work.ensure_unfinished_at(journey, killed_at)?;
    journey.cluster().await_owned(PATIENCE).await;
    journey.ledger.end_outage(killed_at);
    work.await_resumed(journey).await?;
    let poster = journey.cluster().await_poster(PATIENCE).await;
    println!("node {poster} posts the events in place of node {victim}");
    journey.start_again(victim).await
}

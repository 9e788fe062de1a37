//! The phases of the journey. Each causes one fault under traffic, and ends it again.
//!
//! A phase asserts only what is special about its fault. The checks that follow it do the rest.

mod calm;
mod cut;
mod drain;
mod freeze;
mod hang;
mod kill;
mod slow;
mod upgrade;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use tokio::time::sleep;
use zajil_model::cluster::lease::LEASE_DURATION;
use zajil_tests::cluster::Cluster;
use zajil_tests::wait::await_with_progress;

use super::setup::{Journey, PATIENCE, STEADY_NUMBERS};

/// How long a former owner gets to do what it must not do. It would do so at once.
const TEMPTATION_TIME: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// Nothing fails.
    Calm,
    /// A node ends with `kill -9`.
    Kill,
    /// A node is suspended for longer than its lease.
    Freeze,
    /// A node is stopped gracefully.
    Drain,
    /// The database responds after 200 ms. Messages must not cost more, and a node is then drained.
    Slow,
    /// A node is killed while the database is that slow.
    SlowKill,
    /// A node loses the database while it stores a reply.
    Cut,
    /// A node loses the database while it accepts a message.
    CutMessage,
    /// No node gets a response from the database for a minute, while people write STOP.
    Hang,
    /// All nodes are stopped, and start with the program under test.
    Upgrade,
}

impl Phase {
    /// Returns how much of the daily limit the phase needs, apart from the usual traffic.
    pub(super) fn own_people(self) -> u32 {
        if self == Self::Slow { slow::PEOPLE } else { 0 }
    }

    /// Runs the part of the phase that comes before the traffic.
    pub(super) async fn prepare(self, journey: &mut Journey) -> Result<()> {
        match self {
            Self::Slow => slow::compare_costs(journey).await?,
            Self::SlowKill => journey.delay_responses(slow::DELAY),
            _ => {}
        }
        Ok(())
    }

    pub(super) async fn run(self, journey: &mut Journey) -> Result<()> {
        match self {
            Self::Calm => calm::run(journey).await,
            Self::Kill | Self::SlowKill => kill::run(journey).await,
            Self::Freeze => freeze::run(journey).await,
            Self::Drain | Self::Slow => drain::run(journey).await,
            Self::Cut => cut::run(journey, cut::Late::Reply).await,
            Self::CutMessage => cut::run(journey, cut::Late::Message).await,
            Self::Hang => hang::run(journey).await,
            Self::Upgrade => upgrade::run(journey).await,
        }
    }
}

/// Waits for the duration of a lease, and checks that these nodes, which cannot reach the database,
/// have noticed the end of theirs. Returns how many messages the nodes have submitted so far.
async fn await_lease_end(cluster: &Cluster, nodes: &[u8]) -> Result<f64> {
    sleep(LEASE_DURATION).await;
    for node in nodes {
        let status = cluster.node(*node).get("/cluster").await.data();
        let mut all = status["nodes"].as_array().into_iter().flatten();
        let own = all.find(|member| member["here"] == true);
        let own = own.with_context(|| format!("node {node} does not list itself: {status}"))?;
        ensure!(
            own["state"] != "live",
            "node {node} is live without the database"
        );
    }
    submitted(cluster, nodes).await
}

/// Checks that these nodes have submitted nothing since [`await_lease_end`] returned `before`.
async fn ensure_silent(cluster: &Cluster, nodes: &[u8], before: f64) -> Result<()> {
    let late = submitted(cluster, nodes).await? - before;
    ensure!(
        late == 0.0,
        "nodes {nodes:?} submitted {late} messages without a lease"
    );
    Ok(())
}

/// After an outage of all nodes, marketing would wait a minute or more for Meta's repeats.
async fn skip_wait_for_repeats(journey: &Journey) {
    let cluster = journey.cluster();
    for instance in &cluster.instances[..STEADY_NUMBERS] {
        let (operator, path) = (
            cluster.node(1).operator(),
            format!("/instances/{instance}/skip-wait"),
        );
        await_with_progress("the wait is skipped", PATIENCE, async || {
            let skipped = operator.dashboard(cluster.account.id, Method::POST, &path, None);
            let skipped = skipped.await;
            skipped.is_success().then_some(()).ok_or(skipped.text())
        })
        .await;
    }
}

async fn submitted(cluster: &Cluster, nodes: &[u8]) -> Result<f64> {
    let mut sum = 0.0;
    for node in nodes {
        let count = cluster
            .node(*node)
            .metric("zajil_transport_frames_total")
            .await;
        sum += count.context("the node does not count its submissions")?;
    }
    Ok(sum)
}

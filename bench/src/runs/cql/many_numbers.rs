//! Benchmark `cql_campaign`: three nodes with many numbers of one account and one Meta app.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::json;
use tempfile::TempDir;
use tokio::time::sleep;
use zajil_graph_simulator::Limits;
use zajil_tests::cloud_api::many;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::operator::Pace;
use zajil_tests::wait::{await_with_progress, seconds};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::NODES;
use super::requests::{DatabaseRequests, FLUSHED, count_during, count_for};
use crate::cluster::{Cluster, OWN_PROGRAM};
use crate::graph::{self, Graph};
use crate::measure::{cpu_of, each};
use crate::progress::{LOAD_MARGIN, step};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

pub(in crate::runs) mod audience;
pub(in crate::runs) mod contacts;
pub(in crate::runs) mod cost;
pub(in crate::runs) mod import;
pub(in crate::runs) mod limits;
pub(in crate::runs) mod rate;
pub(in crate::runs) mod reply;
mod rounds;
pub(in crate::runs) mod scale;
pub(in crate::runs) mod slow_database;

/// A marketing template of the simulator.
const TEMPLATE: &str = "autumn_offer";

/// Statuses of each message: `sent`, `delivered` and `read`.
const STATUSES: u64 = 3;

/// Time limit for a step of the set-up: ten times what two cores need.
const SETUP_TIMEOUT: Duration = seconds(1_800);

/// Time without a message after which the nodes are asked. More questions would count as their
/// load.
const QUIET: Duration = seconds(2);

/// The fields are dropped in this order, so that the nodes end first.
struct Sender {
    cluster: Cluster,
    graph: Graph,
    folder: TempDir,
}

pub(in crate::runs) async fn campaign(run: BenchOptions) -> Result<()> {
    let (rows, span) = (
        run.rows.unwrap_or(run.count(12_000, 300)),
        run.seconds(120.0, 3.0),
    );
    let sizes = run
        .numbers
        .map_or(run.count(vec![10, 1_000], vec![10]), |numbers| {
            vec![numbers]
        });
    for numbers in sizes {
        let (sender, rate) = (Sender::start(&run, numbers).await?, f64::from(rows) / span);
        let (cluster, _balancer) = (&sender.cluster, sender.receive_statuses().await?);
        // Starts the actors, and lets Cassandra compile its code.
        let first = rows / 4;
        sender.send(0..first, rate).await?;

        let began = sender.cpu()?;
        let idle = count_for(cluster, &NODES, run.count(FLUSHED, QUIET)).await?;
        let rested = sender.cpu()?;
        let loaded = sender.send(first..first + rows, rate).await?;
        let ended = sender.cpu()?;

        let statuses = cluster.statuses().await;
        let refused = sender.graph.counts().await?.failed_callbacks;
        let details = json!({
            "numbers": numbers, "rows": rows, "seconds": loaded.seconds, "refused_callbacks": refused,
            "statuses": statuses, "idle_per_second": idle.by_kind(idle.seconds),
            "per_message_with_idle": loaded.by_kind(rows.into()),
        });
        let result = |figure, value, unit| {
            BenchResult::new("cql_campaign", figure, value, unit, details.clone())
        };
        let cost = loaded.cost_above(&idle, rows.into());
        for (figure, value, unit, most) in [
            (
                "idle_requests",
                idle.cost(idle.seconds).requests,
                "1/s",
                15.0,
            ),
            ("requests", cost.requests, "1/message", 6.0),
            ("paxos_rounds", cost.paxos_rounds, "1/message", 0.1),
        ] {
            print_result(&result(figure, value, unit).with_goal(Goal::AtMost(most)));
        }
        print_result(&result("partitions", cost.partitions, "1/message"));
        let cpu = cpu_above_idle([began, rested, ended], loaded.seconds / idle.seconds);
        for (cpu, figure) in cpu.into_iter().zip(["nodes_cpu", "database_cpu"]) {
            print_result(&result(figure, each(cpu, rows.into()), "us/message"));
        }
    }
    Ok(())
}

/// Takes [`Sender::cpu`] before a rest, between the rest and a load, and after the load, which has
/// lasted `ratio` times as long. Returns the CPU times that the load has added.
fn cpu_above_idle([began, rested, ended]: [Vec<Duration>; 3], ratio: f64) -> Vec<Duration> {
    let added = |at: usize| {
        let idle = (rested[at] - began[at]).mul_f64(ratio);
        (ended[at] - rested[at]).saturating_sub(idle)
    };
    (0..ended.len()).map(added).collect()
}

impl Sender {
    async fn start(run: &BenchOptions, numbers: u32) -> Result<Self> {
        let server = Server::start().await?;
        Self::start_on(server, ClusterBuilder::new(), run, numbers, None).await
    }

    async fn start_on(
        server: Server,
        builder: ClusterBuilder,
        run: &BenchOptions,
        numbers: u32,
        people_a_day: Option<u32>,
    ) -> Result<Self> {
        let folder = run.folder()?;
        let graph = Graph::start(folder.path(), numbers as usize).await?;
        let limits = Limits {
            people_a_day,
            ..graph::limits()
        };
        graph.change_script(json!({ "limits": limits })).await?;
        let builder = builder.run_as(OWN_PROGRAM).nodes(3);
        Self::with(server, builder, graph, folder, numbers, 80.0).await
    }

    /// Starts the nodes of a builder, whose numbers may each send `pace` messages a second.
    async fn with(
        server: Server,
        builder: ClusterBuilder,
        graph: Graph,
        folder: TempDir,
        numbers: u32,
        pace: f64,
    ) -> Result<Self> {
        let keys = folder.path().join("secrets.key");
        std::fs::write(&keys, SecretKeys::file_text([7; KEY_BYTES]))
            .context("cannot store a key")?;
        let builder = builder
            .with("cloud.base_url", format!("http://{}", graph.address))
            .with("secrets.keys", keys.to_string_lossy());
        let mut cluster = Cluster::start_on(server, builder).await?;
        let creating = async {
            many::create_instances(
                &mut cluster.nodes,
                &vec![Pace::new(pace, (pace / 10.0) as u32); numbers as usize],
            )
            .await;
            Ok(())
        };
        step(
            format!("create {numbers} instances"),
            SETUP_TIMEOUT,
            creating,
        )
        .await?;
        Ok(Self {
            cluster,
            graph,
            folder,
        })
    }

    /// Sends to the next people, and waits until their statuses are stored and flushed.
    async fn send(&self, people: Range<u32>, rate: f64) -> Result<DatabaseRequests> {
        let name = format!("send {} messages", people.len());
        let all = u64::from(people.end);
        let sending = step(name, SETUP_TIMEOUT, async {
            many::start_campaign(&self.cluster.nodes, TEMPLATE, people, rate).await;
            self.await_sent(all).await;
            sleep(FLUSHED).await;
            Ok(())
        });
        count_during(&self.cluster, &self.cluster.nodes.running(), sending).await
    }

    /// Waits until `all` messages since the start are sent, and their statuses are stored.
    async fn await_sent(&self, all: u64) {
        await_with_progress("all are sent", LOAD_MARGIN, async || {
            let before = self.graph.counts().await.map_err(|_| None)?.accepted;
            sleep(QUIET).await;
            let counts = self.graph.counts().await.map_err(|_| None)?;
            // After a lost lease, some settle as `unknown`, and never arrive.
            let is_done = counts.accepted == before
                && counts.events >= STATUSES * before
                && (before >= all || self.is_settled().await);
            is_done
                .then_some(())
                .ok_or(Some((counts.accepted, counts.events)))
        })
        .await;
    }

    async fn is_settled(&self) -> bool {
        let statuses = self.cluster.statuses().await;
        statuses["pending"] == 0 && statuses["processing"] == 0
    }

    /// Returns the CPU time of the nodes, and then that of the database if this run has started it.
    fn cpu(&self) -> Result<Vec<Duration>> {
        let database = self.cluster.server.processes()?.into_iter().map(cpu_of);
        std::iter::once(self.cluster.cpu())
            .chain(database)
            .collect()
    }
}

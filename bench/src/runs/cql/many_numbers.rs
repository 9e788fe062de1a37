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

use super::requests::{FLUSHED, RequestCounter, at_rest};
use crate::cluster::Cluster;
use crate::graph::{self, Graph};
use crate::measure::{cpu_of, each};
use crate::progress::{LOAD_MARGIN, step};
use crate::result::BenchResult;
use crate::runs::{BenchOptions, print_result};

pub(in crate::runs) mod limits;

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
    _folder: TempDir,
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
        let idle = at_rest(cluster, run.count(15.0, 2.0)).await?;
        let (rested, counting) = (sender.cpu()?, RequestCounter::begin(cluster).await?);
        sender.send(first..first + rows, rate).await?;
        let (ended, loaded) = (sender.cpu()?, counting.end(cluster, rows.into()).await?);

        let statuses = cluster.statuses().await;
        let refused = sender.graph.counts().await?.failed_callbacks;
        let print = |figure, unit, total: f64, at_rest: f64| {
            let details = json!({
                "numbers": numbers, "rows": rows, "seconds": loaded.seconds, "refused_callbacks": refused,
                "statuses": statuses,
                "per_second_at_rest": at_rest / idle.seconds,
                "above_rest": loaded.above(total, at_rest / idle.seconds),
                "requests_per_message": loaded.by_kind(f64::from(rows)),
            });
            print_result(&BenchResult::new(
                "cql_campaign",
                figure,
                total / f64::from(rows),
                unit,
                details,
            ));
        };
        print("requests", "requests/message", loaded.total(), idle.total());
        for (at, figure) in ["nodes_cpu", "database_cpu"]
            .into_iter()
            .enumerate()
            .take(ended.len())
        {
            print(
                figure,
                "us/message",
                each(ended[at] - rested[at], 1),
                each(rested[at] - began[at], 1),
            );
        }
    }
    Ok(())
}

impl Sender {
    async fn start(run: &BenchOptions, numbers: u32) -> Result<Self> {
        Self::start_with_limit(run, numbers, None).await
    }

    async fn start_with_limit(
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
        let keys = folder.path().join("secrets.key");
        std::fs::write(&keys, SecretKeys::file_text([7; KEY_BYTES]))
            .context("cannot store a key")?;
        let builder = ClusterBuilder::new()
            .with("cloud.base_url", format!("http://{}", graph.address))
            .with("secrets.keys", keys.to_string_lossy());
        let mut cluster = Cluster::start_with(builder, 3).await?;
        let creating = async {
            many::create_instances(
                &mut cluster.nodes,
                &vec![Pace::new(80.0, 8); numbers as usize],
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
            _folder: folder,
        })
    }

    /// Sends to the next people, and waits until their statuses are stored and flushed.
    async fn send(&self, people: Range<u32>, rate: f64) -> Result<()> {
        let name = format!("send {} messages", people.len());
        let all = u64::from(people.end);
        let sending = async {
            many::start_campaign(&self.cluster.nodes, "autumn_offer", people, rate).await;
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
            sleep(FLUSHED).await;
            Ok(())
        };
        step(name, SETUP_TIMEOUT, sending).await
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

//! Cluster for benchmarks: several `zajil serve` processes that share a CQL database, and a
//! simulated WhatsApp.
//!
//! The nodes run this executable, which contains the whole program `zajil` (see
//! [`ZAJIL_SUBCOMMAND`]). So a benchmark always measures the code with which it was built. All
//! processes end when the [`Cluster`] is dropped. The simulated WhatsApp writes each message that
//! it receives to a file, the ledger.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;

use crate::concurrent;
use crate::measure::cpu_of;
use crate::progress::step;
use crate::server::Server;
use crate::workload::instance_name;

mod cpu_usage;
pub(crate) mod ledger_view;
pub(crate) mod load;

use cpu_usage::ClusterCpuUsage;

/// The hidden subcommand that makes this executable behave like `zajil`.
pub(crate) const ZAJIL_SUBCOMMAND: &str = "zajil";

pub(crate) const OWN_PROGRAM: Program = Program::CurrentExecutable(ZAJIL_SUBCOMMAND);

/// Time limit for the start of all nodes, until their shards are balanced.
const START_TIMEOUT: Duration = Duration::from_secs(240);

/// Time limit for the creation of all instances (WhatsApp numbers).
const CREATION_TIMEOUT: Duration = Duration::from_secs(240);

/// Maximum number of instances that are created at the same time. All instances of an account share
/// a database partition, in which conditional writes run one after the other. On a slow machine,
/// dozens of concurrent writes time out repeatedly.
const MAX_CONCURRENT_CREATIONS: usize = 4;

/// Minimum and maximum latency of the simulated WhatsApp in milliseconds, similar to that of a
/// nearby server.
const LATENCY_MS: (u32, u32) = (2, 30);

#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) nodes: zajil_tests::Cluster,
    pub(crate) server: Server,
}

/// Number of database requests by kind.
pub(crate) type RequestCounts = BTreeMap<String, f64>;

impl Cluster {
    /// Starts this many nodes and waits until each owns its share of the shards.
    pub(crate) async fn start(count: u8) -> Result<Self> {
        let builder = ClusterBuilder::new().run_as(OWN_PROGRAM).nodes(count);
        Self::start_on(Server::start().await?, builder).await
    }

    /// Like [`Self::start`], with this database and the program and the nodes of a builder.
    pub(crate) async fn start_on(server: Server, builder: ClusterBuilder) -> Result<Self> {
        let (min, max) = LATENCY_MS;
        let start = builder
            .paces(Vec::new())
            .script(json!({ "latency": { "min_ms": min, "max_ms": max } }))
            .start_on(server.cql.clone(), "bench");
        let name = "start the nodes and balance their shards";
        let nodes = step(name, START_TIMEOUT, start).await?;
        Ok(Self { nodes, server })
    }

    pub(crate) fn cpu_usage(&self) -> Result<ClusterCpuUsage> {
        ClusterCpuUsage::begin(self.server.processes()?)
    }

    /// Creates instances that each send `rate` messages a second to the simulated WhatsApp.
    pub(crate) async fn populate(&mut self, count: usize, rate: f64) -> Result<()> {
        let settings = json!({ "address": self.nodes.whatsapp.address().to_string() });
        let (account, pace) = (self.nodes.account.id, Pace { rate, burst: 1 });
        let operators: Arc<Vec<_>> = Arc::new(
            self.nodes
                .running()
                .into_iter()
                .map(|node| self.nodes.node(node).operator())
                .collect(),
        );
        let first = self.nodes.instances.len();
        let made = Arc::new(Mutex::new(vec![0; count]));
        let all = made.clone();
        let create = move |n: usize| {
            let (operators, settings, made) = (operators.clone(), settings.clone(), made.clone());
            async move {
                let operator = &operators[n % operators.len()];
                let name = instance_name(first + n);
                made.lock()[n] = operator
                    .create_simulator_instance(account, &name, pace, settings)
                    .await;
                Ok(())
            }
        };
        let create_all = concurrent::for_each_limited(MAX_CONCURRENT_CREATIONS, 0..count, create);
        let name = format!("create {count} instances");
        step(name, CREATION_TIMEOUT, create_all).await?;
        self.nodes.instances.extend(all.lock().iter());
        Ok(())
    }

    /// Returns the node that runs the actor of each instance. Idle instances are missing.
    pub(crate) async fn instance_owners(&self) -> BTreeMap<u64, u8> {
        let mut owners = BTreeMap::new();
        for node in self.nodes.running() {
            let text = self.nodes.node(node).get("/metrics/instances").await.text();
            let ids = text.lines().filter_map(|line| {
                let rest = line.strip_prefix("zajil_instance_state{id=\"")?;
                let (id, rest) = rest.split_once('"')?;
                let is_asleep = rest.contains("state=\"asleep\"");
                id.parse::<u64>().ok().filter(|_| !is_asleep)
            });
            owners.extend(ids.map(|id| (id, node)));
        }
        owners
    }

    /// Returns the database requests of some nodes since their start, and how many partitions those
    /// requests have read or written.
    pub(crate) async fn requests(&self, nodes: &[u8]) -> (RequestCounts, f64) {
        let (mut pages, mut partitions) = (String::new(), 0.0);
        for number in nodes {
            let node = self.nodes.node(*number);
            pages += &node.get("/metrics").await.text();
            let own = node.metric("zajil_cql_partitions_total").await;
            partitions += own.expect("a running node has used the database");
        }
        (
            counted(&pages, "zajil_cql_requests_total", "kind"),
            partitions,
        )
    }

    /// Returns the CPU time of all running nodes since their start.
    pub(crate) fn cpu(&self) -> Result<Duration> {
        self.processes()?.into_iter().map(cpu_of).sum()
    }

    /// Returns the process ids of the running nodes.
    pub(crate) fn processes(&self) -> Result<Vec<u32>> {
        let pid = |node| Some(self.nodes.node(node).process()?.pid());
        let all: Option<_> = self.nodes.running().into_iter().map(pid).collect();
        all.context("a running node has a process")
    }

    /// Returns the number of messages by status.
    pub(crate) async fn statuses(&self) -> Value {
        self.nodes.customer.get("/stats").await.data()["by_status"].take()
    }
}

/// Sums the samples of a metric by the value of one label.
fn counted(text: &str, name: &str, label: &str) -> RequestCounts {
    let mut sums = RequestCounts::new();
    let label = format!("{label}=\"");
    for line in text.lines() {
        let value = || {
            let (labels, value) = line
                .strip_prefix(name)?
                .strip_prefix('{')?
                .split_once("} ")?;
            let (_, rest) = labels.split_once(&label)?;
            Some((
                rest.split_once('"')?.0.to_owned(),
                value.parse::<f64>().ok()?,
            ))
        };
        if let Some((of, value)) = value() {
            *sums.entry(of).or_default() += value;
        }
    }
    sums
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_samples_are_summed_by_label() {
        let text = "# TYPE a counter\na{kind=\"read\",outcome=\"ok\"} 3\n\
                    a{kind=\"read\",outcome=\"unknown\"} 1\na{kind=\"lwt\",outcome=\"ok\"} 2\n\
                    ab{kind=\"read\"} 9\n";

        let sums = counted(text, "a", "kind");

        assert_eq!(
            sums,
            [("lwt".to_owned(), 2.0), ("read".to_owned(), 4.0)].into()
        );
    }
}

//! Sends the same campaign several times through each cluster, and measures what a message costs.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde::Serialize;
use tokio::time::sleep;
use zajil_tasks::try_join_all;
use zajil_tests::cloud_api::many;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::program::Program;
use zajil_tests::tcp_proxy::TcpProxy;

use super::{QUIET, SETUP_TIMEOUT, Sender, TEMPLATE};
use crate::graph::{Graph, LEDGER};
use crate::measure::{ContextSwitches, cpu_of, median, now};
use crate::progress::step;
use crate::runs::BenchOptions;
use crate::runs::cql::requests::FLUSHED;
use crate::server::Server;

/// Each number may send this many times its share of the rate, so that only the campaign limits it.
const HEADROOM: f64 = 2.0;

/// Time after which everything about a message is stored. The index of people is written last, once
/// a minute.
const SETTLED: Duration = Duration::from_secs(62);

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Load {
    pub(super) nodes: u8,
    pub(super) numbers: u32,
    /// Messages a second of all numbers together.
    pub(super) rate: f64,
    pub(super) seconds: f64,
}

/// What a message has cost in one round, from its upload until it is read and flushed.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Round {
    pub(super) nodes_cpu_us: f64,
    /// 0 if the benchmark has not started the server.
    pub(super) database_cpu_us: f64,
    /// Number of calls that the nodes have made to each other.
    pub(super) calls: f64,
    pub(super) requests: f64,
    pub(super) partitions: f64,
    /// The largest share that one node has in the CPU time of all.
    pub(super) busiest_node: f64,
    /// Voluntary context switches by the name of the thread, until the last status.
    pub(super) switches: BTreeMap<String, f64>,
    /// What idle nodes and an idle database would have added to the two CPU times.
    idle_cpu_us: [f64; 2],
    /// Shows whether the machine has kept up with the load.
    seconds_until_read: f64,
}

/// A cluster that is warmed up. The fields are dropped in this order, so that the nodes end first.
pub(super) struct Rounds {
    pub(super) sender: Sender,
    _balancer: TcpProxy,
    pub(super) load: Load,
    people: Range<u32>,
    /// What each counter gains in a second without a load.
    idle: Vec<f64>,
    latest: Option<Sent>,
    pub(super) finished: Vec<Round>,
}

/// A round whose messages are read, but may not be flushed.
struct Sent {
    counters_before: Vec<f64>,
    began: Instant,
    until_read: Duration,
    switches: BTreeMap<String, f64>,
}

/// Measures the rounds of several clusters, and calls `between` after each round of all. Only one
/// cluster sends at a time, so that a slow phase of the machine affects all alike.
pub(super) async fn take_turns(
    run: &BenchOptions,
    clusters: &mut [Rounds],
    mut between: impl AsyncFnMut() -> Result<()>,
) -> Result<()> {
    let (count, settled) = (run.rounds(5, 1), run.count(SETTLED, QUIET));
    sleep(settled).await;
    let rest = run.count(FLUSHED, QUIET);
    try_join_all(clusters.iter_mut().map(|one| one.measure_idle(rest))).await?;
    for number in 1..=count {
        for cluster in &mut *clusters {
            cluster.finish(settled).await?;
            let name = format!("round {number} of {count} on {} nodes", cluster.load.nodes);
            step(name, SETUP_TIMEOUT, cluster.send()).await?;
        }
        between().await?;
    }
    for cluster in clusters {
        cluster.finish(settled).await?;
    }
    Ok(())
}

impl Load {
    pub(super) fn messages(self) -> u32 {
        (self.rate * self.seconds) as u32
    }

    /// Returns the rate limit of each number.
    pub(super) fn pace(self) -> f64 {
        (HEADROOM * self.rate / f64::from(self.numbers)).max(80.0)
    }
}

impl Rounds {
    pub(super) async fn start(run: &BenchOptions, program: Program, load: Load) -> Result<Self> {
        let (server, folder) = (Server::start().await?, run.folder()?);
        let graph = Graph::start_without_tls(folder.path().join(LEDGER), load.numbers as usize);
        let (graph, builder) = (graph.await?, ClusterBuilder::new().run_as(program));
        let builder = builder.nodes(load.nodes);
        let sender =
            Sender::with(server, builder, graph, folder, load.numbers, load.pace()).await?;
        let mut rounds = Self {
            _balancer: sender.receive_statuses().await?,
            sender,
            load,
            people: 0..0,
            idle: Vec::new(),
            latest: None,
            finished: Vec::new(),
        };
        // Starts the actors, and lets Cassandra compile its code.
        step("warm up", SETUP_TIMEOUT, rounds.send()).await?;
        rounds.latest = None;
        Ok(rounds)
    }

    /// Starts a campaign to new people.
    pub(super) async fn start_campaign(&mut self) {
        self.people = self.people.end..self.people.end + self.load.messages();
        let (nodes, people) = (&self.sender.cluster.nodes, self.people.clone());
        many::start_campaign(nodes, TEMPLATE, people, self.load.rate).await;
    }

    async fn measure_idle(&mut self, rest: Duration) -> Result<()> {
        let before = self.counters().await?;
        sleep(rest).await;
        let gains = self.counters().await?.into_iter().zip(before);
        self.idle = Vec::from_iter(gains.map(|(now, then)| (now - then) / rest.as_secs_f64()));
        Ok(())
    }

    async fn send(&mut self) -> Result<()> {
        let (counters_before, began) = (self.counters().await?, now());
        let switches = ContextSwitches::of(self.sender.cluster.processes()?);
        self.start_campaign().await;
        self.sender.await_sent(self.people.end.into()).await;
        let accepted = self.sender.graph.counts().await?.accepted;
        if accepted < u64::from(self.people.end) {
            let (cluster, all) = (&self.sender.cluster, self.people.end);
            let lost = cluster.nodes.lost_leases().await;
            let statuses = cluster.statuses().await;
            bail!(
                "only {accepted} of {all} messages were sent, and the nodes have lost {lost} \
                 leases. The machine may be too slow for this load. The statuses are {statuses}"
            );
        }
        self.latest = Some(Sent {
            counters_before,
            began,
            until_read: began.elapsed(),
            switches: switches.since(self.load.messages()),
        });
        Ok(())
    }

    /// Ends the latest round, at least `settled` after its last status.
    async fn finish(&mut self, settled: Duration) -> Result<()> {
        let Some(sent) = self.latest.take() else {
            return Ok(());
        };
        sleep((sent.until_read + settled).saturating_sub(sent.began.elapsed())).await;
        let (before, after) = (sent.counters_before, self.counters().await?);
        let seconds = sent.began.elapsed().as_secs_f64();
        let each = |at: usize| {
            (after[at] - before[at] - self.idle[at] * seconds) / f64::from(self.load.messages())
        };
        let [calls, requests, partitions, database_cpu_us] = [0, 1, 2, 3].map(each);
        let nodes = Vec::from_iter((4..after.len()).map(each));
        let nodes_cpu_us = nodes.iter().sum();
        self.finished.push(Round {
            nodes_cpu_us,
            database_cpu_us,
            calls,
            requests,
            partitions,
            busiest_node: nodes.into_iter().fold(0.0, f64::max) / nodes_cpu_us,
            switches: sent.switches,
            idle_cpu_us: [self.idle[4..].iter().sum(), self.idle[3]]
                .map(|idle| idle * seconds / f64::from(self.load.messages())),
            seconds_until_read: sent.until_read.as_secs_f64(),
        });
        Ok(())
    }

    /// Returns the calls, the requests, the partitions, and the CPU time in microseconds of the
    /// database and of each node.
    async fn counters(&self) -> Result<Vec<f64>> {
        let cluster = &self.sender.cluster;
        let (requests, partitions) = cluster.requests(&cluster.nodes.running()).await;
        let calls = cluster.nodes.total("zajil_link_calls_total").await;
        let database = cluster.server.processes()?.into_iter().map(cpu_of);
        let micros = |time: Duration| time.as_secs_f64() * 1e6;
        let database = micros(database.sum::<Result<_>>()?);
        let mut all = vec![calls, requests.values().sum(), partitions, database];
        for process in cluster.processes()? {
            all.push(micros(cpu_of(process)?));
        }
        Ok(all)
    }
}

pub(super) fn median_of(rounds: &[Round], value: fn(&Round) -> f64) -> f64 {
    median(&Vec::from_iter(rounds.iter().map(value)))
}

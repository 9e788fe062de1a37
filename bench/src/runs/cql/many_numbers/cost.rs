//! Benchmark `cql_cost`: what a message costs on three nodes, beside the embedded store and beside
//! the previous version.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use serde::Serialize;
use serde_json::json;
use tempfile::TempDir;
use tokio::time::sleep;
use zajil_tests::previous_version;
use zajil_tests::program::Program;

use super::rounds::{Load, Round, Rounds, median_of, take_turns};
use crate::cloud_node::CloudNode;
use crate::cluster::OWN_PROGRAM;
use crate::graph::{Graph, LEDGER};
use crate::measure::{ContextSwitches, cpu_of, each, median, now};
use crate::result::{BenchResult, Goal, NO_REGRESSION};
use crate::runs::campaign::{await_quiet, await_statuses, offer};
use crate::runs::{BenchOptions, print_result};

/// Time before each round in which the cost of an idle single node is measured.
const REST: Duration = Duration::from_secs(5);

/// CPU time of the nodes, compared with the embedded store. In a cluster, a message causes three
/// to four times as many context switches, and no other cost stands out in a profile.
const MAX_CPU_RATIO: f64 = 3.0;

/// Partitions for a message of one ordinary number: the two links of a new recipient, and at most
/// one each for the index of people and for the log, because at 80 messages a second, few of them
/// share a write. The rest is for the flushes.
const MAX_PARTITIONS: f64 = 4.2;

/// What a message has cost a single node in one round.
#[derive(Serialize)]
struct Embedded {
    cpu_us: f64,
    switches: BTreeMap<String, f64>,
}

/// A node with the embedded store. The fields are dropped in this order, so that it ends first.
struct SingleNode {
    node: CloudNode,
    graph: Graph,
    _folder: TempDir,
    load: Load,
    /// Number of messages of all rounds.
    sent: u32,
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    for numbers in run.numbers.map_or(vec![1, 4, 100], |numbers| vec![numbers]) {
        let load = Load {
            nodes: 3,
            numbers,
            rate: if numbers == 1 { 80.0 } else { 400.0 },
            seconds: run.seconds(if numbers == 1 { 120.0 } else { 30.0 }, 4.0),
        };
        compare(&run, load).await?;
    }
    Ok(())
}

async fn compare(run: &BenchOptions, load: Load) -> Result<()> {
    let mut clusters = vec![Rounds::start(run, OWN_PROGRAM, load).await?];
    if previous_version::path_if_named().is_some() {
        clusters.push(Rounds::start(run, Program::Previous, load).await?);
    }
    let (mut single, mut embedded) = (Box::pin(SingleNode::start(run, load)).await?, Vec::new());
    take_turns(run, &mut clusters, async || {
        embedded.push(single.round().await?);
        Ok(())
    })
    .await?;
    let (cluster, previous) = (&clusters[0].finished, clusters.get(1));
    let previous = previous.map(|previous| &previous.finished);
    let details = json!({
        "load": load, "cluster": cluster, "embedded": embedded, "previous": previous,
    });
    let figure = |name, value: fn(&Round) -> f64, unit| {
        BenchResult::new(
            "cql_cost",
            name,
            median_of(cluster, value),
            unit,
            details.clone(),
        )
    };
    let beside_embedded = |result: BenchResult, value: fn(&Embedded) -> f64| {
        let values = Vec::from_iter(embedded.iter().map(value));
        result.with_baseline("embedded store", median(&values))
    };
    let goal_with = |result: BenchResult, goals: &[(u32, f64)]| match goals
        .iter()
        .find(|(numbers, _)| *numbers == load.numbers)
    {
        Some((_, most)) => result.with_goal(Goal::AtMost(*most)),
        None => result,
    };
    let nodes = figure("nodes_cpu", |round| round.nodes_cpu_us, "us/message");
    let switches = figure(
        "switches",
        |round| round.switches.values().sum(),
        "1/message",
    );
    let mut database = figure("database_cpu", |round| round.database_cpu_us, "us/message");
    if let Some(previous) = previous {
        let baseline = median_of(previous, |round| round.database_cpu_us);
        database = database.with_baseline("previous version", baseline);
        database = database.with_goal(NO_REGRESSION);
    }
    for result in [
        goal_with(
            beside_embedded(nodes, |round| round.cpu_us),
            &[(4, MAX_CPU_RATIO), (100, MAX_CPU_RATIO)],
        ),
        beside_embedded(switches, |round| round.switches.values().sum()),
        database,
        goal_with(
            figure("calls", |round| round.calls, "1/message"),
            &[(1, 1.0)],
        ),
        goal_with(
            figure("partitions", |round| round.partitions, "1/message"),
            &[(1, MAX_PARTITIONS)],
        ),
    ] {
        print_result(&result);
    }
    Ok(())
}

impl SingleNode {
    /// Like a cluster, the node first sends a campaign that is not measured.
    async fn start(run: &BenchOptions, load: Load) -> Result<Self> {
        let (folder, numbers) = (run.folder()?, load.numbers as usize);
        let graph = Graph::start_without_tls(folder.path().join(LEDGER), numbers).await?;
        let node = CloudNode::start(folder.path(), &graph, numbers, load.pace() as u32).await?;
        await_quiet(node.process()?).await?;
        let mut single = Self {
            node,
            graph,
            _folder: folder,
            load,
            sent: 0,
        };
        single.round().await?;
        Ok(single)
    }

    async fn round(&mut self) -> Result<Embedded> {
        let (process, messages) = (self.node.process()?, self.load.messages());
        let mut batch = offer();
        batch["rate"] = json!({ "count": self.load.rate, "per": "second" });
        let rested = cpu_of(process)?;
        sleep(REST).await;
        let (cpu, switches, began) = (cpu_of(process)?, ContextSwitches::of(vec![process]), now());
        let people = self.sent..self.sent + messages;
        self.sent = people.end;
        self.node.start_batches(&batch, people).await?;
        await_statuses(&self.graph, self.sent).await?;
        let idle = (cpu - rested).mul_f64(began.elapsed().div_duration_f64(REST));
        let used = (cpu_of(process)? - cpu).saturating_sub(idle);
        Ok(Embedded {
            cpu_us: each(used, messages.into()),
            switches: switches.since(messages),
        })
    }
}

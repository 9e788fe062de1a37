//! Benchmarks `accept_bulk` and `accept_single`: accepting messages over HTTP. The *front* is a
//! node that does not store messages.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use crate::disk::{BLOCK, syncs_per_second};
use crate::driver::{LoadPlan, LoadResult, RunningLoad};
use crate::measure::{Measurement, each};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};
use crate::workload::BULK;

/// Number of connections of the load.
const CONNECTIONS: usize = 64;

/// Number of instances (WhatsApp numbers), used in turn.
const INSTANCES: usize = 1_000;

/// Results of a server under load.
#[derive(Debug)]
struct ServerLoadResult {
    driven: LoadResult,
    /// CPU time of the server per message, in microseconds.
    cpu_each: f64,
    /// CPU time of the server per message by thread name, in microseconds.
    threads: BTreeMap<String, f64>,
    /// Share of the machine's CPU time that other programs used.
    other_cpu_share: f64,
}

impl ServerLoadResult {
    fn details(&self, connections: usize, instances: usize) -> Value {
        json!({
            "seconds": self.driven.seconds, "connections": connections, "instances": instances,
            "p50_us": self.driven.p50_us, "p99_us": self.driven.p99_us,
            "max_us": self.driven.max_us, "driver_cpu_us_per_message": self.driven.cpu_each(),
            "server_cpu_us_by_thread": self.threads, "foreign_cpu": self.other_cpu_share,
        })
    }
}

/// Plans a closed load: each connection sends its next request after the previous response.
fn closed(node: &TestNode, messages: usize, seconds: f64) -> Result<LoadPlan> {
    let names = node.instances.iter().map(|instance| instance.name.clone());
    Ok(LoadPlan {
        address: node.address()?,
        key: node.key()?,
        connections: CONNECTIONS,
        messages,
        instances: names.collect(),
        seconds,
        warm_up: WARM_UP,
    })
}

/// Runs a load and measures this process meanwhile.
async fn load(plan: LoadPlan) -> Result<ServerLoadResult> {
    let driving = RunningLoad::start(plan).await?;
    let measurement = Measurement::begin()?;
    let driven = driving.end().await?.all_accepted()?;
    let cpu_each = each(measurement.cpu()?, driven.messages);
    let threads = measurement.by_thread(driven.messages);
    let other_cpu_share = measurement.other_cpu_share(Duration::from_micros(driven.cpu_us))?;
    Ok(ServerLoadResult {
        driven,
        cpu_each,
        threads,
        other_cpu_share,
    })
}

/// Measures a new node under closed load. Its instances send almost nothing, so that the result
/// describes only accepting.
async fn accepting(
    store_kind: &StoreKind,
    messages: usize,
    seconds: f64,
) -> Result<ServerLoadResult> {
    let node =
        TestNode::open_with_http(store_kind, TestTransport::Simulator, INSTANCES, Speed::Idle)
            .await?;
    let loaded = load(closed(&node, messages, seconds)?).await?;
    node.close().await?;
    Ok(loaded)
}

/// Results of a node with storage, measured between two runs without storage. If the two runs
/// without storage differ, the speed of the machine changed during the measurement.
struct InterleavedRuns {
    fronts: [ServerLoadResult; 2],
    ours: ServerLoadResult,
}

async fn between(run: &BenchOptions, messages: usize) -> Result<InterleavedRuns> {
    let seconds = run.seconds(10.0, 2.0);
    let before = accepting(&StoreKind::Nothing, messages, seconds).await?;
    let folder = run.folder()?;
    let data = StoreKind::Folder(PathBuf::from(folder.path()).join("data"));
    let ours = accepting(&data, messages, seconds).await?;
    let after = accepting(&StoreKind::Nothing, messages, seconds).await?;
    Ok(InterleavedRuns {
        fronts: [before, after],
        ours,
    })
}

impl InterleavedRuns {
    fn front_rate(&self) -> f64 {
        self.fronts
            .iter()
            .map(|front| front.driven.rate())
            .sum::<f64>()
            / 2.0
    }

    fn front_cpu(&self) -> f64 {
        self.fronts.iter().map(|front| front.cpu_each).sum::<f64>() / 2.0
    }

    fn details(&self) -> Value {
        let mut details = self.ours.details(CONNECTIONS, INSTANCES);
        details["front"] = json!({
            "messages_per_second": self.fronts.each_ref().map(|front| front.driven.rate().round()),
            "cpu_us_per_message": self.fronts.each_ref().map(|front| front.cpu_each),
        });
        details
    }

    fn rate(&self, bench: &'static str) -> BenchResult {
        BenchResult::new(
            bench,
            "messages",
            self.ours.driven.rate(),
            "messages/s",
            self.details(),
        )
        .with_baseline("front", self.front_rate())
        .with_cpu(self.ours.cpu_each)
    }
}

pub(super) async fn bulk(run: BenchOptions) -> Result<()> {
    const BENCH: &str = "accept_bulk";
    let measured = between(&run, BULK).await?;
    print_result(&measured.rate(BENCH).with_goal(Goal::AtLeast(0.7)));
    let cpu = measured.ours.cpu_each;
    print_result(
        &BenchResult::new(BENCH, "cpu", cpu, "us/message", measured.details())
            .with_goal(Goal::AtMost(3.0)),
    );
    let folder = run.folder()?;
    let syncs = syncs_per_second(folder.path(), run.seconds(3.0, 1.0).min(3.0))?;
    let limit = syncs * (BLOCK / 250) as f64;
    let rate = measured.ours.driven.rate();
    print_result(
        &BenchResult::new(BENCH, "beside_disk", rate, "messages/s", measured.details())
            .with_baseline("disk", limit),
    );
    Ok(())
}

pub(super) async fn single(run: BenchOptions) -> Result<()> {
    const BENCH: &str = "accept_single";
    let measured = between(&run, 1).await?;
    print_result(&measured.rate(BENCH).with_goal(Goal::AtLeast(0.85)));
    let above = measured.ours.cpu_each - measured.front_cpu();
    print_result(
        &BenchResult::new(
            BENCH,
            "cpu_above_front",
            above,
            "us/message",
            measured.details(),
        )
        .with_goal(Goal::AtMost(10.0)),
    );
    Ok(())
}

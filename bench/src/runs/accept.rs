//! Benchmarks `accept_bulk` and `accept_single`: accepting messages over HTTP. The baseline is a
//! bare `hyper` handler. It shares no code with Zajil, so it cannot get slower along with it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use serde_json::{Value, json};

use crate::bare::Server;
use crate::disk::{BLOCK, syncs_per_second};
use crate::driver::{LoadPlan, LoadResult, RunningLoad};
use crate::measure::{Measurement, each, median};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};
use crate::test_node::{Speed, TestNode, TestTransport};
use crate::workload::{BULK, instance_name};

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
    fn details(&self) -> Value {
        json!({
            "seconds": self.driven.seconds, "connections": CONNECTIONS, "instances": INSTANCES,
            "p50_us": self.driven.p50_us, "p99_us": self.driven.p99_us,
            "max_us": self.driven.max_us, "driver_cpu_us_per_message": self.driven.cpu_each(),
            "server_cpu_us_by_thread": self.threads, "foreign_cpu": self.other_cpu_share,
        })
    }
}

/// Runs a closed load and measures this process meanwhile.
async fn load(
    run: &BenchOptions,
    address: SocketAddr,
    key: String,
    messages: usize,
) -> Result<ServerLoadResult> {
    let plan = LoadPlan {
        address,
        key,
        connections: CONNECTIONS,
        messages,
        instances: (0..INSTANCES).map(instance_name).collect(),
        seconds: run.seconds(10.0, 2.0),
        warm_up: WARM_UP,
    };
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
async fn accepting(run: &BenchOptions, messages: usize) -> Result<ServerLoadResult> {
    let folder = run.folder()?;
    let data = folder.path().join("data");
    let node =
        TestNode::open_with_http(&data, TestTransport::Simulator, INSTANCES, Speed::Idle).await?;
    let loaded = load(run, node.address()?, node.key()?, messages).await?;
    node.close().await?;
    Ok(loaded)
}

/// Measures a handler that parses the JSON, and responds with an id for each message.
async fn bare(run: &BenchOptions, messages: usize) -> Result<ServerLoadResult> {
    let server = Server::answering(|_, body| {
        let request: Value = serde_json::from_slice(body).unwrap_or_default();
        let count = request["messages"].as_array().map_or(1, Vec::len);
        let ids: Vec<_> = (0..count).collect();
        Bytes::from(json!({ "ids": ids }).to_string())
    })
    .await?;
    load(run, server.address, "none".to_owned(), messages).await
}

/// Measures the node between two runs of the bare handler, and prints the figures. If those two
/// differ, the speed of the machine changed during the measurement.
async fn compare(
    bench: &'static str,
    run: &BenchOptions,
    messages: usize,
    cpu_goal: Goal,
) -> Result<ServerLoadResult> {
    const BASELINE: &str = "bare hyper handler";
    let before = bare(run, messages).await?;
    let ours = accepting(run, messages).await?;
    let after = bare(run, messages).await?;
    let rates = [before.driven.rate(), after.driven.rate()];
    let cpu = [before.cpu_each, after.cpu_each];
    let mut details = ours.details();
    details["bare"] = json!({ "messages_per_second": rates, "cpu_us_per_message": cpu });
    let figure = |name, value, unit| BenchResult::new(bench, name, value, unit, details.clone());
    print_result(
        &figure("messages", ours.driven.rate(), "messages/s")
            .with_baseline(BASELINE, median(&rates)),
    );
    print_result(
        &figure("cpu", ours.cpu_each, "us/message")
            .with_baseline(BASELINE, median(&cpu))
            .with_goal(cpu_goal),
    );
    Ok(ours)
}

pub(super) async fn bulk(run: BenchOptions) -> Result<()> {
    const BENCH: &str = "accept_bulk";
    let measured = compare(BENCH, &run, BULK, Goal::AtMost(5.9)).await?;
    let folder = run.folder()?;
    let syncs = syncs_per_second(folder.path(), run.seconds(3.0, 1.0).min(3.0))?;
    let limit = syncs * (BLOCK / 250) as f64;
    let rate = measured.driven.rate();
    print_result(
        &BenchResult::new(BENCH, "beside_disk", rate, "messages/s", measured.details())
            .with_baseline("disk", limit),
    );
    Ok(())
}

pub(super) async fn single(run: BenchOptions) -> Result<()> {
    compare("accept_single", &run, 1, Goal::AtMost(7.0)).await?;
    Ok(())
}

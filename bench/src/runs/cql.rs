//! Benchmarks of nodes that store their data in a CQL database. This file has `cql_accept_bulk`:
//! accepting bulks, compared with one insert per message.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::cluster::{Cluster, WhatsAppKind};
use crate::driver::{LoadEnd, LoadPace, LoadPlan, LoadResult, RunningLoad};
use crate::measure::{Measurement, each};
use crate::progress::{LOAD_MARGIN, step};
use crate::result::{BenchResult, Goal};
use crate::runs::accept::{CONNECTIONS, INSTANCES};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::Speed;
use crate::workload::{BULK, instance_name};

mod keyed;
pub(super) mod many_numbers;
mod peer;
mod requests;
mod server_lost;

pub(super) use keyed::run as keyed;
pub(super) use requests::run as requests;
pub(super) use server_lost::run as server_lost;

const BENCH: &str = "cql_accept_bulk";

/// Seconds of load before the measurement. The Java runtime of Cassandra compiles the most used
/// code in this time.
const WARM_UP: f64 = 5.0;

/// Creates a load for the only node of a cluster.
fn plan(cluster: &Cluster, instances: usize, messages: usize, until: LoadEnd) -> Result<LoadPlan> {
    let address = cluster.nodes.node(1).addresses().api();
    Ok(LoadPlan {
        address: address.context("the node runs")?,
        key: cluster.nodes.account.key.clone(),
        connections: CONNECTIONS,
        messages,
        instances: (0..instances).map(instance_name).collect(),
        pace: LoadPace::Closed,
        until,
        warm_up: 0.0,
        prepared: None,
    })
}

/// Results of a node under load.
struct CqlLoadResult {
    driven: LoadResult,
    /// CPU time of the node per message, in microseconds.
    cpu_each: f64,
    /// Share of the machine's CPU time that the CQL server and other programs used, without the
    /// node and the load generator.
    others: f64,
}

async fn accepting(cluster: &Cluster, instances: usize, seconds: f64) -> Result<CqlLoadResult> {
    let plan = LoadPlan {
        warm_up: WARM_UP,
        ..plan(cluster, instances, BULK, LoadEnd::Seconds(seconds))?
    };
    let accept = async {
        let driving = RunningLoad::start(plan).await?;
        let (measurement, before) = (Measurement::begin()?, cluster.cpu()?);
        let driven = driving.end().await?.all_accepted()?;
        let cpu = cluster.cpu()? - before;
        let others = measurement.other_cpu_share(cpu + Duration::from_micros(driven.cpu_us))?;
        let cpu_each = each(cpu, driven.messages);
        anyhow::Ok(CqlLoadResult {
            driven,
            cpu_each,
            others,
        })
    };
    step("accept bulks", time_limit(WARM_UP + seconds), accept).await
}

/// Returns the time limit for a load of this length.
fn time_limit(seconds: f64) -> Duration {
    Duration::from_secs_f64(seconds) + LOAD_MARGIN
}

/// Measures bulks between two runs of plain inserts. If the two runs of inserts differ, the speed
/// of the CQL server changed during the measurement.
pub(super) async fn accept_bulk(run: BenchOptions) -> Result<()> {
    let seconds = run.seconds(20.0, 4.0);
    let instances = run.count(INSTANCES, 200);
    let mut cluster = Cluster::start(1).await?;
    cluster
        .populate(instances, Speed::Idle, WhatsAppKind::Within)
        .await?;
    let peer = peer::InsertLoad::prepare(&cluster.server.cql).await?;
    let insert =
        async |seconds: f64| step("insert messages", time_limit(seconds), peer.run(seconds)).await;
    insert(WARM_UP).await?;
    let before = insert(seconds).await?;
    let ours = accepting(&cluster, instances, seconds).await?;
    let after = insert(seconds).await?;
    let limit = (before.rate + after.rate) / 2.0;
    let details = details(&ours, instances, [&before, &after]);
    let result = BenchResult::new(BENCH, "messages", ours.driven.rate(), "messages/s", details);
    print_result(
        &result
            .with_baseline("one insert a message", limit)
            .with_goal(Goal::AtLeast(10.0))
            .with_cpu(ours.cpu_each),
    );
    Ok(())
}

fn details(ours: &CqlLoadResult, instances: usize, peers: [&peer::InsertResult; 2]) -> Value {
    json!({
        "seconds": ours.driven.seconds, "connections": CONNECTIONS, "instances": instances,
        "p50_us": ours.driven.p50_us, "p99_us": ours.driven.p99_us, "max_us": ours.driven.max_us,
        "driver_cpu_us_per_message": ours.driven.cpu_each(), "server_and_others": ours.others,
        "inserts": {
            "at_once": peer::MAX_CONCURRENT_INSERTS, "per_second": peers.map(|peer| peer.rate.round()),
            "p50_us": peers.map(|peer| peer.p50_us), "p99_us": peers.map(|peer| peer.p99_us),
            "cpu_us_each": peers.map(|peer| peer.cpu_each),
        },
    })
}

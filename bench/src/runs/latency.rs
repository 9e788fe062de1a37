//! Benchmark `accept_latency`: response times for single messages at half of the highest rate that
//! the node accepts.

use anyhow::Result;
use serde_json::json;

use crate::disk::{SMALL_BLOCK, sync};
use crate::driver::{LoadPace, LoadPlan};
use crate::result::{BenchResult, Goal};
use crate::runs::accept::{CONNECTIONS, INSTANCES, ServerLoadResult, closed, highest_single, load};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};

const BENCH: &str = "accept_latency";

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let folder = run.folder()?;
    let disk = sync(folder.path(), SMALL_BLOCK, run.seconds(3.0, 1.0).min(3.0))?;
    let write = disk.times.value_at_quantile(0.5) as f64;
    let data = StoreKind::Folder(folder.path().join("data"));
    let node =
        TestNode::open_with_http(&data, TestTransport::Simulator, INSTANCES, Speed::Idle).await?;
    let half = highest_single(&node, run.seconds(5.0, 1.0).min(5.0)).await? / 2.0;
    let plan = closed(&node, 1, run.seconds(60.0, 3.0))?;
    let loaded = load(LoadPlan {
        pace: LoadPace::Open(half),
        ..plan
    })
    .await?;
    node.close().await?;
    let front = front(half, run.seconds(10.0, 1.0).min(10.0)).await?;
    let mut details = loaded.details(CONNECTIONS, INSTANCES);
    details["offered_per_second"] = json!(half.round());
    details["front_us"] = json!({
        "p50": front.driven.p50_us, "p99": front.driven.p99_us, "max": front.driven.max_us,
    });
    let seconds = &loaded.driven.by_second;
    details["p99_us_by_second"] = json!(seconds.iter().map(|one| one.p99_us).collect::<Vec<_>>());
    details["synced_write_us"] = json!({
        "bytes": SMALL_BLOCK, "p50": write, "p99": disk.times.value_at_quantile(0.99),
    });
    let figure = |name, micros: u64| {
        BenchResult::new(BENCH, name, micros as f64, "us", details.clone())
            .with_cpu(loaded.cpu_each)
    };
    print_result(
        &figure("p50", loaded.driven.p50_us)
            .with_baseline("synced write of 25 KB", write)
            .with_goal(Goal::AtMost(3.0)),
    );
    print_result(&figure("p99", loaded.driven.p99_us).with_goal(Goal::AtMost(5_000.0)));
    let above_write = loaded.driven.max_us.saturating_sub(write as u64);
    print_result(&figure("longest_above_write", above_write).with_goal(Goal::AtMost(20_000.0)));
    Ok(())
}

/// Measures a node without storage at the same rate. The difference is the time that storing takes.
async fn front(rate: f64, seconds: f64) -> Result<ServerLoadResult> {
    let node = TestNode::open_with_http(
        &StoreKind::Nothing,
        TestTransport::Simulator,
        INSTANCES,
        Speed::Idle,
    )
    .await?;
    let plan = LoadPlan {
        pace: LoadPace::Open(rate),
        ..closed(&node, 1, seconds)?
    };
    let loaded = load(plan).await?;
    node.close().await?;
    Ok(loaded)
}

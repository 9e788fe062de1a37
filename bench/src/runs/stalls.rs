//! Benchmark `accept_stalls`: the slowest second and the longest response time while a node accepts
//! and sends messages.

use anyhow::Result;
use serde_json::json;

use crate::measure::median;
use crate::result::{BenchResult, Goal};
use crate::runs::accept::{CONNECTIONS, INSTANCES, closed, load};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};
use crate::workload::BULK;

const BENCH: &str = "accept_stalls";

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let folder = run.folder()?;
    let data = StoreKind::Folder(folder.path().join("data"));
    let node =
        TestNode::open_with_http(&data, TestTransport::Simulator, INSTANCES, Speed::Unlimited)
            .await?;
    let loaded = load(closed(&node, BULK, run.seconds(60.0, 4.0))?).await?;
    let totals = node.totals().await?;
    node.close().await?;
    let rates: Vec<f64> = loaded
        .driven
        .by_second
        .iter()
        .map(|second| second.messages as f64)
        .collect();
    let worst = rates.iter().copied().fold(f64::INFINITY, f64::min);
    let mut details = loaded.details(CONNECTIONS, INSTANCES);
    details["messages_by_second"] = json!(rates);
    details["sent_meanwhile"] = json!(totals.of(zajil_model::lifecycle::Status::Sent));
    print_result(
        &BenchResult::new(BENCH, "worst_second", worst, "messages/s", details.clone())
            .with_baseline("median second", median(&rates))
            .with_goal(Goal::AtLeast(0.85))
            .with_cpu(loaded.cpu_each),
    );
    let slowest = loaded.driven.max_us as f64 / 1e3;
    print_result(
        &BenchResult::new(BENCH, "worst_answer", slowest, "ms", details)
            .with_baseline("median response", loaded.driven.p50_us as f64 / 1e3)
            .with_goal(Goal::AtMost(3.0)),
    );
    Ok(())
}

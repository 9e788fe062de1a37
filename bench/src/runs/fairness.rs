//! Benchmark `fairness`: waiting times of WhatsApp numbers (instances) with few messages, while
//! another one sends a huge batch.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use hdrhistogram::Histogram;
use serde_json::{Value, json};
use zajil_model::batch::{BatchCommand, BatchRules};
use zajil_model::id::BatchId;
use zajil_model::instance::Instance;
use zajil_model::lifecycle::Status;

use crate::measure::micros;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};
use crate::workload::MessageGenerator;

const BENCH: &str = "fairness";

/// Number of messages of each small sender (an instance with few messages) in a round.
const MESSAGES: usize = 10;

/// Messages per second of each small sender: the default of a simulated instance.
const RATE: f64 = 10.0;

/// Number of rounds that are measured without the batch. As many rounds follow with the batch.
const ROUNDS: usize = 5;

/// Waiting times of the small senders.
struct SenderWaits {
    all: Histogram<u64>,
    /// Only the first message of each sender in a round. Pacing does not delay it.
    first: Histogram<u64>,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let folder = run.folder()?;
    let mut node = TestNode::open(
        &StoreKind::Folder(folder.path().join("data")),
        TestTransport::Instant,
    )
    .await?;
    let small = run.count(1_000, 100);
    node.populate(small, Speed::PerSecond(RATE), false).await?;
    let small: Vec<_> = node.instances.clone();
    node.populate(1, Speed::Unlimited, false).await?;
    let big = node
        .instances
        .last()
        .context("no instance was created")?
        .clone();
    // Start all actors first, so that their start is not measured.
    node.fill(&small, 1).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let without = waits(&node, &small, None).await?;
    let rows = run.count(1_000_000, 50_000);
    let batch = {
        let mut generator = MessageGenerator::new(0);
        node.upload(
            std::slice::from_ref(&big),
            BatchRules::default(),
            (0..rows).map(|_| generator.phone()),
        )
        .await?
    };
    let with = waits(&node, &small, Some(batch)).await?;
    let view = node.engine.batches().get(node.account, batch).await?;
    let details = json!({
        "small": small.len(), "messages_each": MESSAGES, "per_second": RATE, "rows": rows,
        "rounds": ROUNDS, "big_pending_at_end": view.counts[Status::Pending as usize],
        "big_sent": node.submit_log.of(big.id).len(),
    });
    node.close().await?;
    figures(&with, &without, &details);
    Ok(())
}

fn figures(with: &SenderWaits, without: &SenderWaits, details: &Value) {
    let p99 = |times: &Histogram<u64>| times.value_at_quantile(0.99) as f64 / 1e3;
    print_result(
        &BenchResult::new(BENCH, "wait_p99", p99(&with.all), "ms", details.clone())
            .with_baseline("without the campaign", p99(&without.all))
            .with_goal(Goal::AtMost(1.2)),
    );
    print_result(
        &BenchResult::new(
            BENCH,
            "first_wait_p99",
            p99(&with.first),
            "ms",
            details.clone(),
        )
        .with_baseline("without the campaign", p99(&without.first)),
    );
}

/// Starts the batch `big`, if there is one. Then lets every small sender send in several rounds,
/// and returns how long their messages waited.
async fn waits(
    node: &TestNode,
    small: &[Arc<Instance>],
    big: Option<BatchId>,
) -> Result<SenderWaits> {
    if let Some(batch) = big {
        node.engine
            .batches()
            .command(node.account, batch, BatchCommand::Start)
            .await?;
    }
    let (mut all, mut first) = (micros(), micros());
    for _ in 0..ROUNDS {
        let earlier: Vec<_> = small
            .iter()
            .map(|one| node.submit_log.of(one.id).len())
            .collect();
        node.fill(small, MESSAGES).await?;
        for (one, earlier) in small.iter().zip(earlier) {
            let submissions = loop {
                let submissions = node.submit_log.of(one.id);
                if submissions.len() >= earlier + MESSAGES {
                    break submissions;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            };
            first.saturating_record(submissions[earlier].wait);
            for submission in &submissions[earlier..] {
                all.saturating_record(submission.wait);
            }
        }
    }
    Ok(SenderWaits { all, first })
}

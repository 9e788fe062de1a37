//! Benchmark `batch_rate`: how exactly three nodes keep the rate of a batch, also when one is killed.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::json;
use zajil_tests::batches::RecipientFile;
use zajil_tests::clock::wall_micros;

use crate::cluster::ledger_view::LedgerView;
use crate::cluster::{Cluster, WhatsAppKind};
use crate::result::{BenchResult, Goal};
use crate::runs::print_result;
use crate::test_node::Speed;

const BENCH: &str = "batch_rate";

const PER_MINUTE: f64 = 600.0;

const MINUTE_MICROS: i64 = 60_000_000;

/// A minute, and the time of a takeover.
const PHASE: Duration = Duration::from_secs(75);

pub(super) async fn run() -> Result<()> {
    let mut cluster = Cluster::start(3).await?;
    cluster
        .populate(10, Speed::PerSecond(80.0), WhatsAppKind::Ledger)
        .await?;
    let (customer, instances) = (
        cluster.nodes.customer.clone(),
        cluster.nodes.instances.clone(),
    );
    let rate = json!({ "count": PER_MINUTE, "per": "minute" });
    let batch = customer
        .create_batch(
            &json!({ "name": "paced", "instances": instances, "content": "Hello", "rate": rate }),
        )
        .await;
    customer
        .upload(&batch, RecipientFile::valid(0..3_000).text)
        .await;
    customer.must_post(&format!("{batch}/start")).await;
    tokio::time::sleep(PHASE).await;
    let (_, victim) = cluster
        .instance_owners()
        .await
        .pop_first()
        .context("no instance runs")?;
    let killed_at = cluster.nodes.kill(victim).await;
    tokio::time::sleep(PHASE).await;

    let (mut ledger, end) = (
        LedgerView::of(cluster.nodes.whatsapp.ledger())?,
        wall_micros(),
    );
    ledger.catch_up()?;
    let times: Vec<_> = instances
        .iter()
        .flat_map(|id| ledger.submissions(*id))
        .collect();
    let minute_before = |end: i64| {
        times
            .iter()
            .filter(|at| (end - MINUTE_MICROS..=end).contains(at))
            .count()
    };
    let busiest = times.iter().map(|at| minute_before(*at)).max().unwrap_or(0);
    for (figure, count, goal) in [
        ("busiest_minute", busiest, Goal::AtMost(1.0)),
        (
            "healthy_minute",
            minute_before(killed_at),
            Goal::AtLeast(0.95),
        ),
        (
            "minute_after_takeover",
            minute_before(end),
            Goal::AtLeast(0.95),
        ),
    ] {
        let result = BenchResult::new(
            BENCH,
            figure,
            count as f64,
            "messages",
            json!({ "sent": times.len() }),
        );
        print_result(
            &result
                .with_baseline("the rate of the batch", PER_MINUTE)
                .with_goal(goal),
        );
    }
    Ok(())
}

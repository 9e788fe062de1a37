//! First part of the benchmark `failover`: what the takeover of a killed node costs the database.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use zajil_tests::clock::wall_micros;

use super::NODES;
use super::requests::{FLUSHED, count_for};
use crate::cluster::Cluster;
use crate::cluster::ledger_view::LedgerView;
use crate::cluster::load::LoadSender;
use crate::result::{BenchResult, Goal};
use crate::runs::print_result;

/// Numbers that are sending on the killed node.
const ACTIVE: usize = 12;

/// Messages a second of each number. So few that the takeover stands out.
const RATE: f64 = 0.1;

/// Length of each queue. It lasts several times as long as the measurement.
const QUEUED: usize = 50;

/// Covers the end of the lease, the takeover, and the first flush of each group that has moved.
const COUNTED: Duration = FLUSHED.saturating_add(Duration::from_secs(10));

pub(in crate::runs) async fn run() -> Result<()> {
    let mut cluster = Cluster::start(3).await?;
    let (victim, numbers) = add_numbers(&mut cluster).await?;
    let survivors = Vec::from_iter(NODES.into_iter().filter(|node| *node != victim));
    // The work of the start must not pass for usual traffic.
    tokio::time::sleep(FLUSHED).await;
    let usual = count_for(&cluster, &survivors, FLUSHED).await?;

    cluster.nodes.kill(victim).await;
    let killed_at = wall_micros();
    let counted = count_for(&cluster, &survivors, COUNTED).await?;

    let mut ledger = LedgerView::of(cluster.nodes.whatsapp.ledger())?;
    ledger.catch_up()?;
    for number in numbers {
        let has_sent = ledger.first_after(number, killed_at).is_some();
        ensure!(has_sent, "number {number} sent nothing for {COUNTED:?}");
    }
    let details = json!({
        "active_numbers": ACTIVE, "seconds": counted.seconds,
        "with_usual_traffic": counted.by_kind(1.0), "usual_per_second": usual.by_kind(usual.seconds),
    });
    let result = |name, value| BenchResult::new("failover", name, value, "in all", details.clone());
    let cost = counted.cost_above(&usual, 1.0);
    print_result(&result("takeover_requests", cost.requests).with_goal(Goal::AtMost(1_000.0)));
    print_result(&result("takeover_partitions", cost.partitions));
    print_result(&result("takeover_paxos_rounds", cost.paxos_rounds));
    Ok(())
}

/// Adds sending numbers until a node has [`ACTIVE`] of them. Returns that node and its numbers.
async fn add_numbers(cluster: &mut Cluster) -> Result<(u8, Vec<u64>)> {
    let sender = LoadSender::new(cluster.nodes.customer.clone());
    let mut by_node = BTreeMap::<u8, Vec<u64>>::new();
    loop {
        cluster.populate(1, RATE).await?;
        let number = *cluster.nodes.instances.last().expect("one was added");
        sender.fill_queues(&[number], QUEUED).await?;
        let node = cluster.nodes.owner(number).await;
        let numbers = by_node.entry(node).or_default();
        numbers.push(number);
        if numbers.len() == ACTIVE {
            return Ok((node, std::mem::take(numbers)));
        }
    }
}

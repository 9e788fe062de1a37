//! Benchmark `sending_hours`: what closed zones cost, beside the same batch without hours.

use std::sync::Arc;

use anyhow::Result;
use serde_json::json;
use zajil_model::batch::hours::{MINUTES_PER_DAY, SendingHours, Window};
use zajil_model::batch::{BatchCommand, BatchRules};
use zajil_model::phone::Phone;
use zajil_model::zone::Zone;

use crate::node::{Node, NodeCommand, NodePlan};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::test_node::{TestNode, TestTransport};

const BENCH: &str = "sending_hours";

const INSTANCES: usize = 10;

/// Messages per second of each: the most that Meta allows.
const RATE: f64 = 1_000.0;

/// Calling codes of ten zones at least three hours east of UTC, and of ten as far west.
const CODES: [u64; 20] = [
    966, 971, 91, 92, 880, 66, 84, 63, 81, 82, 54, 57, 51, 58, 591, 595, 598, 502, 506, 507,
];

struct Figures {
    per_second: f64,
    memory: f64,
    /// Percent of a core, after the last open row was sent.
    waiting_cpu: f64,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let rows = run.count(1_000_000, 200_000);
    let (without, with) = (
        measure(&run, rows, false).await?,
        measure(&run, rows, true).await?,
    );
    let details =
        json!({ "rows": rows, "instances": INSTANCES, "per_second_without": without.per_second });
    let result =
        |figure, value, unit| BenchResult::new(BENCH, figure, value, unit, details.clone());
    print_result(
        &result("open_zones", with.per_second, "messages/s")
            .with_baseline("the rate of the instances", RATE * INSTANCES as f64)
            .with_goal(Goal::AtLeast(0.99)),
    );
    print_result(
        &result("memory", with.memory, "bytes")
            .with_baseline("without hours", without.memory)
            .with_goal(Goal::AtMost(1.2)),
    );
    print_result(
        &result("waiting_cpu", with.waiting_cpu, "% of a core")
            .with_baseline("paused instances", without.waiting_cpu),
    );
    Ok(())
}

/// Runs in the process of the node.
pub(crate) async fn start_batch(node: &TestNode, rows: u64, has_hours: bool) -> Result<()> {
    // It is now between 3 and 9 hours later in the east.
    let from = (node.engine.clock().now().as_seconds() / 60 % i64::from(MINUTES_PER_DAY)) as u16;
    let windows = vec![Window {
        days: [true; 7],
        from,
        to: (from + MINUTES_PER_DAY / 2) % MINUTES_PER_DAY,
    }];
    let hours = SendingHours {
        by_recipient: true,
        zone: Zone::utc(),
        windows,
        closed_dates: [].into(),
    };
    let rules = BatchRules {
        hours: has_hours.then(|| Arc::new(hours)),
        ..BatchRules::default()
    };
    let people = (0..rows)
        .zip(CODES.into_iter().cycle())
        .filter_map(|(n, code)| Phone::from_number(code * 1_000_000_000 + 500_000_000 + n));
    let batch = node.upload(&node.instances, rules, people).await?;
    node.engine
        .batches()
        .command(node.account, batch, BatchCommand::Start)
        .await?;
    Ok(())
}

async fn measure(run: &BenchOptions, rows: u64, has_hours: bool) -> Result<Figures> {
    let folder = run.folder()?;
    let plan = NodePlan {
        dir: folder.path().join("data"),
        transport: TestTransport::Instant,
        listen: None,
    };
    let mut node = Node::start(plan).await?;
    node.send(NodeCommand::Populate(INSTANCES, RATE)).await?;
    node.send(NodeCommand::Zones(rows, has_hours)).await?;
    let first = node.send(NodeCommand::Sent(rows / 20)).await?;
    let most = node.send(NodeCommand::Sent(rows * 9 / 20)).await?;
    node.send(if has_hours {
        NodeCommand::Sent(rows / 2)
    } else {
        NodeCommand::Pause(true)
    })
    .await?;
    node.send(NodeCommand::Memory(5.0)).await?;
    let waiting = node.send(NodeCommand::Memory(10.0)).await?;
    node.stop().await?;
    Ok(Figures {
        per_second: (most.sent - first.sent) as f64 / most.seconds,
        memory: most.memory as f64,
        waiting_cpu: waiting.cpu_seconds * 100.0 / waiting.seconds,
    })
}

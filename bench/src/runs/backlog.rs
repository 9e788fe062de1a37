//! Benchmark `backlog`: memory use of ten million queued messages, and their effect on accepting
//! and sending. The node is measured twice: first with a small backlog, then with the large one.

use anyhow::Result;
use serde_json::json;

use crate::node::{Node, NodeCommand, NodePlan, NodeReport};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

const BENCH: &str = "backlog";

/// Number of instances (WhatsApp numbers) with queued messages.
const INSTANCES: usize = 100;

/// Number of messages that the node sends before the measurement, as a multiple of the small
/// backlog.
const WARM: usize = 100;

/// Seconds until the memory of a node is stable.
const SETTLE: f64 = 5.0;

/// Maximum memory that a backlog of any size may add. The store's memtables and its cache take up to
/// 160 MiB, depending on the moment, and the allocator keeps up to 80 MiB of freed memory.
const MAX_ADDED: f64 = (256 << 20) as f64;

/// Results for one size of the backlog. Rates are in messages per second.
struct Depth {
    accept: f64,
    drain: f64,
    memory: u64,
    pending: u64,
}

fn rate(report: &NodeReport, messages: usize) -> f64 {
    messages as f64 / report.seconds
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (few, many) = run.count((10_000, 10_000_000), (2_000, 200_000));
    let many = run.rows.map_or(many, |rows| rows as usize);
    let some = run.count(500_000, 20_000);
    let folder = run.folder()?;
    let plan = NodePlan {
        dir: folder.path().join("data"),
        listen: None,
    };
    let mut node = Node::start(plan).await?;
    node.send(NodeCommand::Populate(INSTANCES, 0.0)).await?;
    // Warm up, so that all caches are filled before the first measurement.
    let warm = few * WARM;
    node.send(NodeCommand::Fill(INSTANCES, warm)).await?;
    node.send(NodeCommand::Sent(warm as u64)).await?;
    node.send(NodeCommand::Pause(true)).await?;
    node.send(NodeCommand::Fill(INSTANCES, few)).await?;
    let shallow = measure(&mut node, some).await?;
    let (quarter, mut on_the_way) = (NodeCommand::Fill(INSTANCES, many / 4), Vec::new());
    for _ in 0..3 {
        node.send(quarter).await?;
        on_the_way.push(node.send(NodeCommand::Memory(SETTLE)).await?.memory);
    }
    let filling = node.send(quarter).await?;
    let deep = measure(&mut node, some).await?;
    node.stop().await?;
    let details = json!({
        "instances": INSTANCES, "pending": deep.pending, "pending_before": shallow.pending,
        "memory": deep.memory, "memory_before": shallow.memory, "memory_on_the_way": on_the_way,
        "fill_per_second": rate(&filling, many / 4).round(),
        "fill_cpu_us_per_message": filling.cpu_seconds * 1e6 / (many / 4) as f64,
    });
    let added = deep.memory.saturating_sub(shallow.memory) as f64;
    print_result(
        &BenchResult::new(BENCH, "memory_added", added, "bytes", details.clone())
            .with_goal(Goal::AtMost(MAX_ADDED)),
    );
    let slower = [
        ("accept", shallow.accept, deep.accept),
        ("drain", shallow.drain, deep.drain),
    ];
    for (figure, before, after) in slower {
        print_result(
            &BenchResult::new(BENCH, figure, after, "messages/s", details.clone())
                .with_baseline("the same with few queued", before)
                .with_goal(Goal::AtLeast(1.0 / 1.2)),
        );
    }
    Ok(())
}

async fn measure(node: &mut Node, messages: usize) -> Result<Depth> {
    let settled = node.send(NodeCommand::Memory(SETTLE)).await?;
    let accepting = node.send(NodeCommand::Fill(INSTANCES, messages)).await?;
    let waiting = node.send(NodeCommand::Memory(SETTLE)).await?;
    // Instances start to send as soon as they are resumed, so the time for resuming all of them is
    // included.
    let began = node.send(NodeCommand::Pause(false)).await?;
    let drained = node
        .send(NodeCommand::Sent(waiting.sent + messages as u64))
        .await?;
    node.send(NodeCommand::Pause(true)).await?;
    Ok(Depth {
        accept: rate(&accepting, messages),
        drain: (drained.sent - waiting.sent) as f64 / (began.seconds + drained.seconds),
        memory: settled.memory,
        pending: settled.pending,
    })
}

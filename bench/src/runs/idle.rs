//! Benchmark `idle`: memory of WhatsApp numbers (instances) that have nothing to send.

use anyhow::Result;
use serde_json::json;

use crate::node::{Node, NodeCommand, NodePlan};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

/// Number of instances that send messages. All other instances are idle.
const ACTIVE: usize = 1_000;

/// Number of messages that each active instance sends.
const MESSAGES: usize = 10;

/// Messages per second of each instance.
const RATE: f64 = 10.0;

/// Seconds until the memory of a node is stable.
const SETTLE: f64 = 5.0;

/// Compares a node that has only the [`ACTIVE`] instances with a node that has many more.
pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let instances = run.count(100_000, 10_000);
    let few = memory(&run, ACTIVE).await?;
    let many = memory(&run, instances).await?;
    let each = (many as f64 - few as f64) / (instances - ACTIVE) as f64;
    let details = json!({
        "instances": instances, "active": ACTIVE, "memory": many,
        "memory_with_the_active_alone": few,
    });
    print_result(
        &BenchResult::new("idle", "memory_each", each.max(0.0), "bytes", details)
            .with_goal(Goal::AtMost(1_024.0)),
    );
    Ok(())
}

/// Returns the memory of a node that was started with `instances` instances, after [`ACTIVE`] of
/// them have sent messages.
async fn memory(run: &BenchOptions, instances: usize) -> Result<u64> {
    let folder = run.folder()?;
    let plan = NodePlan {
        dir: folder.path().join("data"),
        listen: None,
    };
    let mut making = Node::start(plan.clone()).await?;
    making.send(NodeCommand::Populate(instances, RATE)).await?;
    making.stop().await?;
    let mut node = Node::start(plan).await?;
    let messages = ACTIVE * MESSAGES;
    node.send(NodeCommand::Fill(ACTIVE, messages)).await?;
    node.send(NodeCommand::Sent(messages as u64)).await?;
    let memory = node.send(NodeCommand::Memory(SETTLE)).await?.memory;
    node.stop().await?;
    Ok(memory)
}

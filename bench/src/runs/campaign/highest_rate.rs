//! Benchmark `campaign_rate`: raises the rate of a campaign until one node with its embedded store
//! falls behind.

use anyhow::Result;
use serde::Serialize;
use serde_json::json;

use super::{await_quiet, await_statuses, offer};
use crate::cloud_node::CloudNode;
use crate::graph::{Graph, LEDGER};
use crate::measure::{cpu_of, cpu_of_children, each, now};
use crate::result::BenchResult;
use crate::runs::{BenchOptions, print_result};

/// Meta's highest rate for one number.
const FAST_NUMBER: u32 = 1_000;

/// Factor between the rates of two steps.
const GROWTH: f64 = 1.5;

/// The node is behind if it reaches less than this share of the rate. The upload and the delay of
/// the last statuses take a part of the rest.
const KEEPS_UP: f64 = 0.8;

#[derive(Serialize)]
struct Step {
    offered: f64,
    /// Messages a second, from the upload until all are read.
    reached: f64,
    cpu_us_per_message: f64,
    node_cores: f64,
    simulator_cores: f64,
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let (folder, numbers) = (run.folder()?, run.numbers.unwrap_or(20));
    let graph = Graph::start_without_tls(folder.path().join(LEDGER), numbers as usize).await?;
    let node = CloudNode::start(folder.path(), &graph, numbers as usize, FAST_NUMBER).await?;
    let (process, mut batch) = (node.process()?, offer());
    node.read_templates().await;
    await_quiet(process).await?;
    let (mut offered, mut people, mut steps) = (run.count(1_000.0, 100.0), 0..0, Vec::new());
    loop {
        let messages = (offered * run.seconds(30.0, 2.0)) as u32;
        people = people.end..people.end + messages;
        batch["rate"] = json!({ "count": offered, "per": "second" });
        let (began, own, all) = (now(), cpu_of(process)?, cpu_of_children()?);
        node.start_batches(&batch, people.clone()).await?;
        await_statuses(&graph, people.end).await?;
        let (own, all) = (cpu_of(process)? - own, cpu_of_children()? - all);
        let took = began.elapsed();
        let reached = f64::from(messages) / took.as_secs_f64();
        steps.push(Step {
            offered,
            reached,
            cpu_us_per_message: each(own, messages.into()),
            node_cores: own.div_duration_f64(took),
            simulator_cores: all.saturating_sub(own).div_duration_f64(took),
        });
        eprintln!("{}", json!(steps.last()));
        if reached < KEEPS_UP * offered {
            break;
        }
        offered *= GROWTH;
    }
    let highest = steps.iter().map(|step| step.reached).fold(0.0, f64::max);
    let details = json!({ "numbers": numbers, "steps": steps });
    let result = BenchResult::new("campaign_rate", "highest_rate", highest, "1/s", details);
    print_result(&result);
    Ok(())
}

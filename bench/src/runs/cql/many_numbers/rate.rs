//! Benchmark `cql_rate`: raises the rate of a campaign until three nodes fall behind, and shows
//! which processes use the CPU.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_tests::cloud_api::many;

use super::{STATUSES, Sender, TEMPLATE};
use crate::measure::{cpu, cpu_of_children};
use crate::result::BenchResult;
use crate::runs::cql::NODES;
use crate::runs::cql::requests::count_for;
use crate::runs::{BenchOptions, print_result};

/// Messages a second in the first step, which even a server that has just started can follow.
const FIRST_RATE: f64 = 200.0;

/// Factor between the rates of two steps. A larger one would overload the last step too much.
const GROWTH: f64 = 1.5;

/// The nodes are behind if they reach less than this share of the rate. Smaller gaps are noise.
const KEEPS_UP: f64 = 0.9;

/// Seconds at each end of a campaign that are not measured, because statuses follow with a delay.
const MARGIN: f64 = 4.0;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let (numbers, seconds) = (run.numbers.unwrap_or(100), run.seconds(30.0, 3.0));
    let sender = Sender::start(&run, numbers).await?;
    let _balancer = sender.receive_statuses().await?;
    let (mut offered, mut people, mut highest, mut steps) = (FIRST_RATE, 0..0, 0.0, Vec::new());
    loop {
        people = people.end..people.end + (offered * (seconds + 2.0 * MARGIN)) as u32;
        many::start_campaign(&sender.cluster.nodes, TEMPLATE, people.clone(), offered).await;
        sleep(Duration::from_secs_f64(MARGIN)).await;
        let (reached, mut details) = measure(&sender, seconds).await?;
        details["offered"] = json!(offered);
        eprintln!("{details}");
        steps.push(details);
        highest = reached.max(highest);
        if reached < KEEPS_UP * offered {
            break;
        }
        sender.await_sent(people.end.into()).await;
        offered *= GROWTH;
    }
    let details = json!({ "numbers": numbers, "steps": steps });
    print_result(&BenchResult::new(
        "cql_rate",
        "highest_rate",
        highest,
        "1/s",
        details,
    ));
    Ok(())
}

/// Returns the messages a second that are sent and get their statuses stored, and the details.
async fn measure(sender: &Sender, seconds: f64) -> Result<(f64, Value)> {
    let cluster = &sender.cluster;
    let cpu_times = || {
        let mut times = sender.cpu()?;
        let simulator = cpu_of_children()?.saturating_sub(times[0]);
        times.insert(0, simulator + cpu()?);
        anyhow::Ok(times)
    };
    let (before, began, usage) = (
        sender.graph.counts().await?,
        cpu_times()?,
        cluster.cpu_usage()?,
    );
    let counted = count_for(cluster, &NODES, Duration::from_secs_f64(seconds)).await?;
    let (after, ended) = (sender.graph.counts().await?, cpu_times()?);

    let seconds = usage.elapsed().as_secs_f64();
    let sent = after.accepted - before.accepted;
    let reached = sent.min((after.events - before.events) / STATUSES) as f64 / seconds;
    let mut details = json!({
        "reached": reached, "others": usage.others()?, "per_message": counted.cost(sent as f64),
        "refused_callbacks": after.failed_callbacks - before.failed_callbacks,
        "lost_leases": cluster.nodes.lost_leases().await,
    });
    let names = ["simulator_and_balancer", "nodes", "database"];
    for ((name, began), ended) in names.into_iter().zip(began).zip(ended) {
        details["cores"][name] = json!(ended.saturating_sub(began).as_secs_f64() / seconds);
    }
    Ok((reached, details))
}

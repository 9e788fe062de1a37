//! Benchmark `cql_scale`: gives each node the same load, and shows how the costs of a message grow
//! with the cluster.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use tokio::time::sleep;

use super::rounds::{Load, Round, Rounds, median_of, take_turns};
use crate::cluster::OWN_PROGRAM;
use crate::result::BenchResult;
use crate::runs::cql::requests::count_during;
use crate::runs::{BenchOptions, print_result};

/// Messages a second for each node. With twice as many, six nodes overload two cores. Overload puts
/// more messages into each request, and so hides their cost.
const RATE_OF_A_NODE: f64 = 50.0;

/// Numbers for each node. Chance decides which node owns a number, as in a real cluster.
const NUMBERS_OF_A_NODE: u32 = 16;

/// Time until the first statuses of a campaign arrive.
const RAMP: Duration = Duration::from_secs(2);

type Figure = (&'static str, fn(&Round) -> f64, &'static str);

const FIGURES: [Figure; 5] = [
    ("nodes_cpu", |round| round.nodes_cpu_us, "us/message"),
    ("database_cpu", |round| round.database_cpu_us, "us/message"),
    ("calls", |round| round.calls, "1/message"),
    ("partitions", |round| round.partitions, "1/message"),
    ("busiest_node", |round| round.busiest_node, "share"),
];

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let seconds = run.seconds(30.0, 10.0);
    let usual = run.count(RATE_OF_A_NODE, 20.0);
    let rate = run.rows.map_or(usual, |rows| f64::from(rows) / seconds);
    let mut clusters = Vec::new();
    for nodes in [1, 3, 6] {
        let load = Load {
            nodes,
            numbers: run.numbers.unwrap_or(NUMBERS_OF_A_NODE) * u32::from(nodes),
            rate: rate * f64::from(nodes),
            seconds,
        };
        clusters.push(Rounds::start(&run, OWN_PROGRAM, load).await?);
    }
    take_turns(&run, &mut clusters, async || Ok(())).await?;
    let of_one_node = clusters[0].finished.clone();
    for mut cluster in clusters {
        let busiest = busiest_partition(&mut cluster).await?;
        let (load, rounds) = (cluster.load, &cluster.finished);
        let details = json!({ "load": load, "rounds": rounds, "busiest_partition": busiest });
        let figure =
            |name, value, unit| BenchResult::new("cql_scale", name, value, unit, details.clone());
        for (name, value, unit) in FIGURES {
            let result = figure(name, median_of(rounds, value), unit);
            print_result(&result.with_baseline("one node", median_of(&of_one_node, value)));
        }
        if let Some((_, share)) = busiest {
            print_result(&figure("busiest_partition", share, "share"));
        }
    }
    Ok(())
}

/// Returns the table of the partition that is read or written most often, and its share of all
/// reads and writes of partitions. This takes a campaign of its own, because watching costs CPU time.
async fn busiest_partition(rounds: &mut Rounds) -> Result<Option<(String, f64)>> {
    rounds.start_campaign().await;
    sleep(RAMP).await;
    let (cluster, seconds) = (&rounds.sender.cluster, (rounds.load.seconds / 2.0).ceil());
    let mut busiest = None;
    let watching = async {
        busiest = cluster.server.busiest_partition(seconds as u32).await?;
        Ok(())
    };
    let all = count_during(cluster, &cluster.nodes.running(), watching).await?;
    // The count has also run while the tool was starting.
    let partitions = all.cost(all.seconds).partitions * seconds;
    Ok(busiest.map(|(table, uses)| (table, uses as f64 / partitions)))
}

//! Benchmark `failover`: kills one of three nodes under load. Measures the time until other nodes
//! send for its WhatsApp numbers (instances), and counts lost and repeated messages.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use zajil_tests::clock::wall_micros;

use crate::measure::micros;
use crate::result::{BenchResult, Goal};
use crate::runs::cql::takeover;
use crate::runs::rounds::{FailoverBench, NODES, RATE, Round, rounds, run_round};
use crate::runs::{BenchOptions, print_result};

const BENCH: &str = "failover";

const INSTANCES: usize = 60;

/// Length of each queue in seconds of sending. No queue may be empty when the node is killed.
const QUEUED: f64 = 12.0;

/// Time limit for an instance to send again. If it does not, this time is recorded as its result.
const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    Box::pin(takeover::run()).await?;
    let mut bench = FailoverBench::set_up(INSTANCES, QUEUED).await?;
    let measurement = bench.cluster.cpu_usage()?;
    let posting = bench.post();
    let (mut waits, mut results) = (micros(), Vec::new());
    for number in 0..rounds(&run) {
        let round = async {
            let round = bench.begin(number).await?;
            let took = kill(&mut bench, &round).await?;
            bench.cluster.nodes.start(round.victim).await?;
            anyhow::Ok((round, took))
        };
        let (round, took) = run_round(&run, number, round).await?;
        results.push(json!({
            "node": round.victim, "share": round.share,
            "first_s": took.iter().min().map(|least| *least as f64 / 1e6),
            "last_s": took.iter().max().map(|most| *most as f64 / 1e6),
        }));
        took.iter().for_each(|took| waits.saturating_record(*took));
    }
    posting.stop().await;
    let end_result = bench.end().await?;
    let mut details = json!({
        "nodes": NODES, "instances": INSTANCES, "per_second": RATE, "seconds": measurement.elapsed().as_secs_f64(),
        "others": measurement.others()?,
        "samples": waits.len(), "p50_s": waits.value_at_quantile(0.5) as f64 / 1e6,
        "max_s": waits.max() as f64 / 1e6, "rounds": results,
    });
    details["ended"] = end_result.details.clone();
    let p99 = waits.value_at_quantile(0.99) as f64 / 1e6;
    let result = BenchResult::new(BENCH, "first_send_p99", p99, "s", details.clone());
    print_result(&result.with_goal(Goal::AtMost(9.0)));
    end_result.print_losses(BENCH, &details);
    Ok(())
}

/// Kills the node. Returns the time in microseconds until each of its instances sent again.
async fn kill(bench: &mut FailoverBench, round: &Round) -> Result<Vec<u64>> {
    let killed = bench.cluster.nodes.kill(round.victim).await;
    // Later entries of the ledger cannot be from the killed node.
    let killed_at = wall_micros();
    let first = bench
        .await_submissions(&round.instances, killed_at, RESUME_TIMEOUT)
        .await?;
    let took =
        |at: Option<i64>| at.map_or(RESUME_TIMEOUT.as_micros() as u64, |at| at.abs_diff(killed));
    Ok(first.into_iter().map(took).collect())
}

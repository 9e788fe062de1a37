//! Benchmark `webhook_delivery`: delay and CPU time of event webhooks.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use crate::measure::{Measurement, cpu_of_children, each};
use crate::receivers::{PostReport, Receivers};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};
use node::WebhookNode;

mod bare;
mod node;

/// Maximum delay until the first attempt, in milliseconds.
const MAX_DELAY_MS: f64 = 1_000.0;

/// Minimum share of events whose webhook arrived. If more webhooks were missing, the delays of
/// those that arrived would prove little. Small differences are normal: at the start and end of a
/// measurement, an event and its webhook may be counted in different periods.
const MIN_ARRIVED: f64 = 0.98;

pub(super) async fn delivery(run: BenchOptions) -> Result<()> {
    const BENCH: &str = "webhook_delivery";
    let (count, seconds) = (webhooks(&run), run.seconds(30.0, 3.0));
    let mut receivers = Receivers::start(count).await?;
    let node = WebhookNode::start(&run, count, 2.0 * (WARM_UP + seconds)).await?;
    let (measurement, children) = (Measurement::begin()?, cpu_of_children()?);
    // First measure the CPU time of the same messages without webhooks. It is subtracted later.
    let ((), alone) = node.measure(pause(seconds)).await?;
    node.create_webhooks(&receivers.addresses).await?;
    let (posted, usage) = node.measure(receivers.measure(seconds)).await?;
    // The node was also measured while the benchmark waited for the report of the receivers.
    let (usage, rate) = (usage.during(seconds), node.rate());
    node.kill().await;
    let bare = bare::cpu_each(&mut receivers, &posted.requests, rate, seconds).await?;
    let children = cpu_of_children()?.saturating_sub(children);
    let (whole, messages) = (each(usage.cpu, posted.posts), each(alone.cpu, alone.sent));
    let mut details = details(&posted, count, seconds);
    details["events_per_second"] = json!(rate);
    details["node_cpu_us_per_event"] = json!(whole);
    details["node_cpu_us_per_message_without_webhooks"] = json!(messages);
    details["foreign_cpu"] = json!(measurement.other_cpu_share(children)?);
    print_arrived(BENCH, &posted, usage.sent as f64, &details);
    let p99 = BenchResult::new(BENCH, "p99", p99_ms(&posted), "ms", details.clone());
    print_result(&p99.with_goal(Goal::AtMost(MAX_DELAY_MS)));
    let cpu = BenchResult::new(BENCH, "cpu", whole - messages, "us/event", details);
    print_result(
        &cpu.with_baseline("bare hyper client", bare)
            .with_goal(Goal::AtMost(2.7)),
    );
    Ok(())
}

async fn pause(seconds: f64) -> Result<()> {
    tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
    Ok(())
}

/// Returns the number of webhooks. Each belongs to its own account.
fn webhooks(run: &BenchOptions) -> usize {
    run.count(1_000, 100)
}

fn print_arrived(bench: &'static str, posted: &PostReport, events: f64, details: &Value) {
    let posts = posted.posts as f64;
    print_result(
        &BenchResult::new(bench, "arrived", posts, "posts", details.clone())
            .with_baseline("events", events)
            .with_goal(Goal::AtLeast(MIN_ARRIVED)),
    );
}

fn p99_ms(posted: &PostReport) -> f64 {
    posted.p99_us as f64 / 1e3
}

fn details(posted: &PostReport, webhooks: usize, seconds: f64) -> Value {
    json!({
        "seconds": seconds, "webhooks": webhooks, "posts": posted.posts,
        "p50_us": posted.p50_us, "p99_us": posted.p99_us, "max_us": posted.max_us,
        "receivers_cpu_share": posted.cpu_share,
    })
}

//! Benchmark `cql_reply`: the time from a reply to the webhook on three nodes, and the database
//! requests of an idle webhook.

use anyhow::{Context, Result};
use serde_json::json;
use tokio::time::sleep;
use zajil_tests::cluster::ClusterBuilder;

use super::{FLUSHED, NODES, QUIET, Sender, count_for};
use crate::result::{BenchResult, Goal};
use crate::runs::latency::replies::Bot;
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

const BENCH: &str = "cql_reply";

/// Database requests a second that an idle webhook may add. Its shard is searched twice a minute,
/// and other background work makes two counts of the same idle nodes differ a little.
const MAX_ADDED: f64 = 1.0;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let builder = ClusterBuilder::new().with("webhooks.allow_networks", "127.0.0.0/8");
    let (server, numbers) = (Server::start().await?, run.numbers.unwrap_or(1));
    let sender = Sender::start_on(server, builder, &run, numbers, None).await?;
    let (cluster, span) = (&sender.cluster, run.count(FLUSHED, QUIET));
    let count_idle = async || {
        sleep(span).await;
        count_for(cluster, &NODES, span).await
    };
    let without = count_idle().await?;
    let bot = Bot::subscribe(&cluster.nodes.customer).await?;
    let with = count_idle().await?;
    let added = with.cost_above(&without, with.seconds).requests;
    let details = json!({
        "with": with.by_kind(with.seconds), "without": without.by_kind(without.seconds),
    });
    let result = BenchResult::new(BENCH, "idle_webhook_requests", added, "1/s", details);
    print_result(&result.with_goal(Goal::AtMost(MAX_ADDED)));

    let address = |node: &u8| cluster.nodes.node(*node).addresses().api();
    let nodes: Option<Vec<_>> = NODES.iter().map(address).collect();
    let delays = bot.measure(&run, &nodes.context("all nodes run")?).await?;
    delays.print(BENCH, 50.0, None, &json!({ "numbers": numbers }));
    Ok(())
}

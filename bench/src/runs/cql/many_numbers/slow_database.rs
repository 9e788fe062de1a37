//! Benchmark `cql_slow`: a campaign with a daily limit and a marketing cap, while the database
//! responds slowly and a node is killed. The campaign must keep its rate, and the limit must not
//! multiply its own work.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use futures_util::TryStreamExt as _;
use scylla::client::session_builder::SessionBuilder;
use serde_json::json;
use zajil_graph_simulator::read_ledger;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::many;
use zajil_tests::cluster::{ClusterBuilder, ClusterConfig, CqlProxy};

use super::limits::DAILY_LIMIT;
use super::{Sender, TEMPLATE};
use crate::graph::LEDGER;
use crate::result::{BenchResult, Goal};
use crate::runs::cql::NODES;
use crate::runs::cql::requests::count_for;
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

/// Messages a second of each number.
const RATE: f64 = 1.0 / 3.0;

/// Length of each queue: five minutes, which is far more than a number may reserve.
const QUEUED: u32 = 100;

/// The database is fast for this long, so that every number has sent before it becomes slow.
const START: Duration = Duration::from_secs(15);

/// Delay of each response, as from an overloaded database.
const DELAY: Duration = Duration::from_millis(200);

/// A number is silent if it has sent nothing in this time, in which six messages were due.
const SILENT_MICROS: i64 = 20_000_000;

/// Time after the kill that does not count for the rate: the end of the lease, and the takeover.
const TAKEOVER_MICROS: i64 = 30_000_000;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let numbers = run.numbers.unwrap_or(run.count(300, 30));
    let time = Duration::from_secs_f64(run.seconds(90.0, 45.0));
    let server = Server::start().await?;
    let proxy = CqlProxy::open(&server.cql).await?;
    let builder = NODES
        .into_iter()
        .fold(ClusterBuilder::new(), |builder, node| {
            builder.database_address(node, proxy.address())
        });
    let mut sender = Sender::start_on(server, builder, &run, numbers, Some(DAILY_LIMIT)).await?;
    let _balancer = sender.receive_statuses().await?;
    sender.set_marketing_cap().await;
    let (cluster, rate) = (&mut sender.cluster, RATE * f64::from(numbers));
    many::start_campaign(&cluster.nodes, TEMPLATE, 0..numbers * QUEUED, rate).await;
    tokio::time::sleep(START).await;

    proxy.delay_responses(DELAY);
    let slow_from = wall_micros();
    let before = count_for(cluster, &NODES, time / 3).await?;
    let killed_at = cluster.nodes.kill(NODES[0]).await;
    let after = count_for(cluster, &NODES[1..], time).await?;

    let (ended_at, mut sending, mut sent) = (wall_micros(), BTreeSet::new(), BTreeMap::new());
    let periods = [slow_from..killed_at, killed_at + TAKEOVER_MICROS..ended_at];
    let mut in_periods = 0_u32;
    for line in read_ledger(&sender.folder.path().join(LEDGER))? {
        let line = line?;
        let at = line.received_at.as_micros();
        let seconds = (at - killed_at).div_euclid(10_000_000) * 10;
        *sent.entry(seconds).or_insert(0_u32) += 1;
        in_periods += u32::from(periods.iter().any(|period| period.contains(&at)));
        sending.extend((at > ended_at - SILENT_MICROS).then_some(line.phone_number_id));
    }
    let (places, messages) = (
        places(cluster.nodes.config()).await?,
        sent.values().sum::<u32>(),
    );
    let details = json!({
        "numbers": numbers, "places": places, "messages": messages,
        "sent_by_seconds_since_kill": Vec::from_iter(sent),
        "per_second_before_kill": before.cost(before.seconds),
        "per_second_after_kill": after.cost(after.seconds),
        "refused_callbacks": sender.graph.counts().await?.failed_callbacks,
    });
    let micros: i64 = periods.iter().map(|one| (one.end - one.start).max(0)).sum();
    let share = f64::from(in_periods) / (rate * micros as f64 / 1e6);
    let result = BenchResult::new("cql_slow", "rate", share, "of the limit", details.clone());
    print_result(&result.with_goal(Goal::AtLeast(0.9)));
    for (figure, value, unit, most) in [
        (
            "places",
            f64::from(places) / f64::from(messages),
            "1/message",
            1.5,
        ),
        (
            "silent_numbers",
            f64::from(numbers) - sending.len() as f64,
            "in all",
            0.0,
        ),
    ] {
        let result = BenchResult::new("cql_slow", figure, value, unit, details.clone());
        print_result(&result.with_goal(Goal::AtMost(most)));
    }
    Ok(())
}

/// Counts the places of the daily limit that the nodes have written to their journals.
async fn places(config: &ClusterConfig) -> Result<u32> {
    let builder = SessionBuilder::new().known_nodes(config.cql().contact_points());
    let session = Box::pin(builder.build()).await?;
    let query = format!("SELECT part FROM {}.rows", config.keyspace());
    let pages = Box::pin(session.query_iter(query, ())).await?;
    let (mut rows, mut places) = (pages.rows_stream::<(Vec<u8>,)>()?, 0);
    while let Some((partition,)) = rows.try_next().await? {
        places += u32::from(partition.starts_with(b"spent places"));
    }
    Ok(places)
}

//! Benchmark `cql_keys`: what an `Idempotency-Key` costs a single send in a cluster.

use std::ops::Range;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;
use zajil_tests::http::RequestOptions;

use super::NODES;
use super::requests::{DatabaseRequests, count_during};
use crate::cluster::Cluster;
use crate::concurrent::for_each_concurrent;
use crate::result::BenchResult;
use crate::runs::{BenchOptions, print_result};

/// Messages a second of each number. So few that the result describes only accepting.
const RATE: f64 = 0.01;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let (numbers, count) = (
        run.numbers.unwrap_or(12),
        run.rows.unwrap_or(run.count(30_000, 2_000)),
    );
    let mut cluster = Cluster::start(3).await?;
    cluster.populate(numbers as usize, RATE).await?;
    // Starts the actors, and lets Cassandra compile its code.
    send(&cluster, 0..count, true).await?;

    let without = send(&cluster, count..2 * count, false).await?;
    let with = send(&cluster, 2 * count..3 * count, true).await?;

    let count = f64::from(count);
    let details = json!({
        "numbers": numbers, "messages": count,
        "per_message_without": without.cost(count), "by_kind_without": without.by_kind(count),
        "per_message_with": with.cost(count), "by_kind_with": with.by_kind(count),
    });
    let result = BenchResult::new("cql_keys", "sends", count / with.seconds, "1/s", details);
    let result = result.with_baseline("without a key", count / without.seconds);
    print_result(&result);
    Ok(())
}

/// Sends one message to each of these people, as fast as the nodes accept them.
async fn send(cluster: &Cluster, people: Range<u32>, has_keys: bool) -> Result<DatabaseRequests> {
    let (customer, numbers) = (&cluster.nodes.customer, &cluster.nodes.instances);
    let (customer, jobs) = (
        customer.clone(),
        people.zip(numbers.clone().into_iter().cycle()),
    );
    let send_one = move |(person, number): (u32, u64)| {
        let customer = customer.clone();
        async move {
            let phone = format!("+9665{person:08}");
            let body = json!({ "instance": number, "recipient": phone, "content": "Your code." });
            let mut options = RequestOptions::json(&body);
            if has_keys {
                options = options.with("idempotency-key", &phone);
            }
            let response = customer
                .call(Method::POST, "/messages/send", options)
                .await?;
            ensure!(response.is_success(), "refused: {}", response.text());
            Ok(())
        }
    };
    let sending = for_each_concurrent(jobs, send_one);
    count_during(cluster, &NODES, sending).await
}

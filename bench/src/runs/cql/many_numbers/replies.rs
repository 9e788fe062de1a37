//! Benchmark `cql_replies`: database requests of replies and STOPs that share nothing, because each
//! is for another number. Their attribution and their flushes count, too.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::json;
use tokio::time::sleep;
use zajil_tasks::join_all;
use zajil_tests::cloud_api::People;
use zajil_tests::load::phone_number;
use zajil_tests::wait::millis;

use super::{FILL_RATE, SETUP_TIMEOUT, Sender};
use crate::graph;
use crate::progress::step;
use crate::result::{BenchResult, Goal};
use crate::runs::cql::requests::{FLUSHED, RequestCounter, at_rest};
use crate::runs::{BenchOptions, print_result};

/// Rows for each number. Nearly nine in ten then have a person for each round.
const ROWS_EACH: u32 = 5;

/// Time between two replies. Two cores keep up with it, so none is refused and repeated.
const INTERVAL: Duration = millis(20);

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let numbers = run.numbers.unwrap_or(run.count(1_000, 20));
    let sender = Sender::start(&run, numbers).await?;
    sender.send(0..numbers * ROWS_EACH, FILL_RATE, 0).await?;
    let (cluster, recipients) = (&sender.cluster, recipients(&sender, numbers)?);
    let people = &People::new(
        cluster
            .nodes
            .node(1)
            .addresses()
            .api()
            .context("the node runs")?,
    );
    let idle = at_rest(cluster, run.seconds(10.0, 2.0)).await?;
    let idle = idle.of(|_| true) / idle.seconds;
    let rounds = [
        ("first_reply", "Hello", 4.0),
        ("reply", "Thanks", 4.0),
        ("stop", "STOP", 7.0),
    ];
    for (round, (figure, text, goal)) in rounds.into_iter().enumerate() {
        let writes = recipients.iter().filter_map(|(&place, of_number)| {
            let person = *of_number.get(round)?;
            Some(async move {
                sleep(INTERVAL * place).await;
                people.write(&[person], text, place).await
            })
        });
        let writes = Vec::from_iter(writes);
        let writing = async {
            let counting = RequestCounter::begin(cluster).await?;
            let count = join_all(writes).await.len();
            sleep(FLUSHED).await;
            counting.end(cluster, count as u64).await
        };
        let requests = step(format!("write {text}"), SETUP_TIMEOUT, writing).await?;
        let details = json!({
            "numbers": numbers, "replies": requests.messages, "seconds": requests.seconds,
            "requests_per_second_at_rest": idle, "lost_leases": cluster.lost_leases().await,
            "by_kind_with_rest": requests.by_kind(requests.messages as f64),
        });
        let each = requests.above(requests.of(|_| true), idle);
        let result = BenchResult::new("cql_replies", figure, each, "requests", details);
        print_result(&result.with_goal(Goal::AtMost(goal)));
    }
    Ok(())
}

/// Returns the people to whom each number has sent.
fn recipients(sender: &Sender, numbers: u32) -> Result<BTreeMap<u32, Vec<u32>>> {
    let places = BTreeMap::from_iter((0..numbers).map(|n| (graph::number(n as usize), n)));
    let people = BTreeMap::from_iter((0..numbers * ROWS_EACH).map(|n| (phone_number(n), n)));
    let mut recipients = BTreeMap::<u32, Vec<u32>>::new();
    for line in sender.graph.accepted()? {
        let (place, person) = (places[&line.phone_number_id], people[&line.recipient]);
        recipients.entry(place).or_default().push(person);
    }
    Ok(recipients)
}

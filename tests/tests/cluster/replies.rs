//! Replies and opt-outs in a cluster: their cost in the database, a node that is killed, and an
//! upgrade.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use futures_util::future::join_all;
use serde_json::Value;
use zajil_tests::cloud_api::{CloudCluster, People, appointment_template};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;
use zajil_tests::test_run::short_or_long;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, previous_version};

/// Number of people in each step.
const PEOPLE: u32 = 400;

const PACE: Pace = Pace::new(80.0, 8);

/// Posts what people write, with `together` messages in each callback.
async fn write_all(people: &People, who: Range<u32>, text: &str, together: usize) {
    let who: Vec<u32> = who.collect();
    join_all(who.chunks(together).map(|some| people.write(some, text, 0))).await;
}

/// Returns the number of requests that all nodes have sent to the database.
async fn database_requests(cluster: &Cluster) -> f64 {
    let mut sum = 0.0;
    for number in cluster.running() {
        let requests = cluster.node(number).metric("zajil_cql_requests_total");
        sum += requests.await.unwrap_or_default();
    }
    sum
}

/// Each person has two addresses.
async fn assert_opted_out_everywhere(cluster: &Cluster, people: u32) {
    for number in cluster.running() {
        let customer = cluster.customer_at(number);
        let total = async || customer.must_get("/suppressions").await["total"].as_u64();
        eventually(seconds(30), Some(2 * u64::from(people)), total).await;
    }
}

async fn assert_each_stored_once(cluster: &Cluster, people: u32) {
    let messages = cluster.customer.inbound().await;
    let sender = |one: &Value| one["sender"]["user_id"].to_string();
    let distinct: BTreeSet<_> = messages.iter().map(sender).collect();
    assert_eq!([messages.len(), distinct.len()], [people as usize; 2]);
    let page = cluster.customer.must_get("/messages/inbound").await;
    assert_eq!(page["total"], people);
}

#[tokio::test(flavor = "multi_thread")]
async fn replies_are_stored_once_and_opt_outs_reach_every_node() -> Result<()> {
    let builder = ClusterBuilder::new().nodes(short_or_long(3, 5));
    let Some(mut cloud) = CloudCluster::start(builder, &[PACE], "replies").await? else {
        return Ok(());
    };
    let (cluster, people) = (&mut cloud.cluster, cloud.cloud_api.people());
    let owner = cluster.owner(cluster.instances[0]).await;
    let other = cluster.node(if owner == 1 { 2 } else { 1 });
    cloud.cloud_api.send_webhooks_to(other.addresses());

    for (step, text, limit) in [(0, "Hello", 3.0), (1, "STOP", 6.0)] {
        let before = database_requests(cluster).await;
        write_all(&people, step * PEOPLE..(step + 1) * PEOPLE, text, 1).await;
        let each = (database_requests(cluster).await - before) / f64::from(PEOPLE);
        println!("{text}: {each:.1} database requests each");
        assert!(each <= limit, "{text}: {each}");
    }
    assert_opted_out_everywhere(cluster, PEOPLE).await;

    let last = 2 * PEOPLE..3 * PEOPLE;
    write_all(&people, last.start..last.start + PEOPLE / 2, "STOP", 50).await;
    cluster.kill(owner).await;
    write_all(&people, last, "STOP", 50).await;

    assert_opted_out_everywhere(cluster, 2 * PEOPLE).await;
    assert_each_stored_once(cluster, 3 * PEOPLE).await;
    Ok(())
}

/// Asserts that every node refuses a template to each of these people.
async fn assert_refused_everywhere(cluster: &Cluster, people: Range<u32>) {
    for number in cluster.running() {
        let customer = cluster.customer_at(number);
        for person in people.clone() {
            let (path, template) = ("/messages/send-template", appointment_template());
            let message = TextMessage::to(&phone_number(person), "refused");
            let status = async || {
                let sent = customer.send_via(path, cluster.instances[0], &message, &template);
                sent.await.ok().map(|response| response.status)
            };
            eventually(seconds(5), Some(403), status).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrade_loses_no_opt_out_and_no_reply() -> Result<()> {
    /// People who write STOP in each step: one to each number.
    const STOPS: u32 = 6;
    if !previous_version::provide("upgrade_loses_no_opt_out_and_no_reply").await? {
        return Ok(());
    }
    let builder = ClusterBuilder::new().run_as(Program::Previous);
    let paces = [PACE; STOPS as usize];
    let Some(mut cloud) = CloudCluster::start(builder, &paces, "upgraded replies").await? else {
        return Ok(());
    };
    cloud.post_callbacks_to_all();
    let (cluster, people) = (&mut cloud.cluster, cloud.cloud_api.people());
    let write_stops = async |step: u32| {
        for place in 0..STOPS {
            people.write(&[step * STOPS + place], "STOP", place).await;
        }
    };

    write_stops(0).await;
    // In the last step, a node drains while all others are new.
    for (step, node) in (1..).zip([1, 2, 3, 1]) {
        let (stopped, ()) = tokio::join!(cluster.stop_within(node, seconds(55)), write_stops(step));
        assert!(stopped?.success());
        cluster.run_next(node, Program::UnderTest);
        cluster.start(node).await?;
        cluster.await_balanced(seconds(60)).await;
        // Meta repeats callbacks, also to another version.
        write_stops(step - 1).await;
        assert_refused_everywhere(cluster, 0..(step + 1) * STOPS).await;
    }

    assert_opted_out_everywhere(cluster, 5 * STOPS).await;
    assert_each_stored_once(cluster, 5 * STOPS).await;
    Ok(())
}

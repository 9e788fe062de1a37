//! Replies and opt-outs in a cluster: their cost in the database, and a node that is killed.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use http::Method;
use serde_json::Value;
use tokio::time::{Instant, sleep};
use zajil_tasks::join_all;
use zajil_tests::cloud_api::{CloudCluster, People, many};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::test_run::short_or_long;
use zajil_tests::wait::{eventually, seconds};

/// Number of people in each step.
const PEOPLE: u32 = 400;

/// Maximum number of database requests for reading the data of one person. A search that read each
/// of 100 numbers would exceed it.
const REQUESTS_TO_READ: usize = 60;

/// The same for an erasure, which also stores its progress and deletes rows.
const REQUESTS_TO_ERASE: usize = 80;

const PACE: Pace = Pace::new(80.0, 8);
const FAST: Pace = Pace::new(1_000.0, 100);

/// Posts what people write, with `together` messages in each callback.
async fn write_all(people: &People, who: Range<u32>, text: &str, together: usize) {
    let who: Vec<u32> = who.collect();
    join_all(who.chunks(together).map(|some| people.write(some, text, 0))).await;
}

/// Returns the number of requests that all nodes have sent to the database.
async fn database_requests(cluster: &Cluster) -> f64 {
    cluster.total("zajil_cql_requests_total").await
}

/// Returns its batches when all rows are sent.
async fn send_campaign(cluster: &Cluster, people: u32) -> Vec<String> {
    let batches = many::start_campaign(cluster, "autumn_offer", 0..people, 1_000.0).await;
    cluster.customer.await_settled(seconds(180)).await;
    batches
}

async fn assert_attributed(cluster: &Cluster, batches: &[String], expected: [u32; 2]) {
    let mut counted = [0; 2];
    for batch in batches {
        let batch = cluster.customer.must_get(batch).await;
        counted[0] += batch["replies"]
            .as_u64()
            .expect("the response has this field");
        counted[1] += batch["opt_outs"]
            .as_u64()
            .expect("the response has this field");
    }
    assert_eq!(counted, expected.map(u64::from));
}

/// Takes the quietest of some seconds, because nodes that have just started still move shards.
async fn requests_a_second_at_rest(cluster: &Cluster) -> f64 {
    let mut lowest = f64::INFINITY;
    for _ in 0..3 {
        let (began, before) = (Instant::now(), database_requests(cluster).await);
        sleep(seconds(2)).await;
        let requests = database_requests(cluster).await - before;
        lowest = lowest.min(requests / began.elapsed().as_secs_f64());
    }
    lowest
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
    let mut cloud = CloudCluster::start(builder, &[FAST], "replies").await?;
    let at_rest = requests_a_second_at_rest(&cloud.cluster).await;
    let batches = send_campaign(&cloud.cluster, 2 * PEOPLE).await;
    let (cluster, people) = (&mut cloud.cluster, cloud.cloud_api.people());
    let owner = cluster.owner(cluster.instances[0]).await;
    let other = cluster.node(if owner == 1 { 2 } else { 1 });
    cloud.cloud_api.send_webhooks_to(other.addresses());

    for (step, text, limit) in [(0, "Hello", 4.0), (1, "STOP", 7.0)] {
        let (began, before) = (Instant::now(), database_requests(cluster).await);
        write_all(&people, step * PEOPLE..(step + 1) * PEOPLE, text, 1).await;
        let (took, after) = (began.elapsed(), database_requests(cluster).await);
        // Idle nodes make requests, too, so on a slow machine the replies would seem to cost more.
        let each = (after - before - at_rest * took.as_secs_f64()) / f64::from(PEOPLE);
        println!("{text}: {each:.1} database requests each");
        assert!(each <= limit, "{text}: {each}");
    }
    assert_opted_out_everywhere(cluster, PEOPLE).await;
    assert_attributed(cluster, &batches, [2 * PEOPLE, PEOPLE]).await;

    let last = 2 * PEOPLE..3 * PEOPLE;
    write_all(&people, last.start..last.start + PEOPLE / 2, "STOP", 50).await;
    cluster.kill(owner).await;
    write_all(&people, last, "STOP", 50).await;

    assert_opted_out_everywhere(cluster, 2 * PEOPLE).await;
    assert_each_stored_once(cluster, 3 * PEOPLE).await;
    Ok(())
}

/// Leases and flushes make requests, too. So the cheapest of some people counts.
async fn assert_cost(
    cluster: &Cluster,
    what: &str,
    people: Range<u32>,
    limit: f64,
    request: impl AsyncFn(u32),
) {
    let mut costs = Vec::new();
    for person in people {
        let before = database_requests(cluster).await;
        request(person).await;
        costs.push(database_requests(cluster).await - before);
    }
    println!("{what}: {costs:?}");
    assert!(costs.iter().any(|cost| *cost <= limit), "{what}: {costs:?}");
}

async fn check_costs(numbers: usize) -> Result<()> {
    /// People who write each text.
    const WRITERS: u32 = 100;
    let cloud = CloudCluster::start(ClusterBuilder::new(), &vec![PACE; numbers], "people").await?;
    let cluster = &cloud.cluster;
    let batches = send_campaign(cluster, 2_000).await;
    cloud.post_callbacks_to_all();
    cluster.customer.await_stable_statuses().await;
    let (people, messages) = (cloud.cloud_api.people(), cluster.customer.list().await);
    let place_of = |person: u32| {
        let row = messages
            .iter()
            .find(|row| row["recipient_number"] == phone_number(person))
            .expect("each person has a row");
        cluster
            .instances
            .iter()
            .position(|id| row["instance"]["id"] == *id)
            .expect("the row has one of the instances") as u32
    };

    for (first, text, limit) in [(0, "Hello", 4.0), (WRITERS, "STOP", 7.0)] {
        let write = async |person| {
            people.write(&[person], text, place_of(person)).await;
        };
        assert_cost(cluster, text, first..first + WRITERS, limit, write).await;
    }
    assert_attributed(cluster, &batches, [2 * WRITERS, WRITERS]).await;

    let operator = cluster.node(1).operator();
    // Refused rows have no index, so an export reads those of each batch. An erasure may do the
    // same, and also reads the list of numbers, which has fewer pages than there are batches.
    let (read, export) = (REQUESTS_TO_READ, REQUESTS_TO_READ + batches.len());
    let erase = REQUESTS_TO_ERASE + 2 * batches.len();
    let outbound = "\"direction\":\"outbound\"";
    for (method, path, found, limit) in [
        (Method::GET, "/people/{}", outbound, read),
        (Method::GET, "/messages?recipient={}", "\"total\":1", read),
        (Method::GET, "/people/{}/export", "autumn_offer", export),
        (Method::DELETE, "/people/{}", "\"outbound\":1", erase),
    ] {
        let call = async |person| {
            let path = path.replace("{}", &phone_number(person)[1..]);
            let response = operator
                .dashboard(cluster.account.id, method.clone(), &path, None)
                .await;
            assert!(response.text().contains(found), "{}", response.text());
        };
        let what = format!("{method} {path}");
        assert_cost(cluster, &what, 0..20, limit as f64, call).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it creates 100 numbers"]
async fn person_among_a_hundred_numbers_costs_few_requests() -> Result<()> {
    Box::pin(check_costs(100)).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it creates 1,000 numbers"]
async fn person_among_a_thousand_numbers_costs_few_requests() -> Result<()> {
    Box::pin(check_costs(1_000)).await
}

//! The database hangs for a minute. All nodes stop, confirm nothing, and then recover.
//!
//! Meanwhile people write STOP whose rows of a running campaign still wait. Meta does not repeat
//! these posts before the campaign has ended, so only the memory of the nodes can protect the
//! people.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::People;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{await_with_progress, seconds};

use super::{await_lease_end, ensure_silent, skip_wait_for_repeats};
use crate::journey::ledger::Stop;
use crate::journey::setup::{Journey, NODES, PATIENCE};
use crate::journey::work::Work;

const HANG: Duration = seconds(60);

/// Rows of the campaign, which sends one a second. The first ones may leave before the hang.
const ROWS: u32 = 20;

/// The rows whose people write STOP, one after the other during the whole hang.
const STOPPING: Range<u32> = 6..18;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let node = journey.next_victim();
    let first = journey.ledger.new_work_recipients(ROWS).start;
    let campaign = prepare_campaign(journey, first..first + ROWS).await;
    let work = Work::start(journey, node).await;
    let customer = journey.cluster().customer.clone();
    let started = customer
        .post(&format!("{campaign}/start"), &json!({}))
        .await;
    ensure!(started.is_success(), "{}", started.text());

    for node in NODES {
        journey.proxy(node).hold();
    }
    let (hung_at, people) = (wall_micros(), journey.meta().people());
    let stopping = Vec::from_iter(STOPPING.map(|row| first + row));
    let mut stops = JoinSet::new();
    // An earlier phase has restarted a node, which may not have had a callback since.
    let at_node = |node| {
        let address = journey.cluster().node(node).addresses().api();
        people.clone().at(address.expect("the node runs"))
    };
    stops.spawn(write_stops(NODES.map(at_node), stopping.clone()));

    work.ensure_unfinished_at(journey, hung_at)?;
    let mut requests = JoinSet::new();
    for node in NODES {
        let (customer, instance) = (
            journey.cluster().customer_at(node),
            journey.cluster().instances[0],
        );
        let text = format!("through node {node} during the hang at {hung_at}");
        let message = TextMessage::to(&phone_number(node.into()), text);
        requests.spawn(async move { customer.send(instance, &message).await });
    }
    let submitted = await_lease_end(journey.cluster(), &NODES).await?;
    for response in requests.join_all().await {
        let response = response?;
        let text = response.text();
        ensure!(
            response.status == 503,
            "a request without a database got {text}"
        );
    }
    stops.join_all().await.into_iter().collect::<Result<()>>()?;
    ensure_silent(journey.cluster(), &NODES, submitted).await?;
    for node in NODES {
        let node = journey.cluster().node(node);
        let health = [node.get("/readyz").await, node.get("/callbackz").await];
        let health = health.map(|response| response.status);
        ensure!(health == [503, 200], "the health checks say {health:?}");
    }

    for node in NODES {
        journey.proxy(node).release();
    }
    journey.await_whole().await;
    journey.ledger.end_outage(hung_at);
    // That wait is a second protection, which would hide a failure of the first.
    skip_wait_for_repeats(journey).await;
    work.await_resumed(journey).await?;
    ensure_stops_have_held(journey, first + ROWS - 1, &stopping).await?;
    for person in stopping {
        let (place, confirmed_at) = (0, people.write(&[person], "STOP", 0).await);
        let stop = Stop {
            person,
            place,
            confirmed_at,
        };
        journey.ledger.stops.push(stop);
    }
    Ok(())
}

/// Its people have open windows, so the campaign does not depend on the daily limit.
async fn prepare_campaign(journey: &mut Journey, people: Range<u32>) -> String {
    let instance = journey.cluster().instances[0];
    journey.open_windows(instance, people.clone()).await;
    let phones = Vec::from_iter(people.map(phone_number));
    let rows = phones.iter().map(|phone| (phone.clone(), 1));
    journey.ledger.rows.extend(rows);
    let customer = &journey.cluster().customer;
    let batch = json!({
        "name": "during the hang", "instances": [instance], "content": "Our offer",
        "rate": { "count": 60, "per": "minute" },
    });
    let path = customer.create_batch(&batch).await;
    let list = format!("phone\n{}\n", phones.join("\n"));
    customer.upload(&path, list).await;
    customer.must_post(&format!("{path}/seal")).await;
    path
}

/// Posts the STOPs to all nodes in turn.
async fn write_stops(at_nodes: [People; 3], stopping: Vec<u32>) -> Result<()> {
    let interval = HANG / stopping.len() as u32;
    for (person, people) in stopping.into_iter().zip(at_nodes.iter().cycle()) {
        let person = [person];
        let (status, ()) = tokio::join!(people.write_once(&person, "STOP", 0), sleep(interval));
        ensure!(
            status == Some(503),
            "a STOP without a database got {status:?}"
        );
    }
    Ok(())
}

async fn ensure_stops_have_held(journey: &Journey, last: u32, stopping: &[u32]) -> Result<()> {
    let has_got = |person: u32| {
        let lines = journey.meta().ledger();
        lines
            .iter()
            .any(|line| line.recipient == phone_number(person))
    };
    await_with_progress("the campaign has ended", PATIENCE, async || {
        has_got(last).then_some(()).ok_or(last)
    })
    .await;
    let mut reached = journey.meta().ledger();
    reached.retain(|line| stopping.iter().any(|n| phone_number(*n) == line.recipient));
    ensure!(
        reached.is_empty(),
        "people got the campaign after their STOP: {reached:?}"
    );
    // The list shows only opt-outs that are in the database.
    let mut listed = String::new();
    for number in 1.. {
        let path = format!("/suppressions?per_page=100&page={number}");
        let page = journey.cluster().customer.must_get(&path).await;
        listed += &page["data"].to_string();
        if page["next_page_url"].is_null() {
            break;
        }
    }
    let is_missing = |person: &&u32| !listed.contains(&phone_number(**person)[1..]);
    let missing = Vec::from_iter(stopping.iter().filter(is_missing));
    ensure!(
        missing.is_empty(),
        "the STOPs of {missing:?} are not stored: {listed}"
    );
    println!("{} STOPs have held without a repeat", stopping.len());
    Ok(())
}

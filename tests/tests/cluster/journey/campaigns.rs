//! The marketing campaign of each phase, planned so that the cap and the daily limit both apply.
//!
//! Every campaign adds a new group of people, and writes to the groups of the two campaigns before
//! it again. So each person is in three campaigns, and the cap has to skip the third.

use std::ops::Range;

use serde_json::json;
use zajil_tests::load::phone_number;

use super::setup::{Journey, NODES, STEADY_NUMBERS};

/// Marketing messages that one person may get.
pub(super) const MARKETING_CAP: usize = 2;

pub(super) const TEMPLATE: &str = "autumn_offer";

/// People in a group.
const GROUP: u32 = 20;

/// Index of the first person. Lower indexes belong to the recipients of single messages.
const FIRST_PERSON: u32 = 1_000;

/// At this rate, a campaign is still running when the fault of its phase begins, and it has
/// finished when the cluster is whole again.
const ROWS_PER_MINUTE: u32 = 240;

/// Returns a daily limit for three quarters of the people. So most faults happen while people are
/// being counted, and the last ones while rows wait for the limit.
pub(super) fn daily_limit(phases: usize) -> u32 {
    GROUP * phases as u32 * 3 / 4
}

/// Returns the people whom the campaign with this index adds.
pub(super) fn group(campaign: usize) -> Range<u32> {
    let first = FIRST_PERSON + GROUP * campaign as u32;
    first..first + GROUP
}

/// Starts the next campaign.
pub(super) async fn start(journey: &mut Journey) {
    let index = journey.ledger.campaigns.len();
    let groups = index.saturating_sub(MARKETING_CAP)..=index;
    // The groups alternate, so that a fault meets new people as well as capped ones.
    let people = (0..GROUP).flat_map(|n| groups.clone().map(move |of| group(of).start + n));
    let phones: Vec<_> = people.map(phone_number).collect();
    let path = start_for(journey, &phones, STEADY_NUMBERS, ROWS_PER_MINUTE).await;
    journey.ledger.campaigns.push(path);
}

/// Starts a campaign on the first few numbers, and returns its path. Each step goes to another node,
/// because any node can control a batch.
pub(super) async fn start_for(
    journey: &mut Journey,
    phones: &[String],
    numbers: usize,
    rows_per_minute: u32,
) -> String {
    let cluster = journey.cluster();
    let [first, second, third] = NODES.map(|node| cluster.customer_at(node));
    let batch = json!({
        "name": format!("campaign after {} people", journey.ledger.rows.len()),
        "instances": cluster.instances[..numbers],
        "rate": { "count": rows_per_minute, "per": "minute" },
        "channel_template": { "name": TEMPLATE, "parameters": { "1": "Noura", "2": "20 %" } },
    });
    let path = first.create_batch(&batch).await;
    let list = format!("phone\n{}\n", phones.join("\n"));
    second.upload(&path, list).await;
    third.must_post(&format!("{path}/seal")).await;
    // On a busy machine, some instances confirm late: 202.
    let started = first.post(&format!("{path}/start"), &json!({})).await;
    assert!(started.is_success(), "{}", started.text());

    for phone in phones {
        *journey.ledger.rows.entry(phone.clone()).or_default() += 1;
    }
    path
}

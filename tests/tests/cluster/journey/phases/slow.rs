//! The database becomes slow in the middle of a campaign that is subject to the cap and the limit.
//!
//! A slow database must not get more work, or it would never recover. No other traffic runs during
//! this comparison, so that the requests belong to the messages of the campaign.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use zajil_tests::clock::Stopwatch;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{await_with_progress, millis};

use crate::journey::setup::{Journey, PATIENCE};
use crate::journey::{campaigns, stored_rows};

/// Delay of each response, as from an overloaded database.
pub(super) const DELAY: Duration = millis(200);

/// People of the campaign. At the end of the comparison, many more wait than may have a place.
pub(super) const PEOPLE: u32 = 90;

const ROWS_PER_MINUTE: u32 = 120;

/// Messages that are not measured, because the first ones fill caches.
const WARM_UP: usize = 4;

/// Messages of each measurement.
const MEASURED: usize = 20;

/// Places beyond the sent messages: those of the next ten seconds.
const MAX_AHEAD: usize = 20;

/// Requests by which two measurements may differ, because flushes and periodic jobs can fall into
/// either one.
const NOISE: f64 = 60.0;

/// Requests a second of three idle nodes. The slow measurement may last longer than the quick one.
const IDLE_RATE: f64 = 15.0;

struct Cost {
    requests: f64,
    took: Duration,
}

/// The database stays slow afterwards, and the rest of the campaign meets the fault of the phase.
pub(super) async fn compare_costs(journey: &mut Journey) -> Result<()> {
    let people = journey.ledger.new_work_recipients(PEOPLE);
    let phones = Vec::from_iter(people.map(phone_number));
    let before = places(journey).await?;
    campaigns::start_for(journey, &phones, 1, ROWS_PER_MINUTE).await;
    let phones = BTreeSet::from_iter(phones);
    await_sent(journey, &phones, WARM_UP).await;

    let quick = measure(journey, &phones).await;
    journey.delay_responses(DELAY);
    let slow = measure(journey, &phones).await;

    let summary = format!(
        "{MEASURED} messages took {} requests in {:.1?}, and with a slow database {} in {:.1?}",
        quick.requests, quick.took, slow.requests, slow.took
    );
    println!("{summary}");
    let idle = slow.took.saturating_sub(quick.took).as_secs_f64() * IDLE_RATE;
    ensure!(slow.requests <= quick.requests + idle + NOISE, "{summary}");

    let after = places(journey).await?;
    let taken = [0, 1].map(|kind| after[kind].saturating_sub(before[kind]));
    let sent = sent(journey, &phones);
    let summary = format!("{taken:?} places are counted and in journals, for {sent} messages");
    println!("{summary}");
    let allowed = MEASURED..=sent + MAX_AHEAD;
    ensure!(allowed.contains(&taken[0].max(taken[1])), "{summary}");
    Ok(())
}

async fn measure(journey: &Journey, phones: &BTreeSet<String>) -> Cost {
    let requests = async || journey.cluster().total("zajil_cql_requests_total").await;
    let (took, before) = (Stopwatch::start(), requests().await);
    await_sent(journey, phones, sent(journey, phones) + MEASURED).await;
    Cost {
        requests: requests().await - before,
        took: took.elapsed(),
    }
}

/// Returns the places that the daily limit has counted, and those in the journals of the nodes.
/// Near the limit, a node has no journal.
async fn places(journey: &Journey) -> Result<[usize; 2]> {
    let cluster = journey.cluster();
    let path = format!("/instances/{}", cluster.instances[0]);
    let used = cluster.customer.must_get(&path).await["first_contacts"]["used"].as_u64();
    let used = used.context("the instance shows no count")?;
    Ok([used as usize, stored_rows::spent_places(journey).await?])
}

fn sent(journey: &Journey, phones: &BTreeSet<String>) -> usize {
    let lines = journey.meta().ledger().into_iter();
    lines
        .filter(|line| phones.contains(&line.recipient))
        .count()
}

async fn await_sent(journey: &Journey, phones: &BTreeSet<String>, count: usize) {
    await_with_progress("the campaign sends", PATIENCE, async || {
        let sent = sent(journey, phones);
        (sent >= count).then_some(()).ok_or(sent)
    })
    .await;
}

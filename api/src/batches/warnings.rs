//! Warnings about a batch that is going to be late, or to fail.

use std::time::Duration;

use futures_util::future::try_join_all;
use zajil_actors::batch::{BatchRecord, BatchView, SAMPLED_PEOPLE};
use zajil_contract::time::ApiTime;
use zajil_model::address::Address;
use zajil_model::batch::Forecast;
use zajil_model::id::InstanceId;
use zajil_model::instance::TransportSettings;
use zajil_model::results::{Charge, PriceCategory};
use zajil_model::time::Timestamp;

use crate::state::ApiState;

/// Warns if the batch is expected to finish after its deadline, or after its rows have expired.
pub(super) fn late(view: &BatchView, now: Timestamp) -> Vec<String> {
    let forecast = view.eta.map(|ends_at| Forecast {
        ends_at,
        expiring: view.expiring,
    });
    of_forecast(&view.record, forecast, now)
}

pub(super) fn of_forecast(
    record: &BatchRecord,
    forecast: Option<Forecast>,
    now: Timestamp,
) -> Vec<String> {
    let Some(Forecast {
        ends_at: eta,
        expiring,
    }) = forecast
    else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    if record.deadline.is_some_and(|deadline| eta > deadline) {
        let eta = ApiTime(eta);
        warnings.push(format!("late: the estimated completion time is {eta}"));
    }
    let expiry = record.rows_expire_at(now);
    if let Some(expiry) = expiry.filter(|expiry| eta > *expiry) {
        let rules = &record.rules;
        let (cause, remedy) = if rules.hours.is_some()
            || rules.rate.is_some()
            || rules.end_at.is_some()
        {
            (
                "The time is too short",
                "Allow more hours or days, a higher rate or a later end, or use several batches",
            )
        } else {
            (
                "The instances are too slow",
                "Raise their limits, add instances that have other limits, or use several batches",
            )
        };
        // An owner of version 0.3 does not count them.
        let rows = match expiring {
            0 => String::new(),
            rows => format!(" Rows that would expire: about {rows}."),
        };
        warnings.push(format!(
            "{cause}: rows that are not sent by {} expire, and the estimated \
             completion time is {}.{rows} {remedy}.",
            ApiTime(expiry),
            ApiTime(eta)
        ));
    }
    warnings
}

pub(super) fn united_states(charges: &[(Charge, u64)]) -> Option<String> {
    let is_lost = |charge: &Charge| {
        charge.category == PriceCategory::Marketing && charge.country() == Some("US")
    };
    let (_, rows) = charges.iter().find(|(charge, _)| is_lost(charge))?;
    Some(format!(
        "Meta delivers no marketing templates to the United States. Rows that go there: {rows}."
    ))
}

/// Like [`closed_windows`], for the last rows of a batch.
pub(super) async fn at_start(api: &ApiState, view: &BatchView) -> Option<String> {
    let record = &view.record;
    let mut senders = record.senders.iter();
    senders.find(|sender| window(api, record, sender.instance).is_some())?;
    let people = last_people(api, record).await?;
    closed_windows(api, record, &people, view.progress.accepted).await
}

/// Returns the recipients of the last rows of a batch, with their instances.
pub(super) async fn last_people(
    api: &ApiState,
    record: &BatchRecord,
) -> Option<Vec<(InstanceId, Address)>> {
    let batches = api.engine.batches();
    let page = batches.messages(record.account, record.id, None, None, SAMPLED_PEOPLE);
    let messages = page.await.ok()?.messages.into_iter();
    let people = messages.map(|record| (record.chunk.instance, record.message().recipient.clone()));
    Some(people.collect())
}

/// Warns if a batch of `rows` rows sends free text to people who have not written lately. `people`
/// are some of them. A failed read gives no warning: it must not fail the request.
pub(super) async fn closed_windows(
    api: &ApiState,
    record: &BatchRecord,
    people: &[(InstanceId, Address)],
    rows: u64,
) -> Option<String> {
    let reads = people.iter().filter_map(|(instance, person)| {
        let length = window(api, record, *instance)?;
        Some(
            api.engine
                .people()
                .has_written(record.account, *instance, person, length),
        )
    });
    let reads: Vec<_> = reads.collect();
    let written = try_join_all(reads).await.ok()?;
    let (closed, checked) = (
        written.iter().filter(|has_written| !**has_written).count(),
        people.len(),
    );
    let sample = if rows > checked as u64 {
        " checked"
    } else {
        ""
    };
    (closed > 0).then(|| {
        format!(
            "{closed} of {checked}{sample} recipients have not written within 24 hours, as far as \
             Zajil knows. WhatsApp delivers no free text to them: send an approved template with \
             `channel_template` (`--channel-template`)."
        )
    })
}

/// Returns the length of the window, if the rows of this instance need an open one.
fn window(api: &ApiState, record: &BatchRecord, instance: InstanceId) -> Option<Duration> {
    let sender = record
        .senders
        .iter()
        .find(|sender| sender.instance == instance)?;
    let channel = api.engine.channels().get(sender.transport)?;
    let window = channel
        .capabilities(&TransportSettings::default())
        .reply_window;
    window.filter(|_| record.text.channel_template.is_none())
}

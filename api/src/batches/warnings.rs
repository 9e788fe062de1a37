//! Warnings about a batch that is going to be late, or to fail.

use std::time::Duration;

use zajil_actors::batch::{BatchRecord, BatchView, SAMPLED_PEOPLE, zone_warnings};
use zajil_contract::time::ApiTime;
use zajil_model::batch::{BatchState, Forecast};
use zajil_model::id::InstanceId;
use zajil_model::instance::TransportSettings;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};
use zajil_model::reports::results::{Charge, PriceCategory};
use zajil_model::time::Timestamp;
use zajil_tasks::{join_all, try_join_all};

use super::view::deleted_instances;
use crate::state::ApiState;

/// A batch that takes longer waits for a daily limit or for hours, where other batches delay it by days.
const LONG_BATCH: Duration = Duration::from_secs(12 * 3_600);

/// Warns if the batch is expected to finish after its deadline, or after its rows have expired.
pub(super) fn late(view: &BatchView, now: Timestamp) -> Vec<Problem> {
    let forecast = Forecast {
        ends_at: view.eta,
        expiring: view.expiring,
    };
    of_forecast(&view.record, forecast, now)
}

pub(super) fn of_forecast(
    record: &BatchRecord,
    forecast: Forecast,
    now: Timestamp,
) -> Vec<Problem> {
    let Some(eta) = forecast.ends_at else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    if record.deadline.is_some_and(|deadline| eta > deadline) {
        let eta = ApiTime(eta);
        warnings.push(problem::late(eta));
    }
    let expiry = record.rows_expire_at(now);
    if let Some(expiry) = expiry.filter(|expiry| eta > *expiry) {
        let rules = &record.rules;
        let has_rules = rules.hours.is_some() || rules.rate.is_some() || rules.end_at.is_some();
        let (expiry, end) = (ApiTime(expiry), ApiTime(eta));
        warnings.push(match (forecast.expiring, has_rules) {
            (0, false) => problem::some_rows_expire(expiry, end),
            (0, true) => problem::some_rows_expire_by_rules(expiry, end),
            (rows, false) => problem::rows_expire(expiry, end, rows),
            (rows, true) => problem::rows_expire_by_rules(expiry, end, rows),
        });
    }
    warnings
}

/// Warns of what the estimates of end and cost leave out. `stored` is the number of the batch's own
/// rows that wait. A failed read gives no warning: it must not fail the request.
pub(super) async fn beyond_estimates(
    api: &ApiState,
    record: &BatchRecord,
    eta: Option<Timestamp>,
    stored: u64,
) -> Vec<Problem> {
    let is_long = eta > Some(record.sends_from(api.now()) + LONG_BATCH);
    let depths = record
        .senders
        .iter()
        .filter(|_| is_long)
        .map(|sender| bulk_depth(api, record, sender.instance));
    let waiting: u64 = join_all(depths.collect::<Vec<_>>())
        .await
        .into_iter()
        .flatten()
        .sum();
    let others = (waiting > stored).then(|| problem::queue_shared(waiting - stored));
    others
        .into_iter()
        .chain(super::template::warnings(api, record).await)
        .collect()
}

/// Warns if a draft and other messages compete for a daily limit or cap. `rows` is `None` if its
/// rows are stored. A failed read gives no warning: it must not fail the request.
pub(super) async fn used_daily_limit(
    api: &ApiState,
    record: &BatchRecord,
    rows: Option<u64>,
) -> Vec<Problem> {
    let used = api.batches().used_daily_limit(record, rows);
    let mut warnings = Box::pin(used).await.unwrap_or_default();
    let capped = api.batches().reached_daily_cap(record, rows).await;
    warnings.extend(capped.unwrap_or_default());
    warnings
}

async fn bulk_depth(api: &ApiState, record: &BatchRecord, id: InstanceId) -> Option<u64> {
    let instance = api
        .directory()
        .instance_of(record.account, id)
        .await
        .ok()??;
    let [.., bulk] = api.instances().instance_view(&instance).await.depth;
    Some(bulk)
}

pub(super) fn united_states(charges: &[(Charge, u64)]) -> Option<Problem> {
    let is_lost = |charge: &Charge| {
        charge.category == PriceCategory::Marketing && charge.country() == Some("US")
    };
    let (_, rows) = charges.iter().find(|(charge, _)| is_lost(charge))?;
    Some(problem::united_states(rows))
}

/// Warns of the template before the sender decides to start. A scheduled start has no response, so a
/// scheduled batch also learns now of a number that cannot hear STOP.
pub(super) async fn of_draft(api: &ApiState, record: &BatchRecord) -> Vec<Problem> {
    if record.life().state != BatchState::Draft {
        return Vec::new();
    }
    let mut warnings = super::template::warnings(api, record).await;
    if record.planned_start().is_some() {
        warnings.extend(crate::instances::unheard::stops(api, record).await);
        warnings.extend(Box::pin(crate::instances::waits::blocked_senders(api, record)).await);
    }
    warnings
}

/// All warnings of a start.
pub(super) async fn at_start(api: &ApiState, view: &BatchView) -> Vec<Problem> {
    let deleted = deleted_instances(api, &view.record).await.into_iter();
    let mut warnings = late(view, api.now());
    warnings.extend(deleted.map(problem::instance_deleted));
    if let rows @ 1.. = view.counts[Status::Cancelled as usize] {
        warnings.push(problem::rows_cancelled(rows, view.record.id));
    }
    warnings.extend(Box::pin(crate::instances::unheard::stops(api, &view.record)).await);
    warnings.extend(Box::pin(crate::instances::waits::blocked_senders(api, &view.record)).await);
    warnings.extend(last_windows(api, view).await);
    warnings.extend(used_daily_limit(api, &view.record, None).await);
    let beyond = beyond_estimates(api, &view.record, view.eta, view.progress.accepted);
    warnings.extend(Box::pin(beyond).await);
    warnings.extend(of_zones(api, view).await);
    warnings
}

pub(super) async fn of_zones(api: &ApiState, view: &BatchView) -> Vec<Problem> {
    if view.record.rules.hours.is_none() {
        return Vec::new();
    }
    let people = last_people(api, &view.record).await.unwrap_or_default();
    zone_warnings(&view.record, &view.zones, &people, api.now())
}

/// Like [`closed_windows`], for the last rows of a batch.
async fn last_windows(api: &ApiState, view: &BatchView) -> Option<Problem> {
    let record = &view.record;
    let mut senders = record.senders.iter();
    senders.find(|sender| window(api, record, sender.instance).is_some())?;
    let people = last_people(api, record).await?;
    closed_windows(api, record, &people, view.progress.accepted).await
}

/// Returns the recipients of the last rows of a batch, with their instances.
async fn last_people(api: &ApiState, record: &BatchRecord) -> Option<Vec<(InstanceId, Address)>> {
    let batches = api.batches();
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
) -> Option<Problem> {
    let reads = people.iter().filter_map(|(instance, person)| {
        let length = window(api, record, *instance)?;
        Some(
            api.people()
                .has_written(record.account, *instance, person, length),
        )
    });
    let reads: Vec<_> = reads.collect();
    let written = try_join_all(reads).await.ok()?;
    let (closed, checked) = (
        written.iter().filter(|has_written| !**has_written).count(),
        people.len(),
    );
    let warning = if rows > checked as u64 {
        problem::checked_windows_closed
    } else {
        problem::windows_closed
    };
    (closed > 0).then(|| warning(closed, checked))
}

/// Returns the length of the window, if the rows of this instance need an open one.
fn window(api: &ApiState, record: &BatchRecord, instance: InstanceId) -> Option<Duration> {
    let sender = record
        .senders
        .iter()
        .find(|sender| sender.instance == instance)?;
    let channel = api.channels().get(sender.transport)?;
    let window = channel
        .capabilities(&TransportSettings::default())
        .reply_window;
    window.filter(|_| record.text.channel_template.is_none())
}

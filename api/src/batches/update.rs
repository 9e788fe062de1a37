//! Route that changes the name, the times and the rules of a batch.

use zajil_actors::batch::{BatchSettings, BatchUpdate};
use zajil_contract::batches::{BatchDetail, RuleFields, UpdateBatch};

use super::retry::warning_of_rule;
use super::start::warnings_of_audience;
use super::view::show_batch_detail;
use super::{find_record, warnings};
use crate::call::Call;
use crate::edge::error::Answer;

pub(super) async fn update_batch(call: &Call<UpdateBatch>) -> Answer<BatchDetail> {
    let record = find_record(call, call.id).await?;
    let (body, mut report) = call.body_and_report()?;
    let rules = RuleFields {
        country: record.country,
        sending_hours: body.sending_hours,
        end_at: body.end_at,
        rate: body.rate,
        auto_pause: body.auto_pause,
    };
    let (old, name) = (record.settings(), body.name.map(|name| name.0));
    let mut settings = BatchSettings {
        name: name
            .filter(|name| !name.trim().is_empty())
            .unwrap_or(old.name),
        start_at: body.start_at.unwrap_or(old.start_at),
        deadline: body.deadline.unwrap_or(old.deadline),
        rules: rules.applied_to(old.rules, &mut report),
    };
    call.validate(report)?;
    let new_start = settings.start_at.filter(|at| Some(*at) != old.start_at);
    let starts_at_once = call.requester.check_start(new_start, call.now())?;
    if let Some(max_people) = body.max_people {
        settings.rules.max_people = max_people.map(|max| max.0);
    }
    if let Some(mode) = body.audience_mode {
        settings.rules.audience_mode = mode;
    }
    if let Some(is_wanted) = body.retry_declined {
        settings.rules.retry_declined = is_wanted;
    }
    let (before, after) = (&record.rules, &settings.rules);
    let is_new = (after.retry_declined, after.end_at) != (before.retry_declined, before.end_at);
    let about_retry = warning_of_rule(after, settings.start_at, call.now()).filter(|_| is_new);
    let BatchUpdate { view, barrier } = call
        .batches()
        .change(&record, settings)
        .await
        .map_err(|error| call.doubting(error))?;
    call.warn(starts_at_once);
    call.warn(about_retry);
    call.warn(warnings::late(&view, call.now()));
    call.warn(warnings::used_daily_limit(call, &view.record, None).await);
    call.warn(warnings::of_zones(call, &view).await);
    call.warn(warnings_of_audience(&view));
    call.warn(Box::pin(warnings::of_draft(call, &view.record)).await);
    call.confirmed_by(&barrier);
    Ok(show_batch_detail(call, &view, barrier.missing).await)
}

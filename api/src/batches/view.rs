//! Shows a batch with its progress.

use zajil_actors::batch::{BatchRecord, BatchView, PartWait, ZoneRows};
use zajil_actors::engine::StatusCounts;
use zajil_contract::batches::{
    AudienceCheck, AutoPauseRules, BatchCopy, BatchDetail, BatchSummary, Exclusion, PlannedRetry,
    SendingHours, TimeZoneRows,
};
use zajil_contract::causes::Cause;
use zajil_contract::instances::{InstanceName, Rate};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_contract::words::BatchPhase;
use zajil_model::batch::order::Start;
use zajil_model::batch::{BatchState, Phase};
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::Problem;
use zajil_model::reports::results::MessageResult;

use super::results::{ButtonLabels, show_language_results};
use super::troubles::{show_batch_pause, show_batch_wait, show_failed_rows};
use super::upload::show_upload_result;
use crate::auth::Caller;
use crate::cost::cost_of_batch;
use crate::messages::login_codes::LoginCodes;
use crate::state::ApiState;
use crate::stats::{counts, show_instance_stats};

pub(crate) fn show_batch_summary(record: &BatchRecord) -> BatchSummary {
    let names = record.senders.iter().map(|sender| InstanceName {
        id: sender.instance.get(),
        name: sender.name.clone(),
        deleted: None,
    });
    let copying = record.copying().filter(|_| record.is_incomplete());
    let not_before = record.retry_of.map(|retry| retry.not_before);
    let unconfirmed = record.why_unconfirmed();
    BatchSummary {
        id: record.id.get(),
        name: record.name.clone(),
        state: record.life().state.into(),
        phase: Some(show_phase(record.phase())),
        phase_cause: record.why_waiting().map(|why| Box::new(Cause::from(&why))),
        sealed: record.life().sealed,
        instances: names.collect(),
        ttl: record.ttl_seconds,
        duplicates: record.duplicates.into(),
        on_ambiguous: record.on_ambiguous.into(),
        country: record.country.map(String::from),
        recipient_column: record.recipient_column.clone(),
        list_language: record.text.list_language.clone(),
        date_order: record.text.date_order.map(Into::into),
        only: record.text.only.iter().map(ToString::to_string).collect(),
        start_at: optional_time(record.planned_start().or(record.start_at())),
        deadline: optional_time(record.deadline),
        created_at: ApiTime(record.life().created_at),
        started_at: optional_time(record.life().started_at),
        ended_at: optional_time(record.life().ended_at),
        auto_pause: AutoPauseRules::of(&record.rules.auto_pause),
        sending_hours: record.rules.hours.as_deref().map(SendingHours::from),
        end_at: optional_time(record.rules.end_at),
        rate: record.rules.rate.map(Rate::from),
        audience: Exclusion::of(&record.audience),
        audience_mode: Some(record.rules.audience_mode.into()),
        audience_checked_at: optional_time(record.life().checked_at),
        max_people: record.rules.max_people,
        start_refusal: record.why_not_started().as_ref().map(Cause::from),
        replaced_by: record.replaced_by().map(|id| id.get()),
        exclude: Exclusion::of(&record.exclude),
        incomplete: record.is_incomplete(),
        copy: show_copy(record),
        incomplete_audience: copying.and_then(Exclusion::of),
        unconfirmed: unconfirmed.as_ref().map(Problem::to_string),
        unconfirmed_cause: unconfirmed.as_ref().map(Cause::from),
        retry_of: record.retry_of.map(|retry| retry.batch.get()),
        not_before: optional_time(not_before.filter(|at| *at > record.life().created_at)),
        retry_declined: record.rules.retry_declined,
        planned_retry: show_planned_retry(record),
        running_retry_id: None,
    }
}

const fn show_phase(phase: Phase) -> BatchPhase {
    match phase {
        Phase::TakingRows => BatchPhase::TakingRows,
        Phase::Copying => BatchPhase::Copying,
        Phase::CopyPaused => BatchPhase::CopyPaused,
        Phase::Ready => BatchPhase::Ready,
        Phase::Scheduled => BatchPhase::Scheduled,
        Phase::Counting => BatchPhase::Counting,
        Phase::NotStarted => BatchPhase::NotStarted,
        Phase::Blocked => BatchPhase::Blocked,
        Phase::Checking => BatchPhase::Checking,
        Phase::Sending => BatchPhase::Sending,
        Phase::Paused(None) => BatchPhase::Paused,
        Phase::Paused(Some(_)) => BatchPhase::PausedItself,
        Phase::Unconfirmed => BatchPhase::Unconfirmed,
        Phase::RetryPlanned => BatchPhase::RetryPlanned,
        Phase::Finished => BatchPhase::Finished,
        Phase::Cancelled => BatchPhase::Cancelled,
        Phase::Replaced => BatchPhase::Replaced,
    }
}

fn show_planned_retry(record: &BatchRecord) -> Option<Box<PlannedRetry>> {
    let plan = record.auto_retry()?;
    Some(Box::new(PlannedRetry {
        at: optional_time(record.retry_planned_at()),
        obstacle: plan.obstacle().as_ref().map(Cause::from),
    }))
}

/// A first batch also shows the automatic retries of its retries. After a failed read, it shows only its own:
/// the request may have had its effect.
async fn show_with_next_retry(api: &ApiState, view: &BatchView) -> BatchSummary {
    let has_retries = view.record.retry_of.is_none() && !view.retries.is_empty();
    let mut summary = show_batch_summary(&view.record);
    if has_retries && let Ok(all) = api.batches().auto_retries(&view.record).await {
        summary.planned_retry = all.holder().and_then(show_planned_retry);
        summary.running_retry_id = all.open().map(|retry| retry.id.get()).max();
    }
    summary
}

pub(crate) async fn show_batch_detail(
    caller: &Caller,
    view: &BatchView,
    missing: Vec<String>,
) -> BatchDetail {
    let api = &caller.api;
    let batch = Box::pin(show_with_next_retry(api, view)).await;
    let cost = cost_of_batch(api, &view.record, &view.results, &view.charges_by_day).await;
    let deleted_instances = deleted_instances(api, &view.record).await;
    let (retry_options, retryable_unknown) = super::retry::options(api, view).await;
    let name_of = |id| {
        let sender = view
            .record
            .senders
            .iter()
            .find(|sender| sender.instance == id);
        let name = sender.map(|sender| sender.name.clone()).unwrap_or_default();
        InstanceName::new(id.get(), name)
    };
    let advice = |failure| api.channels().advice(view.record.transport(), failure);
    let wait = |part: &PartWait| show_batch_wait(name_of(part.instance), part, advice);
    let hides_codes = LoginCodes::of(caller).hides_rows_of(&view.record);
    let failed = |rows| show_failed_rows(rows, advice, hides_codes);
    let is_draft = view.record.life().state == BatchState::Draft;
    let of_instance = |(id, counts): &(InstanceId, StatusCounts)| {
        let pending = counts[Status::Pending as usize];
        let draft = if is_draft { pending } else { 0 };
        let skipped = view.skipped.get(id).copied().unwrap_or_default();
        show_instance_stats(name_of(*id), counts, skipped, draft)
    };
    // A client that may still add rows needs the number of the next one.
    let renewed = if view.record.life().takes_rows() {
        0
    } else {
        view.progress.renewed
    };
    let labels = ButtonLabels::of(&view.record.text);
    let is_confirmed = view.record.life().doubt.is_none();
    BatchDetail {
        batch,
        rows_received: view.progress.rows_received - renewed,
        taken: view.progress.without_withdrawn().accepted,
        excluded: view.progress.excluded,
        duplicate_rows: view.progress.duplicates,
        not_in_filter: view.progress.not_in_filter,
        no_consent: view.progress.no_consent(),
        suppressed: view.progress.without_withdrawn().suppressed,
        refused: view.progress.refused,
        by_status: counts(&view.counts),
        skipped: view.skipped.values().sum(),
        per_instance: view.by_instance.iter().map(of_instance).collect(),
        rate_now: view.rate,
        eta: optional_time(view.eta.filter(|_| is_confirmed)),
        expiring: if is_confirmed { view.expiring } else { 0 },
        expires_at: optional_time(
            view.record
                .rows_expire_at(api.now())
                .filter(|_| !view.record.life().state.is_ended()),
        ),
        audience_check: view.check.as_ref().map(|check| AudienceCheck {
            rows_processed: check.rows_processed,
            error: check.error.clone(),
        }),
        copy_error: view.copy_error.as_ref().map(Cause::from),
        copied: view
            .copy_report
            .as_deref()
            .map(|report| Box::new(show_upload_result(report.clone(), 0))),
        pause: show_batch_pause(&view.record, advice),
        template_change: super::template::show_template_change(&view.record),
        waiting: view.waiting.iter().map(wait).collect(),
        failures: view.failures.iter().map(failed).collect(),
        held_back: view.held_back,
        time_zones: view.zones.iter().map(show_time_zone_rows).collect(),
        replies: view.results.of(MessageResult::Replied),
        written_replies: view.results.written_replies(),
        conversions: (&view.results).into(),
        button_taps: labels.taps(view),
        last_button_taps: labels.last_taps(view),
        languages: show_language_results(view, &labels),
        opt_outs: view.results.of(MessageResult::OptedOut),
        cost: Some(cost),
        retries: view.retries.iter().map(|id| id.get()).collect(),
        attempts: view.attempts.iter().map(|id| id.get()).collect(),
        reminders: view.reminders.iter().map(|id| id.get()).collect(),
        first_batch: view.first_batch.map(BatchId::get),
        retry_options,
        retryable_unknown,
        deleted_instances,
        missing,
    }
}

/// An audience that was refused as a whole has left nothing to show.
fn show_copy(record: &BatchRecord) -> Option<BatchCopy> {
    let start = record.open_order().map(|order| order.start);
    let failure = record.why_copy_ended();
    (record.is_incomplete() || failure.is_some()).then(|| BatchCopy {
        starts: start.is_some_and(|start| start != Start::Separate),
        paused: start == Some(Start::Paused),
        failure: failure.as_ref().map(Cause::from),
    })
}

/// Empty after a failed read: the request may have had its effect.
pub(super) async fn deleted_instances(api: &ApiState, record: &BatchRecord) -> Vec<String> {
    let deleted = api.batches().deleted_senders(record).await;
    deleted
        .into_iter()
        .flatten()
        .map(|sender| sender.name)
        .collect()
}

pub(super) fn show_time_zone_rows(rows: &ZoneRows) -> TimeZoneRows {
    TimeZoneRows {
        time_zone: rows.zone.to_string(),
        rows: rows.rows,
        opens_at: optional_time(rows.opens_at),
    }
}

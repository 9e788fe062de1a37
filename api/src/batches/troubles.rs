//! Shows what holds a batch up: its pause, its waits and its failures.

use zajil_actors::batch::{BatchFailure, BatchRecord, PartWait};
use zajil_contract::batches::{BatchPause, BatchWait, FailedRows};
use zajil_contract::causes::Cause;
use zajil_contract::instances::InstanceName;
use zajil_contract::time::ApiTime;
use zajil_contract::words::PausedBy;
use zajil_model::message::advice::{Advice, Resend};
use zajil_model::message::refusal::Failure;
use zajil_model::problem::{self, Problem};

use crate::instances::faults::show_faults;
use crate::instances::waits::show_wait;

pub(crate) fn show_batch_pause(
    record: &BatchRecord,
    advice: impl Fn(Failure) -> Advice,
) -> Option<BatchPause> {
    let cause = record.pause_cause();
    let failure = cause.and_then(|cause| cause.failure);
    let counted = cause.filter(|cause| cause.of > 0);
    let why = record.why_paused();
    let remedy = failure.map(|failure| advice(failure).remedy);
    Some(BatchPause {
        by: cause.map_or(PausedBy::Client, |_| PausedBy::Rule),
        since: ApiTime(record.life().paused_since?),
        rule: cause.map(|cause| cause.shown_rule().into()),
        reason: failure.map(|failure| failure.reason.into()),
        channel_code: failure.and_then(channel_code),
        count: counted.map(|cause| cause.count),
        of: counted.map(|cause| cause.of),
        message: why.to_string(),
        cause: Some(Cause::from(&why)),
        remedy: remedy
            .or_else(|| record.why_template_stops())
            .or_else(|| record.is_paused_by_values().then(problem::start_or_resume))
            .as_ref()
            .map(Problem::to_string),
    })
}

pub(super) fn show_batch_wait(
    instance: InstanceName,
    part: &PartWait,
    advice: impl Fn(Failure) -> Advice,
) -> BatchWait {
    let (name, error) = (&instance.name, part.error.as_ref());
    BatchWait {
        language: part.language.as_deref().map(str::to_owned),
        rows: part.rows,
        daily_limit: part.daily_limit,
        faults: show_faults(&part.faults, name, &advice),
        wait: show_wait(&part.wait, name, part.pause_cause, error, advice),
        instance,
    }
}

pub(super) fn show_failed_rows(
    rows: &BatchFailure,
    advice: impl Fn(Failure) -> Advice,
    hides_codes: bool,
) -> FailedRows {
    let (failure, error) = (rows.failure, rows.error.as_ref());
    let advice = advice(failure);
    FailedRows {
        reason: failure.reason.into(),
        channel_code: channel_code(failure),
        count: rows.count,
        message: failure.reason.message().to_string(),
        // The text may quote the code of any row. Each message shows it without its own code.
        detail: error
            .filter(|_| !hides_codes)
            .map(|error| error.text.clone()),
        trace_id: error.and_then(|error| error.trace_id.clone()),
        remedy: advice.remedy.to_string(),
        retryable: matches!(advice.resend, Resend::Yes | Resend::After(_)),
        retryable_on_request: matches!(advice.resend, Resend::OnRequest),
        retry_wait_seconds: match advice.resend {
            Resend::After(wait) => Some(wait.as_secs()),
            Resend::Yes | Resend::OnRequest | Resend::Never => None,
        },
    }
}

fn channel_code(failure: Failure) -> Option<u32> {
    Some(failure.code).filter(|code| *code != 0)
}

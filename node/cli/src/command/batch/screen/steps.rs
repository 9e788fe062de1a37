//! The commands that send the unsent rows of a batch.

use zajil_contract::batches::{BatchDetail, Exclusion, RetryOption};
use zajil_contract::words::{BatchState, PausedBy, Status};

use crate::output::{shown, shown_time};

pub(super) fn text(detail: &BatchDetail, note: Option<String>) -> String {
    let note = note.or_else(|| attempts(detail));
    with_notes(detail, planned_retry(detail), note)
}

/// The steps of a retry below its campaign, which has shown the plan and the attempts.
pub(super) fn of_retry(detail: &BatchDetail) -> String {
    with_notes(detail, None, None)
}

fn with_notes(detail: &BatchDetail, plan: Option<String>, note: Option<String>) -> String {
    let batch = &detail.batch;
    if let Some(why) = &batch.unconfirmed {
        return format!("{}\n", shown(why));
    }
    if let Some(progress) = copy(detail).filter(|_| batch.incomplete) {
        return progress;
    }
    if let Some(cause) = &batch.start_refusal {
        return format!("{}\n", shown(&cause.message));
    }
    if let (Some(source), BatchState::Cancelled, None) =
        (batch.retry_of, &batch.state, batch.started_at)
    {
        return format!(
            "This retry never started, so you can retry its rows again: \
             zajil campaign show {source}\n"
        );
    }
    let others = [copy(detail), start(detail), later(detail), plan, note];
    let retries = detail
        .retry_options
        .iter()
        .filter(|option| option.reason.is_some() || !is_left_to_plan(detail))
        .map(|option| retry(detail, option));
    others
        .into_iter()
        .flatten()
        .chain(retries)
        .chain(unknown(detail))
        .collect()
}

/// Describes the sources of an audience, such as `group 5, batch 4711:not_read`.
pub(super) fn sources(audience: Option<&Exclusion>) -> String {
    let Some(audience) = audience else {
        return String::new();
    };
    let groups = audience.group_ids.iter().map(|id| format!("group {id}"));
    let batches = audience.batches.iter().map(|rows| {
        let button = rows
            .button
            .as_ref()
            .map(|label| format!("='{}'", shown(label)));
        format!(
            "campaign {}:{}{}",
            rows.batch_id,
            rows.outcome,
            button.unwrap_or_default()
        )
    });
    let all = audience.all_contacts.then(|| "all contacts".to_owned());
    let mut words = Vec::from_iter(all.into_iter().chain(groups).chain(batches)).join(", ");
    if audience.batches.iter().any(|rows| rows.with_attempts) {
        words += " --with-attempts";
    }
    if audience.batches.iter().any(|rows| rows.again) {
        words += " --again";
    }
    words
}

fn copy(detail: &BatchDetail) -> Option<String> {
    let (copy, id) = (detail.batch.copy.as_ref()?, detail.batch.id);
    if let Some(failure) = &copy.failure {
        let why = format!(
            "Its rows were not all copied. {}\n",
            shown(&failure.message)
        );
        let cancel = format!("To discard it: zajil campaign cancel {id}\n");
        return Some(why + if detail.batch.incomplete { &cancel } else { "" });
    }
    let error = detail.copy_error.as_ref();
    let error =
        error.map(|error| format!("The last attempt has failed: {}\n", shown(&error.message)));
    let next = match (copy.paused, copy.starts) {
        (true, _) => format!("It is paused. To continue: zajil campaign resume {id}\n"),
        (false, true) => "It starts by itself afterwards.\n".to_owned(),
        (false, false) => String::new(),
    };
    Some(format!(
        "Zajil is copying its rows.\n{}{next}",
        error.unwrap_or_default()
    ))
}

fn start(detail: &BatchDetail) -> Option<String> {
    let batch = &detail.batch;
    let is_paused_by_hand = detail
        .pause
        .as_ref()
        .is_some_and(|pause| pause.by == PausedBy::Client);
    let (when, verb) = match (&batch.state, batch.not_before) {
        (BatchState::Paused, _) if is_paused_by_hand => ("To continue".to_owned(), "resume"),
        (BatchState::Paused, _) => ("When the cause is gone".to_owned(), "resume"),
        (BatchState::Draft, _) if !batch.sealed || batch.start_at.is_some() => return None,
        (BatchState::Draft, Some(time)) => (
            format!("To send it, not before {}", shown_time(time)),
            "start",
        ),
        (BatchState::Draft, None) => ("To send it".to_owned(), "start"),
        _ => return None,
    };
    let end = batch
        .end_at
        .map_or_default(|end| format!(", before its end at {}", shown_time(end)));
    Some(format!("{when}{end}: zajil campaign {verb} {}\n", batch.id))
}

/// A batch cannot be retried before its end, and until then nobody knows what will be left.
fn later(detail: &BatchDetail) -> Option<String> {
    let mut failures = detail.failures.iter();
    let has_unsent_rows = failures.any(|rows| rows.retryable || rows.retryable_on_request)
        || detail.by_status.of(&Status::Expired) + detail.by_status.of(&Status::Cancelled) > 0;
    let has_ended = matches!(
        detail.batch.state,
        BatchState::Finished | BatchState::Cancelled
    );
    let id = detail.batch.id;
    (has_unsent_rows && !has_ended).then(|| {
        format!(
            "When the campaign has ended, to see which rows can be sent again: \
             zajil campaign show {id}\n"
        )
    })
}

fn planned_retry(detail: &BatchDetail) -> Option<String> {
    let id = detail.batch.id;
    if let Some(retry) = detail.batch.running_retry_id {
        return Some(format!(
            "The automatic retry {retry} has begun.\nTo cancel it: zajil campaign cancel {id}\n"
        ));
    }
    let retry = detail.batch.planned_retry.as_ref()?;
    let why = retry.obstacle.as_ref().map(|why| shown(&why.message));
    let plan = match (retry.at, why) {
        (None, why) => return Some(format!("No automatic retry: {}\n", why.unwrap_or_default())),
        (Some(_), Some(why)) => format!("The automatic retry waits: {why}"),
        (Some(at), None) => format!(
            "If Meta has declined any rows, Zajil retries them at {}.",
            shown_time(at)
        ),
    };
    Some(format!(
        "{plan}\nTo cancel the automatic retry: zajil campaign cancel {id}\n"
    ))
}

/// Whether the automatic retry is going to take all rows that a retry takes by default.
fn is_left_to_plan(detail: &BatchDetail) -> bool {
    let planned = detail.batch.planned_retry.as_ref();
    let mut failures = detail.failures.iter();
    planned.is_some_and(|retry| retry.at.is_some())
        && detail.by_status.of(&Status::Expired) == 0
        && failures.all(|rows| !rows.retryable || rows.retry_wait_seconds.is_some())
}

fn attempts(detail: &BatchDetail) -> Option<String> {
    let (id, last) = (detail.batch.id, detail.attempts.last()?);
    Some(format!(
        "To see the latest retry or follow-up: zajil campaign show {last}\n\
         To count each row once across all attempts: zajil campaign show --with-attempts {id}\n"
    ))
}

fn unknown(detail: &BatchDetail) -> Option<String> {
    let id = detail.batch.id;
    (detail.retryable_unknown > 0).then(|| {
        format!(
            "To send the unknown rows again, at the risk that people get them twice: \
             zajil campaign retry --reason unknown {id}\n"
        )
    })
}

fn retry(detail: &BatchDetail, option: &RetryOption) -> String {
    let (batch, deleted) = (&detail.batch, detail.deleted_instances.len());
    let mut options = String::new();
    let purpose = if !option.estimated {
        "To send"
    } else if detail.attempts.is_empty() {
        "To send up to"
    } else {
        // Its attempts may have all of these rows, and the retry would then be refused.
        options += " --dry-run";
        "To count exactly, before you send up to"
    };
    let which = match option.reason.as_deref() {
        None => "rows again",
        Some("cancelled") => "cancelled rows, if they are still wanted",
        Some(_) => "rows when their cause is gone",
    };
    if let Some(reason) = &option.reason {
        options += &format!(" --reason {}", shown(reason));
    }
    if deleted > 0 && deleted == batch.instances.len() {
        options += " --number NAME";
    }
    let (rows, id) = (option.rows, batch.id);
    let which = if rows == 1 {
        which
            .replace("rows", "row")
            .replace("they are", "it is")
            .replace("their", "its")
    } else {
        which.to_owned()
    };
    format!("{purpose} {rows} {which}: zajil campaign retry{options} {id}\n")
}

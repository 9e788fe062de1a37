//! The commands that send the unsent rows of a batch.

use zajil_contract::batches::{BatchDetail, BatchSummary, Exclusion, RetryOption};
use zajil_contract::words::{BatchState, Duplicates, PausedBy, Status};

use crate::output::{shown, shown_time};

pub(super) fn text(detail: &BatchDetail, note: Option<String>) -> String {
    let batch = &detail.batch;
    if let Some(why) = &batch.unconfirmed {
        return format!("{}\n", shown(why));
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
    let others = [
        complete(batch),
        start(detail),
        later(detail),
        note.or_else(|| attempts(detail)),
    ];
    let retries = detail
        .retry_options
        .iter()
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
    let options = audience.map(options).unwrap_or_default();
    let words = options
        .replace(" --all-contacts", ", all contacts")
        .replace(" --group=", ", group ")
        .replace(" --from-campaign ", ", campaign ");
    words.trim_start_matches(", ").to_owned()
}

fn complete(batch: &BatchSummary) -> Option<String> {
    let id = batch.id;
    let repetition = match (batch.retry_of, &batch.incomplete_audience) {
        _ if !batch.incomplete => return None,
        (Some(source), _) => Some(format!("retry {source}")),
        (_, Some(audience)) if batch.duplicates == Duplicates::Skip => {
            Some(format!("send --draft --resume {id}{}", options(audience)))
        }
        _ => None,
    };
    // Every repetition can be refused for good. For example, the group has been emptied since, or
    // the source batch is too old. So the last step is always to cancel the batch.
    let first = repetition.map(|command| format!("zajil campaign {command}\nIf that is refused: "));
    Some(format!(
        "Incomplete: its rows are not all copied.\n\
         If the copy was interrupted: {}zajil campaign cancel {id}\n",
        first.unwrap_or_default()
    ))
}

fn options(audience: &Exclusion) -> String {
    let groups = audience.group_ids.iter().map(|id| format!(" --group={id}"));
    let batches = audience.batches.iter().map(|rows| {
        let quoted = |label: &String| format!("='{}'", shown(label).replace('\'', r"'\''"));
        let button = rows.button.as_ref().map(quoted).unwrap_or_default();
        format!(
            " --from-campaign {}:{}{button}",
            rows.batch_id, rows.outcome
        )
    });
    let all = audience.all_contacts.then(|| " --all-contacts".to_owned());
    let mut options: String = all.into_iter().chain(groups).chain(batches).collect();
    if audience.batches.iter().any(|rows| rows.with_attempts) {
        options += " --with-attempts";
    }
    if audience.batches.iter().any(|rows| rows.again) {
        options += " --again";
    }
    options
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
        .map(|end| format!(", before its end at {}", shown_time(end)))
        .unwrap_or_default();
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

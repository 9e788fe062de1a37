//! The commands that send the unsent rows of a batch.

use zajil_contract::batches::{BatchDetail, BatchSummary, Exclusion};
use zajil_contract::words::{BatchState, Duplicates, Status};

use crate::output::{shown, shown_time};

pub(super) fn text(detail: &BatchDetail) -> String {
    let batch = &detail.batch;
    if let Some(why) = &batch.unconfirmed {
        return format!("{}\n", shown(why));
    }
    if let (Some(source), BatchState::Cancelled, None) =
        (batch.retry_of, &batch.state, batch.started_at)
    {
        return format!(
            "It never started, so its rows have gone back: zajil batch show {source}\n"
        );
    }
    let first = [complete(batch), start(batch)].into_iter().flatten();
    first.chain(retries(detail)).collect()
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
    let first = repetition.map(|command| format!("zajil batch {command}\nIf that is refused: "));
    Some(format!(
        "Incomplete: its rows are not all copied.\n\
         If the copy was interrupted: {}zajil batch cancel {id}\n",
        first.unwrap_or_default()
    ))
}

fn options(audience: &Exclusion) -> String {
    let groups = audience.group_ids.iter().map(|id| format!(" --group={id}"));
    let batches = audience.batches.iter().map(|rows| {
        let quoted = |label: &String| format!("='{}'", shown(label).replace('\'', r"'\''"));
        let button = rows.button.as_ref().map(quoted).unwrap_or_default();
        format!(" --from-batch {}:{}{button}", rows.batch_id, rows.outcome)
    });
    groups.chain(batches).collect()
}

fn start(batch: &BatchSummary) -> Option<String> {
    let (when, verb) = match (&batch.state, batch.not_before) {
        (BatchState::Paused, _) => ("When the cause is gone".to_owned(), "resume"),
        (BatchState::Draft, _) if !batch.sealed || batch.start_at.is_some() => return None,
        (BatchState::Draft, Some(time)) => (
            format!("To send it, not before {}", shown_time(time)),
            "start",
        ),
        (BatchState::Draft, None) => ("To send it".to_owned(), "start"),
        _ => return None,
    };
    Some(format!("{when}: zajil batch {verb} {}\n", batch.id))
}

fn retries(detail: &BatchDetail) -> Vec<String> {
    let (batch, deleted) = (&detail.batch, detail.deleted_instances.len());
    let needs_instance = deleted > 0 && deleted == batch.instances.len();
    let instance = if needs_instance {
        " --instance NAME"
    } else {
        ""
    };
    let to_send = match batch.state {
        _ if !detail.retries.is_empty() => "It was retried. To send what is left of",
        BatchState::Finished | BatchState::Cancelled => "To send",
        _ => "After its end, to send",
    };
    let step = |rows: u64, which: &str, reason: &str| {
        let command = format!("zajil batch retry{reason}{instance} {}", batch.id);
        (rows > 0).then(|| format!("{to_send} {rows} {which}: {command}\n"))
    };
    let retryable = detail.failures.iter().filter(|rows| rows.retryable);
    let failed: u64 = retryable.map(|rows| rows.count).sum();
    let mut steps = Vec::from_iter(step(
        failed + detail.by_status.of(&Status::Expired),
        "rows again",
        "",
    ));
    for rows in detail
        .failures
        .iter()
        .filter(|rows| rows.retryable_on_request)
    {
        let reason = rows
            .channel_code
            .map_or(shown(&rows.reason), |code| code.to_string());
        steps.extend(step(
            rows.count,
            "rows when their cause is gone",
            &format!(" --reason {reason}"),
        ));
    }
    let which = "cancelled rows, if they are still wanted and not erased";
    steps.extend(step(
        detail.by_status.of(&Status::Cancelled),
        which,
        " --reason cancelled",
    ));
    steps
}

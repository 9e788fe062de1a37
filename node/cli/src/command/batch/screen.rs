//! A batch for people: its counts, then what holds it up, and the next step.

use zajil_contract::batches::{
    BatchDetail, BatchPause, BatchSummary, BatchWait, FailedRows, TemplateChange,
};
use zajil_contract::overview::CampaignDetail;
use zajil_contract::words::{BatchPhase, BatchState, PausedBy, Status, WaitReason};
use zajil_model::problem::INSTANCE_PLACEHOLDER;

use super::{hours, results};
use crate::command::rate;
use crate::output::{self, Column, Field, columns, shown, shown_time};

mod steps;

const COLUMNS: &[Column<BatchDetail>] = columns! { |detail|
    "id" => detail.batch.id,
    "name" => detail.batch.name,
    "retry of" => detail.batch.retry_of,
    "retries" => detail.retries,
    "first campaign" => detail.first_batch,
    "attempts" => detail.attempts,
    "state" => detail.batch.state,
    "phase" => phase(&detail.batch),
    "audience" => steps::sources(detail.batch.audience.as_ref()),
    "without" => steps::sources(detail.batch.exclude.as_ref()),
    "audience mode" => {
        let has_sources = detail.batch.audience.is_some() || detail.batch.exclude.is_some();
        detail.batch.audience_mode.as_ref().filter(|_| has_sources)
    },
    "checked" => shown_time(detail.batch.audience_checked_at),
    "max people" => detail.batch.max_people,
    "sealed" => detail.batch.sealed,
    "rows" => detail.rows_received,
    "taken" => detail.taken,
    "excluded" => detail.batch.exclude.as_ref().map(|_| detail.excluded),
    "duplicates" => detail.duplicate_rows,
    "suppressed" => detail.row_counts().opted_out(),
    "no consent" => Some(detail.no_consent).filter(|rows| *rows > 0),
    "only" => detail.batch.only,
    "date order" => detail.batch.date_order,
    "not in filter" => detail.batch.only.first().map(|_| detail.not_in_filter),
    "refused" => detail.refused,
    "messages" => detail.shown_counts(),
    "rate now" => format!("{:.1} a second", detail.rate_now),
    "done by" => shown_time(detail.eta),
    "starts" => match detail.batch.state {
        BatchState::Draft => shown_time(detail.batch.start_at),
        _ => String::new(),
    },
    "ends" => shown_time(detail.batch.end_at),
    "hours" => hours::describe(detail.batch.sending_hours.as_ref()),
    "rate" => rate::describe(detail.batch.rate.as_ref()),
    "auto pause" => detail.batch.auto_pause,
    "retry declined" => detail.batch.retry_declined.then_some(true),
    "not confirmed" => detail.missing,
};

/// The lines of a retry below its campaign. Its counts are part of those of the campaign.
const RETRY_FIELDS: [&str; 4] = ["taken", "done by", "starts", "ends"];

pub fn text(detail: &BatchDetail) -> String {
    text_with_note(detail, None)
}

/// Has the figures of a whole campaign, followed by the state and the next steps of one retry.
pub(super) fn text_with_retry(campaign: &CampaignDetail, retry: &BatchDetail) -> String {
    let (first, mut note) = (
        &campaign.batch,
        "These figures include the retries.\n".to_owned(),
    );
    let is_retry = |id: &u64| {
        first.retries.contains(id) || campaign.retries.iter().any(|own| own.batch.id == *id)
    };
    if let Some(id) = first.attempts.iter().rfind(|id| !is_retry(id)) {
        note += &format!("Follow-ups have their own results: zajil campaign show {id}\n");
    }
    let (id, state) = (retry.batch.id, shown(&retry.batch.state));
    let fields = output::fields(retry, COLUMNS).into_iter();
    let fields = Vec::from_iter(fields.filter(|(title, _)| RETRY_FIELDS.contains(title)));
    let heading = format!("Retry {id} ({state})\n{}", lines(&fields));
    let mut paragraphs = vec![text_with_note(first, Some(note)), heading];
    paragraphs.extend(delays(retry));
    let has_steps = |steps: &String| !steps.is_empty() && retry.template_change.is_none();
    paragraphs.extend(Some(steps::of_retry(retry)).filter(has_steps));
    paragraphs.join("\n")
}

/// The note takes the place of the advice on how to see the attempts.
pub(super) fn text_with_note(detail: &BatchDetail, note: Option<String>) -> String {
    let batch = &detail.batch;
    let instance = only_instance(batch);
    let mut fields = output::fields(detail, COLUMNS);
    fields.retain(|field| matters(detail, field));
    let mut paragraphs = vec![output::aligned(&fields)];
    paragraphs.extend(delays(detail));
    if let rows @ 1.. = detail.held_back {
        paragraphs.push(format!(
            "WhatsApp holds {rows} sent messages back until it has seen how the first recipients \
             react. It then delivers or drops them.\n"
        ));
    }
    if let rows @ 1.. = detail.by_status.of(&Status::Unknown) {
        paragraphs.push(format!(
            "{rows} rows are unknown: WhatsApp's response was lost, or the node was restored from a \
             backup. These messages may have arrived, so a retry takes them only on request.\n  \
             To list them: zajil campaign report {}\n",
            batch.id
        ));
    }
    paragraphs.extend(detail.failures.iter().map(|rows| failure(rows, instance)));
    let is_running = batch.state == BatchState::Running;
    paragraphs.extend(results::zones(&detail.time_zones, is_running));
    paragraphs.extend(results::replies(detail));
    paragraphs.extend(results::languages(detail));
    paragraphs.extend(results::conversions(&detail.conversions));
    paragraphs.extend(detail.cost.as_ref().and_then(results::cost));
    let has_steps = |steps: &String| !steps.is_empty() && detail.template_change.is_none();
    paragraphs.extend(Some(steps::text(detail, note)).filter(has_steps));
    paragraphs.join("\n")
}

/// Returns the phase in words. It is empty if the state says as much.
pub(super) fn phase(batch: &BatchSummary) -> String {
    match &batch.phase {
        None | Some(BatchPhase::Sending) => String::new(),
        Some(phase) if phase.as_str() == batch.state.as_str() => String::new(),
        Some(phase) => shown(phase.as_str()).replace('_', " "),
    }
}

/// Whether the batch cannot finish, because its list is not complete yet.
pub(super) const fn awaits_rows(batch: &BatchSummary) -> bool {
    !batch.sealed && !matches!(batch.state, BatchState::Finished | BatchState::Cancelled)
}

/// Returns the paragraphs on what keeps the rows of a batch from being sent.
fn delays(detail: &BatchDetail) -> Vec<String> {
    let (batch, mut paragraphs) = (&detail.batch, Vec::new());
    let instance = only_instance(batch);
    if let rows @ 1.. = detail.expiring {
        let expiry = shown_time(detail.expires_at);
        paragraphs.push(format!(
            "The time is too short to send everything: about {rows} messages will expire unsent \
             at {expiry}.\n"
        ));
    }
    let deleted = detail.deleted_instances.iter();
    paragraphs.extend(deleted.map(|name| format!("The number {} was deleted.\n", shown(name))));
    match &detail.template_change {
        Some(change) => paragraphs.push(template_change(batch.id, change)),
        None => paragraphs.extend(own_pause(detail).map(|pause| paused(pause, instance))),
    }
    paragraphs.extend(detail.audience_check.as_ref().map(|check| {
        let details = lines(&[("The last attempt failed", shown(&check.error))]);
        format!(
            "Checking the audience: {} rows so far.\n{details}",
            check.rows_processed
        )
    }));
    paragraphs.extend(obstacles(detail).map(waiting));
    paragraphs.extend(detail.waiting.iter().flat_map(faults));
    paragraphs
}

fn only_instance(batch: &BatchSummary) -> Option<&str> {
    match &batch.instances[..] {
        [only] => Some(only.name.as_str()),
        _ => None,
    }
}

/// Whether a line tells the reader something. `--json` has all fields.
fn matters(detail: &BatchDetail, (title, value): &Field) -> bool {
    match *title {
        "sealed" => awaits_rows(&detail.batch),
        "rate now" => detail.batch.state == BatchState::Running,
        "duplicates" | "suppressed" | "refused" => value != "0",
        "attempts" => detail.attempts != detail.retries,
        "first campaign" => detail.first_batch != detail.batch.retry_of,
        _ => true,
    }
}

/// Returns the pause of a batch that has paused by itself.
pub(super) fn own_pause(detail: &BatchDetail) -> Option<&BatchPause> {
    detail
        .pause
        .as_ref()
        .filter(|pause| pause.by == PausedBy::Rule)
}

/// Returns the waits that are more than the turn of a row, or the pause of the batch itself.
pub(super) fn obstacles(detail: &BatchDetail) -> impl Iterator<Item = &BatchWait> {
    detail.waiting.iter().filter(|rows| match rows.wait.reason {
        WaitReason::Pace => rows.wait.stalled,
        WaitReason::Paused => detail.batch.state == BatchState::Running,
        _ => true,
    })
}

fn paused(pause: &BatchPause, instance: Option<&str>) -> String {
    let (message, code) = (shown(&pause.message), code(pause.channel_code));
    let details = lines(&[to_do(pause.remedy.as_deref(), instance)]);
    format!("Paused automatically: {message}{code}\n{details}")
}

fn template_change(id: u64, change: &TemplateChange) -> String {
    let indented = |text: &str| output::escaped_lines(text).replace('\n', "\n    ");
    let (before, after) = (indented(&change.before), indented(&change.after));
    let purpose = if change.continues { "send" } else { "use" };
    let step = if change.fits {
        let version = shown(&change.version);
        format!(
            "Each variable keeps its value. If the new text needs other values, cancel the \
             campaign,\nand send to its other rows with --from-campaign {id}:cancelled.\n\
             To {purpose} the new text: \
             zajil campaign accept-template {id} {version}"
        )
    } else {
        shown(&change.cause.message)
    };
    let language = in_language(change.language.as_deref());
    format!(
        "The template{language} was changed, so the campaign sends nothing.\n  \
         Previous text:\n    {before}\n  New text:\n    {after}\n{step}\n"
    )
}

fn waiting(waiting: &BatchWait) -> String {
    let BatchWait {
        instance,
        rows,
        wait,
        ..
    } = waiting;
    let hold = wait.hold.as_ref();
    let details = lines(&[
        ("Template", shown(&hold.map(|hold| &hold.template))),
        ("WhatsApp says", shown(&hold.map(|hold| &hold.detail))),
        ("Trace id", shown(&hold.map(|hold| &hold.trace_id))),
        ("Next try", shown_time(wait.until)),
        to_do(wait.remedy.as_deref(), Some(&instance.name)),
    ]);
    let (name, message) = (shown(&instance.name), shown(&wait.message));
    let code = code(hold.map(|hold| hold.channel_code));
    let language = in_language(waiting.language.as_deref());
    format!("{rows} rows of {name}{language} wait: {message}{code}\n{details}")
}

fn in_language(language: Option<&str>) -> String {
    language.map_or_default(|code| format!(" in {}", shown(&code)))
}

/// Returns the faults of an instance that the wait of its rows does not name.
fn faults(rows: &BatchWait) -> impl Iterator<Item = String> {
    let others = rows
        .faults
        .iter()
        .filter(|fault| fault.message != rows.wait.message);
    others.map(|fault| {
        let details = lines(&[to_do(Some(&fault.remedy), Some(&rows.instance.name))]);
        format!(
            "{}: {}\n{details}",
            shown(&rows.instance.name),
            shown(&fault.message)
        )
    })
}

fn failure(rows: &FailedRows, instance: Option<&str>) -> String {
    let details = lines(&[
        ("WhatsApp says", shown(&rows.detail)),
        ("Trace id", shown(&rows.trace_id)),
        to_do(Some(&rows.remedy), instance),
    ]);
    let (reason, message) = (shown(&rows.reason), shown(&rows.message));
    let (count, code) = (rows.count, code(rows.channel_code));
    let ending = if rows.reason.is_skip() {
        "skipped"
    } else {
        "failed"
    };
    let message = message.trim_start_matches("Skipped: ");
    format!("{count} {ending} as {reason}: {message}{code}\n{details}")
}

fn code(channel_code: Option<u32>) -> String {
    match channel_code {
        Some(code @ 1..) => format!(" (code {code})"),
        _ => String::new(),
    }
}

/// The commands in a remedy have `NAME` for the instance.
fn to_do(remedy: Option<&str>, instance: Option<&str>) -> Field {
    let remedy = remedy.unwrap_or_default();
    (
        "To do",
        shown(&remedy.replace(
            INSTANCE_PLACEHOLDER,
            instance.unwrap_or(INSTANCE_PLACEHOLDER),
        )),
    )
}

fn lines(fields: &[Field]) -> String {
    let present = fields.iter().filter(|(_, value)| !value.is_empty());
    present
        .map(|(title, value)| format!("  {title}: {value}\n"))
        .collect()
}

#[cfg(test)]
mod tests;

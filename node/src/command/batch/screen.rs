//! A batch for people: its counts, then what holds it up, and the next step.

use std::io;

use serde_json::{Value, json};
use zajil_model::time::{Clock, Timestamp};

use super::{results, rules};
use crate::clock::SystemClock;
use crate::output::{self, Column, format_value};

const COLUMNS: [Column; 20] = [
    ("id", "/id"),
    ("name", "/name"),
    ("retry of", "/retry_of"),
    ("retries", "/retries"),
    ("state", "/state"),
    ("sealed", "/sealed"),
    ("rows", "/rows_received"),
    ("taken", "/taken"),
    ("duplicates", "/duplicate_rows"),
    ("suppressed", "/suppressed"),
    ("refused", "/refused"),
    ("messages", "/by_status"),
    ("rate now", "/rate_now"),
    ("done by", "/eta"),
    ("starts", "/start_at"),
    ("ends", "/end_at"),
    ("hours", "/sending_hours"),
    ("rate", "/rate"),
    ("auto pause", "/auto_pause"),
    ("not confirmed", "/missing"),
];

pub(super) fn print(batch: &Value, json: bool) -> io::Result<()> {
    if json {
        return output::print_json(batch);
    }
    output::print(&text(batch, SystemClock::new().now()))
}

/// Returns the waits that are more than the turn of a row, or the pause of the batch itself.
pub(super) fn obstacles(batch: &Value) -> impl Iterator<Item = &Value> {
    let is_running = batch["state"] == "running";
    items(&batch["waiting"]).filter(move |wait| match wait["reason"].as_str() {
        Some("pace") => wait["stalled"] == true,
        Some("paused") => is_running,
        _ => true,
    })
}

fn text(batch: &Value, now: Timestamp) -> String {
    let mut shown = batch.clone();
    let rate = batch["rate_now"].as_f64().unwrap_or(0.0);
    shown["rate_now"] = json!(format!("{rate:.1} a second"));
    for time in ["eta", "start_at", "end_at"] {
        shown[time] = json!(output::relative_time(&batch[time], now));
    }
    if batch["state"] != "draft" {
        shown["start_at"].take();
    }
    rules::describe_hours(&mut shown);
    let mut paragraphs = vec![output::record(&shown, &COLUMNS)];
    if let [only] = items(&batch["instances"]).collect::<Vec<_>>()[..] {
        shown["pause"]["instance"] = only.clone();
        for rows in shown["failures"].as_array_mut().into_iter().flatten() {
            rows["instance"] = only.clone();
        }
    }
    if let Some(expiry) = output::relative_time(&batch["expires_at"], now)
        && batch["eta"].as_str() > batch["expires_at"].as_str()
    {
        paragraphs.push(format!(
            "The time is too short: unsent rows expire at {expiry}.\n"
        ));
    }
    paragraphs.extend(pause(&shown["pause"]));
    paragraphs.extend(obstacles(batch).map(|wait| waiting(wait, now)));
    if let Some(rows @ 1..) = batch["held_back"].as_u64() {
        paragraphs.push(format!(
            "WhatsApp holds {rows} sent rows back, to see how the first recipients react. It then \
             delivers or drops them.\n"
        ));
    }
    if let Some(rows @ 1..) = batch["by_status"]["unknown"].as_u64() {
        paragraphs.push(format!(
            "{rows} rows are unknown: WhatsApp's response was lost. They may have arrived, so no \
             retry takes them.\n  To list them: zajil batch report {}\n",
            batch["id"]
        ));
    }
    paragraphs.extend(items(&shown["failures"]).map(failure));
    paragraphs.extend(results::paragraphs(batch, now));
    paragraphs.extend(next_steps(batch, now));
    paragraphs.join("\n")
}

fn pause(pause: &Value) -> Option<String> {
    let message = format_value(pause, "/message");
    let heading = format!("Paused by itself: {message}{}\n", code(pause));
    (pause["by"] == "rule").then(|| heading + &lines(pause, &[("To do", "/remedy")]))
}

fn waiting(wait: &Value, now: Timestamp) -> String {
    let [rows, name, message] =
        ["/rows", "/instance/name", "/message"].map(|at| format_value(wait, at));
    let mut shown = wait.clone();
    shown["until"] = json!(output::relative_time(&wait["until"], now));
    let details = [
        ("Template", "/hold/template"),
        ("WhatsApp says", "/hold/detail"),
        ("Trace id", "/hold/trace_id"),
        ("Next try", "/until"),
        ("To do", "/remedy"),
    ];
    let (code, details) = (code(&wait["hold"]), lines(&shown, &details));
    format!("{rows} rows of {name} wait: {message}{code}\n{details}")
}

fn failure(rows: &Value) -> String {
    let [count, reason, message] =
        ["/count", "/reason", "/message"].map(|at| format_value(rows, at));
    let details = [
        ("WhatsApp says", "/detail"),
        ("Trace id", "/trace_id"),
        ("To do", "/remedy"),
    ];
    let (code, details) = (code(rows), lines(rows, &details));
    format!("{count} failed as {reason}: {message}{code}\n{details}")
}

fn next_steps(batch: &Value, now: Timestamp) -> Option<String> {
    let (id, state) = (&batch["id"], batch["state"].as_str()?);
    let retryable = items(&batch["failures"]).filter(|rows| rows["retryable"] == true);
    let counts = retryable.map(|rows| &rows["count"]);
    let counts = counts.chain([&batch["by_status"]["expired"]]);
    let rows: u64 = counts.filter_map(Value::as_u64).sum();
    let mut steps = String::new();
    let mut step =
        |when: &str, verb: &str| steps.push_str(&format!("{when}: zajil batch {verb} {id}\n"));
    match (state, output::relative_time(&batch["not_before"], now)) {
        ("paused", _) => step("When the cause is gone", "resume"),
        ("draft", _) if batch["sealed"] != true || !batch["start_at"].is_null() => {}
        ("draft", Some(time)) => step(&format!("To send it, not before {time}"), "start"),
        ("draft", None) => step("To send it", "start"),
        _ => {}
    }
    match (rows, state) {
        (0, _) => {}
        _ if items(&batch["retries"]).next().is_some() => {
            step(
                "It was retried. To see whether rows are left",
                "retry --dry-run",
            );
        }
        (_, "finished" | "cancelled") => step(&format!("To send {rows} rows again"), "retry"),
        _ => step(
            &format!("After its end, to send {rows} rows again"),
            "retry",
        ),
    }
    Some(steps).filter(|steps| !steps.is_empty())
}

fn code(thing: &Value) -> String {
    match thing["channel_code"].as_u64() {
        Some(code @ 1..) => format!(" (code {code})"),
        _ => String::new(),
    }
}

fn lines(thing: &Value, columns: &[Column]) -> String {
    let name = format_value(thing, "/instance/name");
    let values = columns
        .iter()
        .map(|(title, at)| match format_value(thing, at) {
            remedy if *at == "/remedy" && !name.is_empty() => {
                (title, remedy.replace("NAME", &name))
            }
            value => (title, value),
        });
    let present = values.filter(|(_, value)| !value.is_empty());
    present
        .map(|(title, value)| format!("  {title}: {value}\n"))
        .collect()
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    #[test]
    fn paused_batch_names_cause_remedy_and_commands() {
        let batch = json!({
            "id": 7, "state": "paused", "rate_now": 0.04, "eta": null,
            "pause": {"by": "rule", "message": "80 failed.", "channel_code": 135_000, "remedy": "Wait."},
            "waiting": [{"reason": "paused", "rows": 900}],
            "failures": [
                {"count": 80, "reason": "dropped", "message": "Dropped.", "detail": "no\u{1b}[2J", "retryable": true},
                {"count": 5, "reason": "no_such_recipient", "message": "Nobody.", "retryable": false},
            ],
        });

        let shown = text(&batch, NOW);

        let expected = "Paused by itself: 80 failed. (code 135000)\n  To do: Wait.\n\n\
            80 failed as dropped: Dropped.\n  WhatsApp says: no\\u{1b}[2J\n\n\
            5 failed as no_such_recipient: Nobody.\n\n\
            When the cause is gone: zajil batch resume 7\n\
            After its end, to send 80 rows again: zajil batch retry 7\n";
        assert!(shown.ends_with(expected), "{shown}");
    }

    #[test]
    fn held_rows_show_the_next_try() {
        let wait = json!({
            "reason": "restricted", "rows": 3, "instance": {"name": "shop"}, "message": "Refused.",
            "until": "2027-01-15T08:10:00.000000Z", "hold": {"channel_code": 190},
            "remedy": "Check NAME.",
        });

        let expected = "3 rows of shop wait: Refused. (code 190)\n  \
                        Next try: 2027-01-15 08:10:00 UTC (in 10 min)\n  To do: Check shop.\n";
        assert_eq!(waiting(&wait, NOW), expected);
    }
}

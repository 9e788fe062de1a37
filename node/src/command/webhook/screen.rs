//! Formats webhooks and deliveries for people: backlogs, and the responses of the receivers.

use console::truncate_str;
use serde_json::{Value, json};

use crate::output::format_value;

/// Maximum width of a response in a table. With this width, a line with all columns fits on a wide
/// screen.
const IN_TABLE: usize = 50;

/// Maximum width of a response on its own line: enough for the longest error.
const ON_A_LINE: usize = 250;

/// Returns a webhook for a record, with texts in place of its backlog and its last failure.
pub(super) fn record(webhook: &Value) -> Value {
    with_texts(webhook, ON_A_LINE)
}

/// Like [`record`], with shorter texts for a table.
pub(in crate::command) fn row(webhook: &Value) -> Value {
    with_texts(webhook, IN_TABLE)
}

/// Returns a delivery for a table, with the response to the last attempt.
pub(super) fn delivery(delivery: &Value) -> Value {
    let mut shown = delivery.clone();
    // The newest attempt is the first one.
    shown["answer"] = json!(answer(&delivery["attempts"][0], IN_TABLE));
    shown
}

fn with_texts(webhook: &Value, width: usize) -> Value {
    let mut shown = webhook.clone();
    let more = if webhook["undelivered_capped"] == true {
        "+"
    } else {
        ""
    };
    let count = format_value(webhook, "/undelivered");
    shown["undelivered"] = json!(format!("{count}{more}"));
    shown["last_failure"] = json!(answer(&webhook["last_failure"], width));
    shown["behind"] = json!(webhook["behind_seconds"].as_u64().and_then(behind));
    if webhook["last_gap"].is_object() {
        let [since, until] =
            ["/last_gap/since", "/last_gap/until"].map(|at| format_value(webhook, at));
        shown["last_gap"] = json!(format!("{since} to {until}"));
    }
    shown
}

/// Returns a rounded time. `None` for the second or two that every event needs.
fn behind(seconds: u64) -> Option<String> {
    match seconds {
        0..=2 => None,
        3..120 => Some(format!("{seconds} s")),
        120..7_200 => Some(format!("{} min", seconds / 60)),
        _ => Some(format!("{} h", seconds / 3_600)),
    }
}

/// Describes the result of an attempt: the status and the beginning of the response, or the error
/// if there was no response.
fn answer(attempt: &Value, width: usize) -> String {
    let text = match attempt["status"].as_u64() {
        Some(status) => format!("{status} {}", format_value(attempt, "/response")),
        None => format_value(attempt, "/error"),
    };
    truncate_str(text.trim_end(), width, "…").into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answer_is_a_short_line() {
        let refused = json!({ "status": 500, "error": null, "response": "Oh\n\u{1b}[31mno" });
        let lost = json!({ "status": null, "error": "cannot connect to the server" });

        assert_eq!(answer(&refused, 50), r"500 Oh\n\u{1b}[31mno");
        assert_eq!(answer(&json!({ "status": 204 }), 50), "204");
        assert_eq!(answer(&lost, 15), "cannot connect…");
        assert_eq!(answer(&Value::Null, 50), "");
    }

    #[test]
    fn table_shows_the_answer_to_the_last_attempt() {
        let attempts = json!([{ "status": 404 }, { "status": 500 }]);

        let row = delivery(&json!({ "id": "1-1-1", "attempts": attempts }));

        assert_eq!(row["answer"], "404");
    }

    #[test]
    fn delay_is_rounded() {
        let shown =
            [1, 90, 600, 90_000].map(|it| row(&json!({ "behind_seconds": it }))["behind"].take());

        assert_eq!(json!(shown), json!([null, "90 s", "10 min", "25 h"]));
    }

    #[test]
    fn capped_backlog_has_a_plus() {
        let webhook = |is_capped| json!({ "undelivered": 1_000, "undelivered_capped": is_capped });

        let counts = [false, true].map(|is_capped| record(&webhook(is_capped)));

        assert_eq!(counts[0]["undelivered"], "1000");
        assert_eq!(counts[1]["undelivered"], "1000+");
    }
}

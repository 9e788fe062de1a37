use serde_json::{Value, json};

use super::*;
use crate::command::sample;

const TIME: &str = "2027-01-15T08:10:00.000000Z";

fn screen(changes: &Value) -> String {
    let mut batch = json!({
        "id": 7, "name": "sale", "state": "paused", "sealed": true, "instances": [], "ttl": 60,
        "duplicates": "skip", "on_ambiguous": "unknown", "created_at": TIME,
        "rows_received": 985, "taken": 985, "duplicate_rows": 0, "suppressed": 0, "refused": 0,
        "by_status": {}, "per_instance": [], "rate_now": 0.04, "held_back": 0, "retries": [],
        "time_zones": [], "replies": 0, "button_taps": [], "opt_outs": 0,
        "waiting": [], "failures": [],
    });
    batch
        .as_object_mut()
        .unwrap()
        .extend(changes.as_object().unwrap().clone());
    text(&sample(batch))
}

#[test]
fn paused_batch_names_cause_remedy_and_commands() {
    let batch = json!({
        "pause": {
            "by": "rule", "since": TIME, "message": "80 failed.", "channel_code": 135_000,
            "remedy": "Wait.",
        },
        "waiting": [{
            "reason": "paused", "rows": 900, "instance": {"id": 1, "name": "shop"},
            "message": "Paused.", "stalled": false,
        }],
        "failures": [
            {
                "count": 80, "reason": "dropped", "message": "Dropped.", "detail": "no\u{1b}[2J",
                "remedy": "", "retryable": true,
            },
            {"count": 5, "reason": "newer", "message": "Nobody.", "remedy": "", "retryable": false},
        ],
    });

    let shown = screen(&batch);

    let expected = "Paused automatically: 80 failed. (code 135000)\n  To do: Wait.\n\n\
        80 failed as dropped: Dropped.\n  WhatsApp says: no\\u{1b}[2J\n\n\
        5 failed as newer: Nobody.\n\n\
        When the cause is gone: zajil campaign resume 7\n\
        When the campaign has ended, to see which rows can be sent again: \
        zajil campaign show 7\n";
    assert!(shown.ends_with(expected), "{shown}");
}

#[test]
fn held_rows_show_the_next_try() {
    let wait = sample(json!({
        "reason": "restricted", "rows": 3, "instance": {"id": 1, "name": "shop"},
        "message": "Refused.", "until": TIME, "remedy": "Check NAME.", "stalled": false,
        "hold": {"scope": "instance", "reason": "invalid_token", "channel_code": 190, "until": TIME},
    }));

    let shown = waiting(&wait);

    let start = "3 rows of shop wait: Refused. (code 190)\n  Next try: 2027-01-15 08:10:00 UTC (";
    assert!(shown.starts_with(start), "{shown}");
    assert!(shown.ends_with(")\n  To do: Check shop.\n"), "{shown}");
}

#[test]
fn each_kind_of_unsent_row_has_its_command() {
    let option = |reason, estimated| json!([{"reason": reason, "rows": 2, "estimated": estimated}]);
    let deleted = json!({
        "retry_options": option("cancelled", false), "instances": [{"id": 1, "name": "shop"}],
        "deleted_instances": ["shop"],
    });
    let large = json!({"retry_options": option("cancelled", true), "attempts": [8]});
    let failure = json!({"code": "list_gone", "message": "The list is gone.", "values": {}});
    let copy = |paused, failure| json!({"starts": true, "paused": paused, "failure": failure});
    for (batch, command) in [
        (
            json!({"incomplete": true, "copy": copy(true, json!(null))}),
            "resume 7",
        ),
        (
            json!({"incomplete": true, "copy": copy(false, failure)}),
            "cancel 7",
        ),
        (json!({"state": "cancelled", "retry_of": 3}), "show 3"),
        (
            json!({"retry_options": option("131009", false)}),
            "retry --reason 131009 7",
        ),
        (
            json!({"state": "finished", "planned_retry": {"at": TIME, "obstacle": null}}),
            "cancel 7",
        ),
        (
            json!({"state": "finished", "running_retry_id": 8}),
            "cancel 7",
        ),
        (large, "retry --dry-run --reason cancelled 7"),
        (json!({"attempts": [8]}), "show --with-attempts 7"),
        (deleted, "retry --reason cancelled --number NAME 7"),
    ] {
        let shown = screen(&batch);
        assert!(
            shown.contains(&format!(": zajil campaign {command}\n")),
            "{shown}"
        );
    }
}

#[test]
fn rows_of_a_planned_retry_get_no_command() {
    for (wait, is_advised) in [(json!(86_400), false), (Value::Null, true)] {
        let shown = screen(&json!({
            "state": "finished", "planned_retry": {"at": TIME, "obstacle": null},
            "retry_options": [{"reason": null, "rows": 2, "estimated": false}],
            "failures": [{
                "count": 2, "reason": "not_allowed", "message": "No.", "remedy": "",
                "retryable": true, "retry_wait_seconds": wait,
            }],
        }));

        assert_eq!(shown.contains("campaign retry 7"), is_advised, "{shown}");
    }
}

#[test]
fn rows_that_no_retry_would_take_get_no_command() {
    let shown = screen(&json!({"state": "cancelled", "by_status": {"cancelled": 75}}));

    assert!(!shown.contains("zajil campaign"), "{shown}");
}

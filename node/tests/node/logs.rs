//! The log of a node and the audit log, as commands control and show them.

use std::io::read_to_string;
use std::os::unix::fs::MetadataExt;

use serde_json::Value;

use crate::process::{Running, SERVE, json, result, run, spawn, zajil};

#[test]
fn json_log_has_requests_while_asked_and_nothing_personal() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, serve) = (
        folder.path(),
        [&SERVE[..], &["--set", "log.format=json"]].concat(),
    );
    let mut node = Running(spawn(folder, &serve));
    let (out, errors) = (node.0.stdout.take().unwrap(), node.0.stderr.take().unwrap());
    zajil(folder, &["ready", "--wait", "60s"]);

    for level in ["warn", "warn,access=info", "default"] {
        zajil(folder, &["log-level", level]);
        zajil(folder, &["person", "show", "+966501234567"]);
    }
    assert_eq!(run(folder, &["log-level", "degub"]).status.code(), Some(4));
    assert_eq!(json(run(folder, &serve).stderr)["level"], "ERROR");
    node.stop();

    let text = read_to_string(out).unwrap() + &read_to_string(errors).unwrap();
    let lines: Vec<Value> = text.lines().map(json).collect();
    let requests: Vec<_> = lines
        .iter()
        .filter(|it| it["route"] == "/api/v1/dashboard/people/{address}")
        .collect();
    assert_eq!(requests.len(), 1, "{text}");
    assert!(requests[0]["request_id"].is_string() && requests[0]["actor"] == "operator");
    assert!(
        text.contains("Zajil listens")
            && text.contains("node stopped")
            && !text.contains("501234567")
    );
}

#[test]
fn commands_for_users_and_accounts_appear_in_the_audit_log() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let command = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));

    for (line, action) in [
        ("user create sara@x --role viewer", "user.created"),
        ("user set Sara@x --role sender", "user.updated"),
        ("user password sara@x", "user.password_reset"),
        ("user disable sara@x", "user.disabled"),
        ("user enable sara@x", "user.enabled"),
        ("user remove sara@x", "user.removed"),
        ("account set --max-key-limit 5", "account.updated"),
        ("account suspend default", "account.suspended"),
        ("account resume default", "account.resumed"),
        ("person export +966501234567", "person.exported"),
    ] {
        command(line);
        assert_eq!(command("audit --limit 1")[0]["action"], action);
    }
    let file = folder.path().join("sara.json");
    zajil(
        folder.path(),
        &["person", "export", "+966501234567", file.to_str().unwrap()],
    );
    assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o600);

    assert_eq!(
        command("audit --action user.updated")[0]["detail"],
        "role sender"
    );
    assert_eq!(
        run(folder.path(), &["user", "remove", "sara@x"])
            .status
            .code(),
        Some(3)
    );
}

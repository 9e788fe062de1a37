//! Commands that control a running node: status, drain, messages, batches, backup and restore.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::process::{Running, SERVE, result, run, stderr, zajil};

#[test]
fn operator_sees_a_node_and_drains_it() {
    let folder = tempfile::tempdir().unwrap();
    let node = Running::start(folder.path());

    let status = zajil(folder.path(), &["cluster", "status"]);
    let drained = zajil(folder.path(), &["cluster", "drain"]);

    let line = status.lines().nth(1).unwrap_or_default();
    let words: Vec<&str> = line.split_whitespace().collect();
    assert_eq!(words[..3], ["local", "live", "1024"], "{status}");
    assert!(drained.ends_with("node local left\n"), "{drained}");
    assert!(node.ended().success());
}

#[cfg(target_os = "linux")]
#[test]
fn workers_have_a_lower_priority_than_sending_and_the_store() {
    let folder = tempfile::tempdir().unwrap();
    let node = Running::start(folder.path());

    let threads = std::fs::read_dir(format!("/proc/{}/task", node.0.id())).unwrap();
    let stats: Vec<_> = threads
        .filter_map(|thread| std::fs::read_to_string(thread.ok()?.path().join("stat")).ok())
        .collect();
    let nice = |name: &str| {
        let marker = format!("({name}) ");
        let fields = stats.iter().filter_map(|stat| stat.split_once(&marker));
        let values = fields.map(|(_, rest)| rest.split(' ').nth(16).unwrap());
        values.map(|value| value.parse::<i32>().unwrap()).max()
    };

    let base = nice("zajil").unwrap();
    assert_eq!(nice("zajil-worker"), Some((base + 4).min(19)));
    assert_eq!(nice("zajil-sender"), Some(base));
    assert_eq!(nice("log-commit"), Some(base));
}

#[test]
fn command_with_url_ignores_the_local_node() {
    let folder = tempfile::tempdir().unwrap();
    let _here = Running::start(folder.path());

    let url = ["--url", "http://127.0.0.1:1", "--token", "any"];
    let other = run(folder.path(), &[&["cluster", "drain"], &url[..]].concat());

    assert!(!other.status.success());
    let status = zajil(folder.path(), &["cluster", "status"]);
    assert!(status.contains("live"), "{status}");
}

/// Runs the example request of the first start, exactly as it was printed.
fn run_example_request(folder: &Path) -> Value {
    let file = folder.join("zajil-data/first-run.txt");
    assert_eq!(
        std::fs::metadata(&file)
            .expect("the first start wrote it")
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    let text = std::fs::read_to_string(file).expect("it is text");
    let line = &text[text.find("curl ").expect("it holds the request")..];
    let output = Command::new("bash")
        .args(["-c", line])
        .output()
        .expect("it runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

#[test]
fn example_request_of_the_first_start_works() {
    let folder = tempfile::tempdir().unwrap();
    let node = Running::start(folder.path());

    let answer = run_example_request(folder.path());

    assert_eq!(answer["success"], true, "{answer}");
    let id = answer["data"]["message_id"].to_string();
    assert!(zajil(folder.path(), &["message", "status", &id]).contains("+966501234567"));
    node.stop();
    assert!(!folder.path().join("zajil-data/node.json").exists());
}

#[test]
fn second_node_in_the_same_folder_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());

    let second = run(folder.path(), &SERVE);

    assert_eq!(second.status.code(), Some(1), "{second:?}");
    assert!(stderr(&second).contains("already used"), "{second:?}");
    let answer = run_example_request(folder.path());
    assert_eq!(answer["success"], true, "the first node goes on: {answer}");
}

#[test]
fn commands_create_instances_keys_users_and_accounts() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let run = |args: &[&str]| zajil(folder.path(), args);

    let instance = run(&["instance", "create", "second", "--rate", "50/s"]);
    let key = run(&["key", "create", "shop", "--permissions", "send_message"]);
    let user = run(&["user", "create", "owner@example.com"]);
    let account = run(&["account", "create", "Another"]);

    assert!(instance.contains("second"), "{instance}");
    assert!(key.contains("sk_live_"), "{key}");
    assert!(
        user.contains("owner@example.com") && user.contains("password"),
        "{user}"
    );
    assert!(account.contains("Another"), "{account}");
    let mine = ["--account", "Another", "instance", "create", "third"];
    assert!(run(&[&mine[2..], &mine[..2]].concat()).contains("third"));
}

#[test]
fn status_shows_what_a_message_waits_for() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let run = |args: &[&str]| zajil(folder.path(), args);
    run(&["instance", "pause", "my-instance"]);
    let to = ["--instance", "my-instance", "+966501234567", "Hello"];
    let sent = result(folder.path(), &[&["message", "send"], &to[..]].concat());

    let status = run(&["message", "status", &sent["message_id"].to_string()]);

    let mut lines = status.lines();
    assert!(
        lines.any(|line| line.starts_with("waiting for") && line.ends_with("paused")),
        "{status}"
    );
}

#[test]
fn batch_is_sent_from_a_file_and_followed() {
    let folder = tempfile::tempdir().unwrap();
    let row = |n: u32| format!("+9665{n:08},Guest {n}\n");
    let rows: String = (0..200).map(row).collect();
    std::fs::write(
        folder.path().join("guests.csv"),
        format!("phone,name\n{rows}"),
    )
    .unwrap();
    let _node = Running::start(folder.path());
    let run = |args: &[&str]| zajil(folder.path(), args);
    run(&["instance", "create", "fast", "--rate", "1000/s"]);

    let text = "Dear {{name}}, see you on Friday";
    let options = ["--content", text, "--instance", "fast"];
    let send = [&["batch", "send", "guests.csv"], &options[..]].concat();
    let batch = result(folder.path(), &send);

    assert_eq!(batch["state"], "finished", "{batch}");
    assert_eq!(batch["taken"], 200, "{batch}");
    let report = run(&["batch", "report", &batch["id"].to_string()]);
    assert_eq!(report.lines().count(), 201, "{report}");
}

#[test]
fn restored_messages_wait_until_they_are_released() {
    let folder = tempfile::tempdir().unwrap();
    let run = |args: &[&str]| zajil(folder.path(), args);
    let node = Running::start(folder.path());
    run(&["instance", "pause", "my-instance"]);
    run(&[
        "message",
        "send",
        "--instance",
        "my-instance",
        "+966501234567",
        "Hello",
    ]);
    run(&["backup", "copy.zajil"]);
    node.stop();

    run(&["restore", "copy.zajil", "--data-dir", "restored"]);
    let _restored = Running::start_on(folder.path(), "restored");

    let run = |args: &[&str]| run(&[args, &["--data-dir", "restored"]].concat());
    assert!(run(&["message", "list"]).contains("pending"));
    assert!(run(&["restore", "release"]).contains("settled  1"));
    assert!(run(&["message", "list"]).contains("unknown"));
}

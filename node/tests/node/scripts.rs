//! Commands for scripts, with a node: standard input, exit codes, filters, API keys, health checks.

use std::io::{BufRead, BufReader};
use std::process::Command;

use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;

use super::process::{
    Running, create_key, json, result, run, run_with, spawn, stderr, stdout, url, zajil,
};

const TO: [&str; 3] = ["--instance", "my-instance", "+966501234567"];

#[test]
fn message_text_comes_from_standard_input() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let send = [&["message", "send"], &TO[..], &["-"]].concat();

    let sent = run_with(folder.path(), &send, "Order ready\n");
    let empty = run_with(folder.path(), &send, "\n");

    assert!(sent.status.success(), "{sent:?}");
    let listed = result(folder.path(), &["message", "list"]);
    assert_eq!(listed[0]["content"], "Order ready", "{listed}");
    assert_eq!(empty.status.code(), Some(1), "{empty:?}");
    assert_eq!(listed.as_array().map(Vec::len), Some(1), "{listed}");
}

#[test]
fn exit_codes_distinguish_missing_and_refused() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let send = [
        "message",
        "send",
        "--json",
        "--instance",
        "nobody",
        "1",
        "Hi",
    ];

    let missing = run(folder.path(), &["contact", "show", "1", "--json"]);
    let refused = run(folder.path(), &send);

    assert_eq!(missing.status.code(), Some(3), "{missing:?}");
    assert_eq!(json(&missing.stderr)["error_code"], "not_found");
    assert_eq!(refused.status.code(), Some(4), "{refused:?}");
    let error = json(&refused.stderr);
    assert_eq!(error["error_code"], "validation", "{error}");
    assert!(error["errors"]["recipient"][0].is_string(), "{error}");
}

#[test]
fn unknown_instance_is_reported_with_its_option() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let create = ["key", "create", "web", "--allowed-instances"];

    let by_name = run(folder.path(), &[&create[..], &["my-instance"]].concat());
    let unknown = run(folder.path(), &[&create[..], &["nobody"]].concat());

    assert!(by_name.status.success(), "{by_name:?}");
    assert_eq!(unknown.status.code(), Some(4), "{unknown:?}");
    let error = stderr(&unknown);
    for part in ["--allowed-numbers", "nobody", "`zajil number list`"] {
        assert_eq!(error.matches(part).count(), 1, "{part}: {error}");
    }
}

#[test]
fn messages_are_filtered() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let other = ["--instance", "my-instance", "+966507654321"];
    for (to, reference) in [(TO, "a"), (other, "b"), (other, "c")] {
        let text = ["Hello", "--client-ref", reference];
        zajil(
            folder.path(),
            &[&["message", "send"], &to[..], &text].concat(),
        );
    }
    let references = |filter: &[&str]| {
        let listed = result(folder.path(), &[&["message", "list"], filter].concat());
        let listed = listed.as_array().into_iter().flatten();
        let references = listed.map(|message| message["client_ref"].as_str().map(str::to_owned));
        references.collect::<Option<String>>().unwrap_or_default()
    };

    assert_eq!(references(&["--recipient", " +966507654321"]), "cb");
    let national = ["--recipient", "0507654321", "--country", "SA"];
    assert_eq!(references(&national), "cb");
    assert_eq!(references(&["--client-ref", "a"]), "a");
    assert_eq!(references(&["--since", "1h"]), "cba");
    assert_eq!(references(&["--since", "0s"]), "");
    assert_eq!(references(&["--to", "2026-01-01"]), "");
    assert_eq!(references(&["--batch", "1"]), "");
    assert_eq!(references(&["--limit", "1"]), "c");
}

#[test]
fn api_key_is_enough_on_another_machine() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let key = create_key(folder.path());
    let url = url(folder.path(), "api");
    let elsewhere = tempfile::tempdir().unwrap();
    let run = |args: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_zajil"));
        let command = command.args(args).args(["--url", &url]);
        let command = command.env("ZAJIL_API_KEY", &key);
        command.current_dir(elsewhere.path()).output().unwrap()
    };

    let instances = run(&["instance", "list"]);
    let messages = run(&["message", "list"]);
    let create = run(&["instance", "create", "second", "--key", &key]);

    let listed = stdout(&instances);
    assert!(listed.contains("my-instance"), "{instances:?}");
    assert!(messages.status.success(), "{messages:?}");
    assert_eq!(create.status.code(), Some(2), "{create:?}");
}

#[test]
fn settings_can_name_the_node_of_commands() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let token = std::fs::read_to_string(folder.path().join("zajil-data/operator.token")).unwrap();
    let key = create_key(folder.path());
    let elsewhere = tempfile::tempdir().unwrap();
    let settings = |name: &str, lines: &[&str]| {
        std::fs::write(elsewhere.path().join(name), lines.join("\n")).unwrap();
    };
    let setting = |name: &str, value: &str| format!("{name} = \"{value}\"");
    let api = setting("client.url", &url(folder.path(), "api"));
    let operations = setting("client.operations_url", &url(folder.path(), "operations"));
    let token = setting("operations.token", token.trim());
    settings("operator.toml", &[&api, &operations, &token]);
    settings("key.toml", &[&api, &setting("client.key", &key)]);

    let status = zajil(elsewhere.path(), &["status", "--config", "operator.toml"]);
    let instances = zajil(
        elsewhere.path(),
        &["instance", "list", "--config", "key.toml"],
    );
    let messages = zajil(
        elsewhere.path(),
        &["message", "list", "--config", "key.toml"],
    );

    assert!(status.contains("my-instance"), "{status}");
    assert!(instances.contains("my-instance"), "{instances}");
    assert!(messages.starts_with("id"), "{messages}");
}

#[test]
fn url_may_name_the_local_node_in_other_ways() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let url = format!("{}/", url(folder.path(), "api"));

    for host in ["127.0.0.1", "localhost", "0.0.0.0"] {
        let url = url.replace("127.0.0.1", host);
        let listed = zajil(folder.path(), &["instance", "list", "--url", &url]);

        assert!(listed.contains("my-instance"), "{url}: {listed}");
    }
}

#[test]
fn health_check_waits_for_the_node() {
    let folder = tempfile::tempdir().unwrap();

    let early = run(folder.path(), &["ready"]);
    let waiting = spawn(folder.path(), &["ready", "--wait", "60s"]);
    let node = Running::start(folder.path());
    let waited = waiting.wait_with_output().unwrap();
    let ready = run(folder.path(), &["ready", "--json"]);
    let hearing = run(folder.path(), &["ready", "--callbacks"]);
    node.stop();
    let stopped = run(folder.path(), &["ready"]);
    let deaf = run(folder.path(), &["ready", "--callbacks"]);

    assert_eq!(early.status.code(), Some(1), "{early:?}");
    assert_eq!(waited.stdout, b"ready\n", "{waited:?}");
    assert_eq!(json(&ready.stdout)["ready"], true, "{ready:?}");
    assert_eq!(hearing.stdout, b"ready\n", "{hearing:?}");
    assert_eq!(deaf.status.code(), Some(1), "{deaf:?}");
    assert_eq!(stopped.status.code(), Some(1), "{stopped:?}");
}

#[test]
fn status_shows_the_backlog_and_why_it_waits() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let today = || SystemClock::new().now().day();
    let day = today();
    zajil(folder.path(), &["instance", "pause", "my-instance"]);
    zajil(
        folder.path(),
        &[&["message", "send"], &TO[..], &["Hi"]].concat(),
    );

    let screen = zajil(folder.path(), &["status", "--all"]);
    let overview = result(folder.path(), &["status"]);

    assert!(
        screen.starts_with("ready    yes\nnodes    live 1\n"),
        "{screen}"
    );
    let line = screen.lines().find(|line| line.starts_with("my-instance"));
    assert!(
        line.is_some_and(|line| line.ends_with("paused")),
        "{screen}"
    );
    assert_eq!(overview["waiting"], 1, "{overview}");
    let duties = overview["duties"].as_array().unwrap();
    for name in [
        "opt_outs",
        "feed_events",
        "downloads",
        "erasures",
        "retention_sweep",
    ] {
        assert!(screen.contains(&format!("\n{name} ")), "{screen}");
        let duty = duties.iter().find(|duty| duty["name"] == name).unwrap();
        assert!(
            duty["backlog"] == 0 && duty["last_error"].is_null(),
            "{duty}"
        );
    }
    let has_run = |duty: &serde_json::Value| duty["last_success_at"].is_string();
    assert!(duties.iter().any(has_run), "{overview}");
    let is_past_midnight = today() != day;
    assert!(
        overview["today"]["pending"] == 1 || is_past_midnight,
        "{overview}"
    );
}

#[test]
fn program_without_a_command_says_what_it_does() {
    let folder = tempfile::tempdir().unwrap();
    let set = ["api.listen", "operations.listen"].map(|key| format!("--set={key}=127.0.0.1:0"));

    let mut child = spawn(folder.path(), &set.each_ref().map(String::as_str));
    let stdout = child.stdout.take().expect("it is a pipe");
    let _node = Running(child);
    let mut lines = BufReader::new(stdout).lines().map_while(Result::ok);

    let first = lines.next().expect("it prints a line");
    let data = folder.path().canonicalize().unwrap().join("zajil-data");
    assert!(first.contains("starting a node"), "{first}");
    assert!(
        first.contains(&format!("new folder {}", data.display())),
        "{first}"
    );
    assert!(lines.any(|line| line.starts_with("Zajil listens")));
}

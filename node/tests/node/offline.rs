//! Commands for scripts, without a node: exit codes, JSON output, standard input and manual pages.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Command;

use super::process::{json, run, run_with, stderr, stdout};

#[test]
fn errors_are_json_if_the_result_would_be() {
    let folder = tempfile::tempdir().unwrap();
    let run = |args: &[&str]| run(folder.path(), args);

    let no_node = run(&["message", "list", "--json"]);
    let no_option = run(&["message", "list", "--json", "--colour", "red"]);
    let no_subcommand = run(&["message", "--json"]);

    let errors = [&no_node, &no_option, &no_subcommand].map(|output| {
        assert!(output.stdout.is_empty(), "{output:?}");
        let error = json(&output.stderr);
        assert_eq!(error["success"], false, "{error}");
        assert!(error["message"].is_string(), "{error}");
        (output.status.code(), error["error_code"].clone())
    });
    assert_eq!(errors[0], (Some(5), "unavailable".into()));
    assert_eq!(errors[1], (Some(2), "usage".into()));
    assert_eq!(errors[2], (Some(2), "usage".into()));
    let message = json(&no_option.stderr)["message"].to_string();
    assert!(message.contains("--colour"), "{message}");
}

#[test]
fn environment_variables_of_other_programs_may_be_invalid_text() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_zajil"));
    command.current_dir(folder.path()).arg("check");

    let output = command.env("OTHER", OsStr::from_bytes(b"caf\xe9")).output();

    let output = output.unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn resend_without_events_suggests_what_to_type() {
    let folder = tempfile::tempdir().unwrap();

    let output = run(folder.path(), &["webhook", "resend", "12"]);

    let error = stderr(&output);
    assert_eq!(output.status.code(), Some(2), "{error}");
    for hint in ["zajil webhook deliveries 12", "resend 12 --since 2026"] {
        assert!(error.contains(hint), "{error}");
    }
}

#[test]
fn exit_codes_of_the_help_are_documented() {
    let folder = tempfile::tempdir().unwrap();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let page = std::fs::read_to_string(root.join("docs/CLI.md")).unwrap();

    let help = stdout(&run(folder.path(), &["--help"]));

    let (_, codes) = help.split_once("Exit codes:\n").expect("the help has them");
    let numbers = codes
        .split_whitespace()
        .filter(|it| it.parse::<u8>().is_ok());
    let codes: Vec<&str> = numbers.collect();
    assert_eq!(codes, ["0", "1", "2", "3", "4", "5"], "{help}");
    for code in codes {
        assert!(page.contains(&format!("\n| {code} |")), "{code}");
    }
}

#[test]
fn check_prints_settings_and_errors_as_json() {
    let folder = tempfile::tempdir().unwrap();
    let wrong = "storage.retention=1d";

    let good = run(folder.path(), &["check", "--json"]);
    let bad = run(folder.path(), &["check", "--json", "--set", wrong]);

    assert!(good.status.success(), "{good:?}");
    let listen = &json(&good.stdout)["settings"]["api.listen"];
    assert_eq!(listen["value"], "127.0.0.1:8080");
    assert_eq!(listen["source"], "default");
    assert_eq!(bad.status.code(), Some(2));
    let errors = &json(&bad.stdout)["errors"];
    assert!(errors["storage.retention"][0].is_string(), "{errors}");
    assert_eq!(json(&bad.stderr)["errors"], *errors);
}

#[test]
fn configuration_can_come_from_standard_input() {
    let folder = tempfile::tempdir().unwrap();
    let toml = "[log]\nlevel = \"debug\"\n";

    let output = run_with(folder.path(), &["check", "--json", "--config", "-"], toml);

    let level = &json(&output.stdout)["settings"]["log.level"];
    assert_eq!(level["value"], "debug", "{output:?}");
}

#[test]
fn dash_is_refused_where_only_a_file_works() {
    let folder = tempfile::tempdir().unwrap();
    let commands: [&[&str]; 4] = [
        &["restore", "-"],
        &["import", "-"],
        &["export", "--out", "-"],
        &["backup", "-"],
    ];

    for command in commands {
        let output = run(folder.path(), command);

        let error = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{command:?}: {error}");
        assert!(error.contains("name a file"), "{command:?}: {error}");
    }
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[test]
fn each_command_has_a_manual_page() {
    let folder = tempfile::tempdir().unwrap();

    let output = run(folder.path(), &["manual", "share/man1"]);

    assert!(output.status.success(), "{output:?}");
    let page = |name: &str| std::fs::read_to_string(folder.path().join("share/man1").join(name));
    assert!(page("zajil.1").unwrap().contains("Exit codes"));
    assert!(page("zajil-message-list.1").unwrap().contains("recipient"));
    assert!(page("zajil-help.1").is_err());
}

#[test]
fn version_has_a_commit() {
    let folder = tempfile::tempdir().unwrap();

    let version = json(&run(folder.path(), &["version", "--json"]).stdout);

    assert_eq!(version["version"], env!("CARGO_PKG_VERSION"));
    assert!(version["commit"].is_string(), "{version}");
}

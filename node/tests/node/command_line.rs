//! Commands that need no node: help, `zajil check`, and error messages.

use std::path::Path;

use super::process::{SERVE, run, stderr, stdout};

#[test]
fn every_command_explains_itself() {
    let folder = tempfile::tempdir().unwrap();
    let commands = [
        "",
        "serve",
        "ready",
        "status",
        "simulator",
        "account",
        "account create",
        "account list",
        "account set",
        "user",
        "user create",
        "user list",
        "key",
        "key create",
        "key list",
        "key revoke",
        "key rotate",
        "instance",
        "instance create",
        "instance list",
        "instance show",
        "instance check",
        "instance update",
        "instance pause",
        "instance resume",
        "instance skip-wait",
        "instance connect",
        "instance disconnect",
        "instance purge",
        "instance delete",
        "message",
        "message send",
        "message status",
        "message list",
        "message cancel",
        "media",
        "media upload",
        "media show",
        "media download",
        "media delete",
        "batch",
        "batch send",
        "batch list",
        "batch show",
        "batch pause",
        "batch resume",
        "batch cancel",
        "batch report",
        "contact",
        "contact list",
        "contact show",
        "contact add",
        "contact import",
        "contact set",
        "contact remove",
        "suppression",
        "suppression list",
        "suppression add",
        "suppression import",
        "suppression remove",
        "person",
        "person show",
        "template",
        "template list",
        "template show",
        "template add",
        "template sync",
        "webhook",
        "webhook create",
        "webhook list",
        "webhook show",
        "webhook update",
        "webhook delete",
        "webhook rotate-secret",
        "webhook test",
        "webhook resend",
        "webhook deliveries",
        "backup",
        "restore",
        "restore release",
        "export",
        "import",
        "check",
        "cluster",
        "cluster init",
        "cluster status",
        "cluster drain",
        "completions",
        "manual",
        "version",
    ];

    for command in commands {
        let mut args: Vec<&str> = command.split_whitespace().collect();
        args.push("--help");
        let output = run(folder.path(), &args);
        let help = stdout(&output);

        assert!(output.status.success(), "{command}: {}", stderr(&output));
        assert!(help.contains("Usage: zajil"), "{command}: {help}");
        assert!(
            help.lines().next().is_some_and(|line| line.len() > 10),
            "{command}: {help}"
        );
    }
}

#[test]
fn check_shows_values_and_their_sources() {
    let folder = tempfile::tempdir().unwrap();
    let toml = "[operations]\ntoken = \"hush-hush\"\n[storage]\nretention = \"60d\"\n";
    std::fs::write(folder.path().join("zajil.toml"), toml).unwrap();

    let output = run(folder.path(), &["check", "--set", "log.level=debug"]);
    let shown = stdout(&output);

    assert!(output.status.success(), "{}", stderr(&output));
    assert!(
        shown.contains("retention = \"60d\"") && shown.contains("# zajil.toml"),
        "{shown}"
    );
    assert!(
        shown.contains("level = \"debug\"") && shown.contains("# flag --set"),
        "{shown}"
    );
    assert!(shown.contains("listen = \"127.0.0.1:8080\""), "{shown}");
    assert!(!shown.contains("hush-hush"), "{shown}");
}

#[test]
fn check_reports_all_errors_and_fails() {
    let folder = tempfile::tempdir().unwrap();
    let toml = "[storage]\nretention = \"1d\"\n[api]\nlistn = \"127.0.0.1:1\"\n";
    std::fs::write(folder.path().join("zajil.toml"), toml).unwrap();

    let output = run(folder.path(), &["check", "--data-dir", ""]);
    let faults = stderr(&output);

    assert_eq!(output.status.code(), Some(2));
    assert!(
        faults.contains("storage.retention = \"1d\" (zajil.toml): must be"),
        "{faults}"
    );
    assert!(faults.contains("did you mean api.listen?"), "{faults}");
    assert!(
        faults.contains("node.data_dir = \"\" (flag --data-dir)"),
        "{faults}"
    );
}

#[test]
fn node_does_not_start_with_invalid_settings() {
    let folder = tempfile::tempdir().unwrap();

    let output = run(folder.path(), &["serve", "--listen", "nowhere"]);

    assert_eq!(output.status.code(), Some(2), "{}", stderr(&output));
    assert!(
        stderr(&output).contains("flag --listen"),
        "{}",
        stderr(&output)
    );
    assert!(!folder.path().join("zajil-data").exists());
}

#[test]
fn check_and_serve_refuse_the_same_settings() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("text"), "no key").unwrap();
    let wrong = [
        ("cloud.base_url", "nonsense"),
        ("cloud.api_version", "25"),
        ("cloud.proxy", "nonsense"),
        ("cloud.tls_ca", "text"),
        ("secrets.keys", "text"),
        ("webhooks.tls_ca", "text"),
    ];

    for (key, value) in wrong {
        let pair = format!("{key}={value}");
        for command in ["check", "serve"] {
            let output = run(folder.path(), &[command, "--set", &pair]);

            assert_eq!(output.status.code(), Some(2), "{command} {pair}");
            assert!(stderr(&output).contains(key), "{}", stderr(&output));
        }
    }
    assert!(!folder.path().join("zajil-data").exists());
}

#[test]
fn missing_file_is_a_warning_and_the_start_is_retried() {
    let folder = tempfile::tempdir().unwrap();
    let unmounted = folder.path().join("keys/secrets.key").display().to_string();

    for path in ["secrets.key", unmounted.as_str()] {
        let pair = format!("secrets.keys={path}");
        let checked = run(folder.path(), &["check", "--set", &pair]);
        let served = run(folder.path(), &[&SERVE[..], &["--set", &pair]].concat());

        let warning = stderr(&checked);
        assert!(checked.status.success(), "{warning}");
        assert!(warning.starts_with("warning: cannot read"), "{warning}");
        assert_eq!(served.status.code(), Some(1));
        assert!(stderr(&served).contains("cannot read the key file"));
    }
}

#[test]
fn command_without_a_node_suggests_how_to_find_one() {
    let folder = tempfile::tempdir().unwrap();

    let output = run(folder.path(), &["message", "list", "--token", "any"]);

    assert_eq!(output.status.code(), Some(5));
    assert!(
        stderr(&output).contains("no node runs with the data folder"),
        "{}",
        stderr(&output)
    );
}

#[test]
fn version_names_the_commit() {
    let folder = tempfile::tempdir().unwrap();

    let version = stdout(&run(folder.path(), &["--version"]));

    let number = format!("zajil {} (commit ", env!("CARGO_PKG_VERSION"));
    assert!(version.starts_with(&number), "{version}");
}

#[test]
fn shells_get_completions() {
    let folder = tempfile::tempdir().unwrap();

    for shell in ["bash", "zsh", "fish"] {
        let output = run(folder.path(), &["completions", shell]);

        assert!(stdout(&output).contains("zajil"), "{shell}");
    }
}

#[test]
fn settings_page_lists_every_setting() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let page = std::fs::read_to_string(root.join("docs/reference/settings.md")).unwrap();

    let table = stdout(&run(&root, &["check", "--table"]));

    assert!(
        page.ends_with(&table),
        "write the output of `zajil check --table` to its end:\n{table}"
    );
}

#[test]
fn media_page_sends_to_nobody_who_opted_out() {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let page = |name: &str| std::fs::read_to_string(docs.join(name)).unwrap();
    let cloud = page("CLOUD_API.md");

    let mut lines = cloud.lines();
    let stop = lines.find(|line| line.contains("\"STOP\"")).unwrap();
    let person = stop.split('"').find(|word| word.starts_with('+')).unwrap();

    assert!(!page("MEDIA.md").contains(person), "{person}");
}

#[test]
fn cluster_commands_need_a_running_node() {
    let folder = tempfile::tempdir().unwrap();
    let nobody = "http://127.0.0.1:1";

    for command in ["status", "drain"] {
        let args = [
            "cluster",
            command,
            "--operations-url",
            nobody,
            "--token",
            "t",
        ];
        let output = run(folder.path(), &args);

        assert_eq!(output.status.code(), Some(5), "{command}");
        let message = stderr(&output);
        assert!(
            message.contains("no node responds at 127.0.0.1:1"),
            "{message}"
        );
    }
}

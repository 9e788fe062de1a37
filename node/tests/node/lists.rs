//! `zajil batch send` with recipient lists from files and pipes, and resumed uploads.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use zajil_model::problem;

use super::process::{Running, json, result, run_with, spawn, stderr, zajil};

const SEND: [&str; 9] = [
    "batch",
    "send",
    "--json",
    "--no-follow",
    "--instance",
    "my-instance",
    "--content",
    "Hi {{name}}",
    "--keep-duplicates",
];

/// Sends a list with additional arguments. Returns the counts of its rows.
fn send(folder: &Path, list: &[u8], more: &[&str]) -> [u64; 4] {
    let output = run_with(folder, &[&SEND[..], &["-"], more].concat(), list);
    assert!(output.status.success(), "{more:?}: {}", stderr(&output));
    counts(&json(&output.stdout))
}

fn counts(batch: &Value) -> [u64; 4] {
    ["rows_received", "taken", "duplicate_rows", "refused"]
        .map(|name| batch[name].as_u64().unwrap_or(u64::MAX))
}

#[test]
fn lists_are_read_from_pipes_in_every_format() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let sample = |name: &str| {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../lists/tests/files");
        std::fs::read(folder.join(name)).unwrap()
    };
    for name in [
        "00-plain.csv",
        "03-tab.csv",
        "05-utf16.csv",
        "07-Phone-capital.csv",
        "15-empty-rows.csv",
        "22-mac-cr.csv",
    ] {
        assert_eq!(
            send(folder.path(), &sample(name), &[]),
            [3, 3, 0, 0],
            "{name}"
        );
    }
    let broken = send(folder.path(), &sample("21-open-quote.csv"), &[]);
    assert_eq!(broken, [3, 2, 0, 1]);
    let array = send(folder.path(), &sample("34-array.json"), &[]);
    assert_eq!(array, [2, 2, 0, 0]);
    let list = b"id,buyer,name\n1,+966501110001,Sara\n";
    let named = send(folder.path(), list, &["--column", "buyer"]);
    assert_eq!(named, [1, 1, 0, 0]);

    let preview = [&SEND[..], &["list.csv", "--dry-run"]].concat();
    std::fs::write(folder.path().join("list.csv"), sample("00-plain.csv")).unwrap();
    // The states of the earlier batches still change.
    let batches = || {
        result(folder.path(), &["batch", "list"])
            .as_array()
            .unwrap()
            .len()
    };
    assert_eq!(batches(), 9);
    let preview = json(zajil(folder.path(), &preview));
    assert_eq!(preview["samples"][0]["text"], "Hi Sara", "{preview}");
    assert_eq!(batches(), 9, "a dry run creates no batch");
}

#[test]
fn refused_rows_are_counted_by_cause_behind_many_other_ones() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let good = (0..900).map(|row| format!("+96650222{row:04}\n"));
    let names = ('A'..='X').cycle().take(120);
    let names = names.map(|initial| format!("{initial}ara\n"));
    let local = (0..300).map(|row| format!("050111{row:04}\n"));
    let list = "phone\n".to_owned() + &String::from_iter(good.chain(names).chain(local));
    let send = "batch send - --no-follow --instance my-instance --content Hi";

    for command in [format!("{send} --dry-run"), send.to_owned()] {
        let arguments = Vec::from_iter(command.split(' '));
        let output = run_with(folder.path(), &arguments, list.as_bytes());

        let text = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr(&output);
        for words in ["300 rows", "120 rows", "--country"] {
            assert!(text.contains(words), "{words}: {text}");
        }
    }
}

/// Returns the id of the only batch, and the number of its rows so far.
fn upload(folder: &Path) -> Option<(String, u64)> {
    let batches = result(folder, &["batch", "list"]);
    let id = batches[0]["id"].as_u64()?.to_string();
    let batch = result(folder, &["batch", "show", &id]);
    Some((id, counts(&batch)[0]))
}

#[test]
fn interrupted_upload_with_blank_lines_sends_every_row_once() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let name = "x".repeat(1_000);
    let row = |n: u32| {
        let blank = if n % 500 == 7 { "\n" } else { "" };
        format!("{blank}{{\"recipient\":\"+9665{n:08}\",\"variables\":{{\"name\":\"{name}\"}}}}\n")
    };
    let list: String = (0..3_000).map(row).collect();
    std::fs::write(folder.path().join("list.ndjson"), &list).unwrap();

    // Send only a part of the list, so that the command still waits for the rest when it is killed.
    let mut cut = spawn(folder.path(), &[&SEND[..], &["-"]].concat());
    let mut pipe = cut.stdin.take().unwrap();
    pipe.write_all(&list.as_bytes()[..list.len() * 3 / 4])
        .unwrap();
    let arrived = (0..600).find_map(|_| match upload(folder.path()) {
        Some((id, 1_000..)) => Some(id),
        _ => {
            std::thread::sleep(Duration::from_millis(100));
            None
        }
    });
    let id = arrived.expect("rows arrive within a minute");
    cut.kill().unwrap();
    cut.wait().unwrap();
    let resume = [
        "batch",
        "send",
        "list.ndjson",
        "--no-follow",
        "--resume",
        &id,
    ];
    let other = ["batch", "send", "-", "--no-follow", "--resume", &id];
    let refused = run_with(folder.path(), &other, &b"phone\n+966509990001\n"[..]);
    assert!(
        stderr(&refused).contains("from_row="),
        "{}",
        stderr(&refused)
    );
    let batch = result(folder.path(), &resume);

    assert_eq!(counts(&batch), [3_000, 3_000, 0, 0], "{batch}");
    let report = zajil(folder.path(), &["batch", "report", &id]);
    let recipients = report.lines().skip(1).map(|line| line.split(',').nth(1));
    assert_eq!(recipients.collect::<BTreeSet<_>>().len(), 3_000);
}

#[test]
fn import_of_opt_outs_fails_if_every_row_is_left_out() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let list: &[u8] = b"phone,opt_in\n+966501110001,yes\n";

    let output = run_with(folder.path(), &["suppression", "import", "-"], list);

    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("no opt-out was imported"));
}

#[test]
fn import_explains_its_first_refused_rows_with_the_options_of_the_command() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let rows = String::from_iter((0..101).map(|row| format!("050111{row:04}\n")));

    let list = format!("phone\n{rows}");
    let output = run_with(folder.path(), &["contact", "import", "-"], list);

    let table = String::from_utf8_lossy(&output.stdout);
    assert_eq!(table.matches("set --country").count(), 100, "{table}");
    assert!(!table.contains("recipient The"), "{table}");
    assert!(stderr(&output).contains("only the first 100 refused rows"));
}

#[test]
fn warnings_are_about_the_whole_list_and_not_about_its_pieces() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    // With these notes, the command uploads the list in three pieces.
    let note = "x".repeat(1_000);
    let rows = String::from_iter((0..2_500).map(|row| format!("+96650222{row:04},{note},No,\n")));
    let list = format!("phone,name,Wants offers,Member\n{rows}+966501110001,Sara,Yes,No\n");
    let arguments = [&SEND[..], &["-", "--only", "wants offers=yes"]].concat();

    let output = run_with(folder.path(), &arguments, list);

    assert_eq!(counts(&json(&output.stdout)), [2_501, 1, 0, 0]);
    let warnings = stderr(&output);
    let named = problem::answers_ignored("`Member`").to_string();
    assert!(warnings.contains(&named));
    assert_eq!(json(&output.stdout)["not_in_filter"], 2_500);
    let unmet = problem::condition_unmet("wants offers=yes", "`No`").to_string();
    assert!(!warnings.contains(&unmet), "{warnings}");
}

#[test]
fn late_ambiguous_date_stops_a_script_until_it_answers() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let filler = format!("+966501110002,{},soon\n", "x".repeat(20_000)).repeat(120);
    let list = format!("phone,name,At\n{filler}+966501110001,Sara,03/04/2027\n");
    let send = |more: &[&str]| {
        let arguments = [&SEND[..], &["-", "--only", "At>=2027-04-01"], more].concat();
        run_with(folder.path(), &arguments, list.clone())
    };

    let (asked, answered) = (send(&[]), send(&["--date-order", "day-first"]));

    assert!(!asked.status.success() && stderr(&asked).contains("--date-order"));
    assert_eq!(counts(&json(&answered.stdout)), [121, 1, 0, 0]);
    let counted = problem::cells_not_compared(120, "At", "`soon`").to_string();
    assert!(stderr(&answered).contains(&counted));
}

#[test]
fn no_of_a_contact_holds_through_all_pieces_of_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let filler = format!("+966501110002,yes,{}\n", "x".repeat(20_000)).repeat(60);
    let list = format!("phone,opt_in,note\n+966501110001,no,\n{filler}+966501110001,yes,\n");
    std::fs::write(folder.path().join("list.csv"), list).unwrap();

    let counts = &result(folder.path(), &["contact", "import", "list.csv"])["contacts"];

    assert_eq!([&counts["declined"], &counts["agreed_again"]], [1, 0]);
    assert!(zajil(folder.path(), &["opt-out", "list"]).contains("+966501110001"));
}

//! `zajil backup verify`, and what `zajil restore` tells its operator.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::process::{Running, result, run, stderr, stdout, zajil};

fn released(name: &str) -> String {
    format!("{}/../tests/data/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn assert_refused(folder: &Path, file: &str, code: i32, reason: &str) {
    let output = run(folder, &["backup", "verify", file]);
    let error = stderr(&output);
    assert_eq!(output.status.code(), Some(code), "{error}");
    assert!(error.contains(reason), "{error}");
}

#[test]
fn files_of_every_release_are_verified_without_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let phones = [
        "0.5/linked_phone",
        "0.6/linked_phone",
        "0.7/linked_phone",
        "0.8/linked_phone",
    ];
    for version in ["0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8"]
        .into_iter()
        .chain(phones)
    {
        for kind in ["backup", "export"] {
            let file = released(&format!("{version}/{kind}"));

            let verified = result(folder.path(), &["backup", "verify", &file]);

            assert_eq!(verified["kind"], kind);
            let has_time = kind == "export" || version >= "0.3";
            assert_eq!(verified["created_at"].is_string(), has_time, "{file}");
        }
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[test]
fn damaged_and_missing_files_have_different_exit_codes() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    for kind in ["backup", "export"] {
        let good = fs::read(released(&format!("0.5/{kind}"))).unwrap();
        let (mut flipped, mut newer) = (good.clone(), good.clone());
        flipped[good.len() / 2] ^= 1;
        newer[8] = 99;
        for (bytes, reason) in [
            (flipped.as_slice(), "checksum is wrong"),
            (newer.as_slice(), "has format 99"),
            (&good[..good.len() - 1], "ends early"),
            (&good[..0], "neither a backup nor an export"),
        ] {
            fs::write(here.join("bad"), bytes).unwrap();
            assert_refused(here, "bad", 1, reason);
        }
    }
    assert_refused(here, "missing", 2, "cannot open missing");
    assert_refused(here, ".", 2, "is not a file");
}

#[test]
fn backup_of_a_damaged_log_is_not_intact() {
    /// A byte of the first record, behind the headers of its segment and its group.
    const FIRST_RECORD: u64 = 4096 + 44;
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    let _node = Running::start(here);
    let segment = here.join("zajil-data/log/000000000001.seg");
    let segment = fs::File::options().write(true).open(segment).unwrap();
    segment.write_all_at(b"damaged", FIRST_RECORD).unwrap();

    zajil(here, &["backup", "copy"]);

    assert_refused(here, "copy", 1, "check the disk of the node");
}

#[test]
fn unwritable_backup_says_that_the_node_writes_it() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());

    let error = stderr(&run(folder.path(), &["backup", "missing/copy"]));

    assert!(error.contains("The node writes the file"), "{error}");
    assert!(error.contains("/var/backups/zajil"), "{error}");
}

#[test]
fn subcommand_without_a_file_writes_no_backup() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    for name in ["create", "verify"] {
        let output = run(folder.path(), &["backup", name]);

        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(!folder.path().join(name).exists());
    }
}

#[test]
fn restore_without_the_folder_takes_a_scope_and_doubts_drafts() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    fs::write(here.join("list.csv"), "phone\n+966501110009\n").unwrap();
    let node = Running::start(here);
    let send = "campaign send list.csv --number my-instance --content Hello --draft";
    let draft = result(here, &words(send))["id"].take();
    zajil(here, &["backup", "copy"]);
    node.stop();
    fs::remove_dir_all(here.join("zajil-data")).unwrap();
    zajil(here, &["restore", "copy"]);
    let _node = Running::start(here);

    zajil(
        here,
        &words("restore carry-over --opt-outs list.csv --scope marketing"),
    );
    let release = run(here, &["restore", "release"]);

    assert_eq!(result(here, &["opt-out", "list"])[0]["scope"], "marketing");
    let warnings = stderr(&release);
    assert!(
        warnings.contains(&format!("may have been sent: {draft}")),
        "{warnings}"
    );
    assert!(stdout(&release).starts_with("settled  0\n"));
}

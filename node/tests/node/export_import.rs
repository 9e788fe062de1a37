//! `zajil export` and `zajil import`: a moved store is complete, and damaged files are refused.

use std::fs;
use std::path::Path;

use super::process::{Running, run, stderr, zajil};

/// Runs a command that must fail with a single error line. Returns that line.
fn refused(folder: &Path, args: &[&str]) -> String {
    let output = run(folder, args);
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let errors = stderr(&output);
    let mut lines = errors.lines().filter(|line| line.starts_with("zajil: "));
    let line = lines.next_back().expect("it says why").to_owned();
    assert_eq!(lines.next(), None, "{errors}");
    line
}

/// Creates a store in `zajil-data` with one message. Returns the id of the message.
fn create_store(folder: &Path) -> String {
    let node = Running::start(folder);
    let send = ["message", "send", "--instance", "my-instance"];
    let sent = zajil(folder, &[&send[..], &["+4915112345678", "Hello"]].concat());
    node.stop();
    let id = sent
        .split_whitespace()
        .find(|word| word.parse::<u64>().is_ok());
    id.expect("a message has an id").to_owned()
}

#[test]
fn moved_store_keeps_its_messages_and_waits_for_release() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    let id = create_store(here);

    let exported = zajil(here, &["export", "--out", "everything"]);
    let imported = zajil(here, &["import", "everything", "--data-dir", "moved"]);
    let node = Running::start_on(here, "moved");
    let status = zajil(here, &["message", "status", &id, "--data-dir", "moved"]);
    let release = ["restore", "release", "--resend", "--data-dir", "moved"];
    let released = run(here, &release);
    node.stop();

    let notes = stderr(&released);
    assert!(released.status.success(), "{notes}");
    assert!(notes.contains("nothing is missing"), "{notes}");
    assert!(exported.starts_with("exported 1 messages, "), "{exported}");
    assert!(imported.contains("sends nothing until"), "{imported}");
    assert!(status.contains(&id), "{status}");
    assert!(!here.join("moved/first-run.txt").exists());
}

#[test]
fn failed_export_prints_one_line_and_leaves_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    let nowhere = refused(here, &["export", "--out", "file"]);
    let node = Running::start(here);
    let running = refused(here, &["export", "--out", "file"]);
    node.stop();
    zajil(here, &["export", "--out", "file"]);
    let there = refused(here, &["export", "--out", "file"]);
    let placed = refused(here, &["export", "--out", "no/such/folder"]);

    assert_eq!(nowhere, "zajil: there is no store in zajil-data");
    assert!(running.contains("stop the node that uses it"), "{running}");
    assert_eq!(there, "zajil: file exists already");
    assert!(
        placed.contains("cannot make no/such/folder.part"),
        "{placed}"
    );
    assert!(!here.join("file.part").exists());
}

#[test]
fn failed_import_prints_one_line_and_writes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    create_store(here);
    zajil(here, &["export", "--out", "file"]);
    let good = fs::read(here.join("file")).unwrap();
    let try_import = |bytes: &[u8]| {
        fs::write(here.join("bad"), bytes).unwrap();
        refused(here, &["import", "bad", "--data-dir", "moved"])
    };

    let cut = try_import(&good[..good.len() - 7]);
    let mut bytes = good.clone();
    // The sizes of frames vary between runs, so only the last byte is certain not to be a length.
    bytes[good.len() - 1] ^= 1;
    let flipped = try_import(&bytes);
    bytes.clone_from(&good);
    bytes[8] = 99;
    let newer = try_import(&bytes);
    let foreign = try_import(b"recipient,name\n");
    let missing = refused(here, &["import", "no", "--data-dir", "moved"]);
    let full = refused(here, &["import", "file"]);

    assert!(cut.contains("the export is damaged at frame"), "{cut}");
    assert!(flipped.contains("its checksum is wrong"), "{flipped}");
    assert!(newer.contains("the export has format 99"), "{newer}");
    assert_eq!(foreign, "zajil: bad is no export");
    assert!(
        missing.contains("cannot read no: No such file"),
        "{missing}"
    );
    assert!(full.contains("zajil-data is not empty"), "{full}");
    assert!(!here.join("moved").exists());
}

//! `zajil batch send`, `set` and `start` with groups and earlier batches.

use super::process::{Running, result, run, zajil};

#[test]
fn cancelled_rest_is_sent_with_another_text() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    let list = "phone,city\n+966501234561,Abha\n+966501234562,Baha\n";
    std::fs::write(folder.path().join("list.csv"), list).unwrap();
    let send = "batch send --instance my-instance --draft --content";
    let first = result(&format!("{send} Hi list.csv"))["id"].take();
    result(&format!("batch cancel {first}"));
    result("contact add +966501234561 --group 7");
    let again = format!("{send} {{{{city}}}} --from-batch {first}:cancelled --exclude-group 7");

    let preview = result(&format!("{again} --dry-run"));
    let second = result(&again);

    assert_eq!(preview["samples"][0]["text"], "Baha");
    assert_eq!([&second["taken"], &second["excluded"]], [1, 1]);
    let id = second["id"].to_string();
    let report = zajil(folder.path(), &["batch", "report", &id, "--list-columns"]);
    assert!(report.trim_end().ends_with(",Baha,"), "{report}");
}

#[test]
fn rows_of_a_follow_up_are_neither_advised_nor_taken_twice() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    std::fs::write(folder.path().join("list.csv"), "phone\n+966501234561\n").unwrap();
    let send = "batch send --instance my-instance --content Hi";
    let first = result(&format!("{send} --draft list.csv"))["id"].to_string();
    result(&format!("batch cancel {first}"));
    let is_advised = || zajil(folder.path(), &["batch", "show", &first]).contains("campaign retry");
    assert!(is_advised());
    let rest = format!("{send} --from-batch {first}:cancelled");

    let draft = result(&format!("{rest} --draft"))["id"].to_string();
    let changed = result(&format!("batch set {draft} --content Hello"));

    assert_eq!(changed["taken"], 1);
    assert!(!is_advised());
    assert_eq!(result(&format!("{rest} --dry-run"))["counts"]["taken"], 0);
    let again = result(&format!("{rest} --again --dry-run"));
    assert_eq!(again["counts"]["taken"], 1);
    let all = result(&format!("batch show {first} --with-attempts"));
    assert_eq!(all["by_status"]["pending"], 1);
}

#[test]
fn draft_is_changed_and_starts_within_its_limit() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    result("contact add +966501234561 --group 7");
    let send = "batch send --instance my-instance --draft --content Helo --group 7";
    let first = result(&format!("{send} --audience-mode growing"))["id"].take();
    let id = result(&format!("batch set {first} --content Hello --max-people 1"))["id"].to_string();
    result("contact add +966501234562 --group 7");

    let refused = run(folder.path(), &["batch", "start", &id]);
    let started = result(&format!("batch start {id} --max-people 2"));

    let reason = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && reason.contains("--max-people 2"),
        "{reason}"
    );
    assert_eq!(started["taken"], 2);
    let shown = zajil(folder.path(), &["batch", "show", &id]);
    assert!(
        shown.contains("group 7") && shown.contains("growing"),
        "{shown}"
    );
}

#[test]
fn all_contacts_are_an_explicit_choice() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    let exit_code = |line: &str| {
        let output = run(folder.path(), &Vec::from_iter(line.split(' ')));
        output.status.code()
    };
    result("contact create +966501234561 --group 7");
    result("contact create +966501234562");
    let send = "campaign send --number my-instance --draft --content Hi";

    let all = result(&format!("{send} --all-contacts"));
    let group = result(&format!("{send} --group 7"))["id"].take();
    let widened = result(&format!("campaign update {group} --all-contacts"));

    assert_eq!([&all["taken"], &widened["taken"]], [2, 2]);
    assert_eq!(all["name"], "All contacts");
    let id = widened["id"].to_string();
    let shown = zajil(folder.path(), &["campaign", "show", &id]);
    assert!(shown.contains("all contacts"), "{shown}");
    for wrong in ["", " --all-contacts --group 7", " --all-contacts list.csv"] {
        assert_eq!(exit_code(&format!("{send}{wrong}")), Some(2), "{wrong}");
    }
}

//! `zajil batch send` with groups and earlier batches.

use super::process::{Running, result, zajil};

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
    assert!(report.trim_end().ends_with(",Baha"), "{report}");
}

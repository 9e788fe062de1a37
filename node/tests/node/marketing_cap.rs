//! The marketing cap in the commands for accounts, batches and people.

use serde_json::{Value, json};

use super::process::{Running, result, zajil};

#[test]
fn preview_counts_and_report_explains_skipped_rows() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    std::fs::write(folder.path().join("one.csv"), "phone\n+966501234561\n").unwrap();
    std::fs::write(
        folder.path().join("two.csv"),
        "phone\n+966501234561\n+966501234562\n",
    )
    .unwrap();
    let send = "batch send --instance my-instance --content Hi";
    assert_eq!(
        result("account set --marketing-cap 1/7d")["marketing_cap"],
        json!({ "messages": 1, "days": 7 })
    );
    result(&format!("{send} one.csv"));

    let preview = result(&format!("{send} two.csv --dry-run"));
    let id = result(&format!("{send} two.csv"))["id"].to_string();

    assert_eq!(preview["capped"], 1);
    let person = result("person show +966501234562");
    assert_eq!(
        [&person["capped"], &person["capped_by_simulation"]],
        [true; 2]
    );
    let shown = zajil(folder.path(), &["batch", "show", &id]);
    assert!(
        shown.contains("skipped 1") && !shown.contains("failed 1"),
        "{shown}"
    );
    assert_eq!(result(&format!("{send} one.csv"))["skipped"], 1);
    let report = zajil(folder.path(), &["batch", "report", &id]);
    let skipped: Vec<_> = report
        .lines()
        .filter(|line| line.contains("marketing_cap"))
        .collect();
    assert!(
        matches!(skipped[..], [line] if line.contains("+966501234561")),
        "{report}"
    );
    assert_eq!(
        result("account set --marketing-cap none")["marketing_cap"],
        Value::Null
    );
}

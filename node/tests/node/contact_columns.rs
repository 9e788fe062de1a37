//! `zajil contact delete-column`.

use serde_json::json;

use super::process::{Running, result, run, stderr};

#[test]
fn column_is_deleted_only_with_the_expected_count() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |line: &str| result(folder.path(), &Vec::from_iter(line.split(' ')));
    result("contact create +966501234561 --column City=Abha --column Size=M");
    result("contact create +966501234562");

    let unasked = run(folder.path(), &["contact", "delete-column", "City"]);
    let done = result("contact delete-column City --expect 1");

    let reason = stderr(&unasked);
    assert!(
        !unasked.status.success() && reason.contains("--expect 1"),
        "{reason}"
    );
    assert_eq!(done, json!({ "matched": 1, "changed": 1 }));
    let names = result("contact columns");
    assert_eq!(names["columns"], json!(["name", "label", "Size"]));
}

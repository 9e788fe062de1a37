//! What the tests of the console share.

use serde_json::Value;
pub(super) use zajil_tests::browser::Browser;
use zajil_tests::scenario::Scenario;

pub(super) const PERSON: &str = "+966501234567";

/// Calls the Dashboard API as the operator, and returns `data`.
pub(super) async fn api(scenario: &Scenario, method: &str, path: &str, body: Value) -> Value {
    let body = (method != "GET").then_some(body);
    let response = scenario
        .operator
        .dashboard(
            scenario.account.id,
            method.parse().expect("a method"),
            path,
            body,
        )
        .await;
    assert!(response.is_success(), "{path}: {}", response.text());
    response.data()
}

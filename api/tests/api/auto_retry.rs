//! The option `retry_declined`: its warnings, and the planned retry. It is Friday, 08:00 UTC.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::problem::code;

use crate::audiences::{GUESTS, batch, filled, preview, rows_of};
use crate::support::TestServer;

fn retrying() -> Value {
    let mut body = batch("Hi");
    body["retry_declined"] = json!(true);
    body
}

#[tokio::test(start_paused = true)]
async fn preview_warns_of_the_cost_or_an_early_end() {
    let server = TestServer::new().await;
    let earlier = filled(&server, batch("Hi"), GUESTS).await;
    let cancel = format!("/batches/{earlier}/cancel");
    server.post(&cancel, json!({})).await;
    let people = rows_of(earlier, "all");
    let mut ending = retrying();
    ending["end_at"] = json!("2027-01-15T20:00:00Z");

    for (body, expected) in [
        (batch("Hi"), [false, false]),
        (retrying(), [true, false]),
        (ending, [false, true]),
    ] {
        let shown = preview(&server, body, people.clone()).await;
        let warnings = [code::AUTO_RETRY_COSTS, code::RETRY_AFTER_END];
        let found = warnings.map(|warning| shown.has_cause(warning));
        assert_eq!(found, expected, "{}", shown.text);
    }
}

#[tokio::test(start_paused = true)]
async fn planned_retry_is_shown_until_it_is_cancelled() {
    let server = TestServer::new().await;
    let path = format!("/batches/{}", filled(&server, batch("Hi"), GUESTS).await);
    let command = async |verb: &str| server.post(&format!("{path}/{verb}"), json!({})).await;
    let change = json!({ "retry_declined": true });
    let changed = server.call("PATCH", &path, change).await;
    assert!(changed.has_cause(code::AUTO_RETRY_COSTS));
    command("seal").await;
    command("start").await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    let finished = server.get(&path).await.data();
    let at = finished["planned_retry"]["at"].as_str().unwrap();
    assert!(at.starts_with("2027-01-16T08:0"), "{at}");

    let cancelled = command("cancel").await.data();

    let planned = &cancelled["planned_retry"];
    assert_eq!(cancelled["state"], "finished");
    assert_eq!(cancelled["retry_declined"], false);
    assert_eq!(planned["at"], Value::Null);
    assert_eq!(planned["obstacle"]["code"], code::AUTO_RETRY_CANCELLED);
}

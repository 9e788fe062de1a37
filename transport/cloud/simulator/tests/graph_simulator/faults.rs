//! Tests of fault rules: refused messages, slow responses, and lost, repeated or reordered
//! statuses.

use std::time::Duration;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use zajil_graph_simulator::GraphConfig;
use zajil_graph_simulator::credentials::{ACCESS_TOKEN, phone_number_id};

use crate::common::{Graph, quick, text};

fn always(fault: Value) -> Value {
    json!([{"fault": fault, "probability": 1}])
}

fn names(statuses: &[Value]) -> Vec<String> {
    let name = |status: &Value| status["status"].as_str().unwrap().to_owned();
    statuses.iter().map(name).collect()
}

/// Sends a message under a fault. Returns its statuses and whether the recipient got it.
async fn statuses_under(fault: Value, count: usize) -> (Vec<Value>, bool) {
    let mut graph = Graph::start().await;
    graph.set_faults(always(fault)).await;
    let (status, _) = graph.send(text("+966500000001")).await;
    assert_eq!(status, StatusCode::OK);
    let statuses = graph.statuses(count).await;
    let shown = graph.ledger()[0].shown;
    graph.stop().await;
    (statuses, shown)
}

#[tokio::test]
async fn error_rule_sets_status_and_retry_after() {
    let graph = Graph::start().await;
    let error = json!({"error": {"code": 131000, "status": 503, "retry_after_s": 7}});
    graph
        .set_faults(json!([{"fault": error, "every": 2}]))
        .await;
    let path = format!("/v25.0/{}/messages", phone_number_id(0));

    let first = graph.send(text("+966500000001")).await;
    let second = graph
        .call_as(ACCESS_TOKEN, Method::POST, &path, text("+966500000001"))
        .await;

    let (status, headers, body) = second.unwrap();
    assert_eq!(
        (first.0, status),
        (StatusCode::OK, StatusCode::SERVICE_UNAVAILABLE)
    );
    assert_eq!(headers["retry-after"], "7");
    assert_eq!(body["error"]["code"], 131_000);
    graph.stop().await;
}

#[tokio::test]
async fn rule_for_first_attempts_accepts_later_ones() {
    let graph = Graph::start().await;
    let rule = json!([{"fault": {"error": {"code": 131016}}, "first_attempts": 2}]);
    graph.set_faults(rule).await;

    let mut accepted = Vec::new();
    for _ in 0..3 {
        accepted.push(graph.send(text("+966500000001")).await.0 == StatusCode::OK);
    }

    assert_eq!(accepted, [false, false, true]);
    graph.stop().await;
}

#[tokio::test]
async fn slow_response_arrives_after_the_statuses() {
    let mut graph = Graph::start().await;
    let wait = json!({"answer_slow": {"min_ms": 3_600_000, "max_ms": 3_600_000}});
    graph.set_faults(always(wait)).await;

    let path = format!("/v25.0/{}/messages", phone_number_id(0));
    let sent = graph.call_as(ACCESS_TOKEN, Method::POST, &path, text("+966500000001"));

    let statuses = tokio::select! {
        _ = sent => panic!("the response arrived"),
        statuses = graph.statuses(3) => statuses,
    };
    assert_eq!(statuses.len(), 3);
    graph.stop().await;
}

#[tokio::test]
async fn status_can_arrive_before_the_response() {
    let mut graph = Graph::start().await;
    graph.set_faults(always(json!("status_first"))).await;

    graph.send(text("+966500000001")).await;

    let webhook = graph.callback_now().expect("a webhook before the response");
    let value = &webhook.json()["entry"][0]["changes"][0]["value"];
    assert_eq!(value["statuses"][0]["status"], "sent");
    graph.stop().await;
}

#[tokio::test]
async fn doubled_statuses_arrive_twice() {
    let (statuses, _) = statuses_under(json!("statuses_doubled"), 6).await;

    let mut names = names(&statuses);
    names.sort_unstable();
    assert_eq!(
        names,
        ["delivered", "delivered", "read", "read", "sent", "sent"]
    );
}

#[tokio::test]
async fn reversed_statuses_arrive_in_reverse_order() {
    let (statuses, _) = statuses_under(json!("statuses_reversed"), 3).await;

    assert_eq!(names(&statuses), ["read", "delivered", "sent"]);
}

#[tokio::test]
async fn read_can_arrive_without_delivered() {
    let (statuses, shown) = statuses_under(json!("read_without_delivered"), 2).await;

    assert_eq!(names(&statuses), ["sent", "read"]);
    assert!(shown);
}

#[tokio::test]
async fn failure_can_arrive_after_delivery() {
    let fault = json!({"failed_after_delivered": {"code": 131026}});

    let (statuses, shown) = statuses_under(fault, 3).await;

    assert_eq!(names(&statuses), ["sent", "delivered", "failed"]);
    assert_eq!(statuses[2]["errors"][0]["code"], 131_026);
    assert!(shown);
}

#[tokio::test]
async fn accepted_message_can_fail_later() {
    let (statuses, shown) = statuses_under(json!({"failed": {"code": 131026}}), 1).await;

    assert_eq!(names(&statuses), ["failed"]);
    assert!(!shown);
}

#[tokio::test]
async fn held_message_is_dropped() {
    let (statuses, shown) = statuses_under(json!("held_then_dropped"), 1).await;

    assert_eq!(statuses[0]["errors"][0]["code"], 132_015);
    assert!(!shown);
}

#[tokio::test]
async fn hidden_number_is_replaced_by_user_id() {
    let (statuses, _) = statuses_under(json!("number_hidden"), 3).await;

    for status in &statuses {
        assert!(status.get("recipient_id").is_none());
        assert!(status["recipient_user_id"].is_string());
    }
}

#[tokio::test]
async fn lost_statuses_never_arrive() {
    let mut graph = Graph::start().await;
    let rule = json!([{"fault": "statuses_lost", "recipients": ["0001"]}]);
    graph.set_faults(rule).await;

    graph.send(text("+966500000001")).await;
    graph.clock.advance(Duration::from_secs(60));
    graph.send(text("+966500000002")).await;

    let statuses = graph.statuses(3).await;
    assert!(
        statuses
            .iter()
            .all(|status| status["recipient_id"] == "966500000002")
    );
    assert!(graph.ledger()[0].shown);
    graph.stop().await;
}

#[tokio::test]
async fn random_faults_depend_on_seed_and_message() {
    let mut outcomes = Vec::new();
    for seed in [1, 1, 2] {
        let graph = Graph::with_config(GraphConfig {
            seed,
            script: quick(),
            ..GraphConfig::default()
        })
        .await;
        graph
            .set_faults(json!([{"fault": {"error": {"code": 131000}}, "probability": 0.5}]))
            .await;
        let mut outcome = Vec::new();
        for person in 0..40 {
            let answer = graph.send(text(&format!("+9665000000{person:02}"))).await;
            outcome.push(answer.0 == StatusCode::OK);
        }
        outcomes.push(outcome);
        graph.stop().await;
    }

    assert_eq!(outcomes[0], outcomes[1]);
    assert_ne!(outcomes[0], outcomes[2]);
}

#[tokio::test]
async fn invalid_fault_rules_are_rejected() {
    let graph = Graph::start().await;

    let typing_error = json!([{"fault": "answer_lost", "sharre": 0.1}]);
    let (status, answer) = graph
        .call(Method::PUT, "/simulator/faults", typing_error)
        .await;
    let endless = json!([{"fault": "answer_lost"}]);
    let (unconditional, _) = graph.call(Method::PUT, "/simulator/faults", endless).await;

    assert_eq!(
        (status, unconditional),
        (StatusCode::BAD_REQUEST, StatusCode::BAD_REQUEST)
    );
    assert!(
        answer["error"].as_str().unwrap().contains("`sharre`"),
        "{answer}"
    );
    graph.stop().await;
}

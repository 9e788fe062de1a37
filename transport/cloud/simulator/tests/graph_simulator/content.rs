//! Tests that invalid message content and template parameters are refused.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::phone_number_id;

use crate::common::Graph;

async fn code(graph: &Graph, kind: &str, content: Value) -> u64 {
    let message = json!({
        "messaging_product": "whatsapp",
        "to": "+966501234567",
        "type": kind,
        kind: content,
    });
    let (status, answer) = graph.send(message).await;
    if status == StatusCode::OK {
        return 0;
    }
    answer["error"]["code"].as_u64().unwrap()
}

fn row(id: usize) -> Value {
    json!({"id": id.to_string(), "title": "Row"})
}

fn list(rows: usize) -> Value {
    let rows: Vec<Value> = (0..rows).map(row).collect();
    json!({
        "type": "list",
        "body": {"text": "Choose"},
        "action": {"button": "Open", "sections": [{"title": "All", "rows": rows}]},
    })
}

fn buttons(count: usize, title: &str) -> Value {
    let button =
        |id: usize| json!({"type": "reply", "reply": {"id": id.to_string(), "title": title}});
    let buttons: Vec<Value> = (0..count).map(button).collect();
    json!({"type": "button", "body": {"text": "Choose"}, "action": {"buttons": buttons}})
}

#[tokio::test]
async fn every_kind_is_accepted_up_to_its_limits() {
    let graph = Graph::start().await;
    let cases = [
        ("text", json!({"body": "ب".repeat(4_096)}), 0),
        ("text", json!({"body": "ب".repeat(4_097)}), 131_009),
        ("text", json!({"body": ""}), 131_008),
        (
            "image",
            json!({"link": "https://shop.example/a.png", "caption": "A"}),
            0,
        ),
        (
            "image",
            json!({"id": "1", "link": "https://shop.example/a.png"}),
            131_009,
        ),
        (
            "document",
            json!({"id": "1", "caption": "c".repeat(1_025)}),
            131_009,
        ),
        ("audio", json!({"id": "1", "voice": true}), 100),
        ("sticker", json!({}), 131_009),
        (
            "location",
            json!({"latitude": "24.7", "longitude": 46.7}),
            0,
        ),
        (
            "location",
            json!({"latitude": 91, "longitude": 46.7}),
            131_009,
        ),
        ("contacts", json!([{"name": {"formatted_name": "Noor"}}]), 0),
        ("contacts", json!([]), 131_009),
        (
            "reaction",
            json!({"message_id": "wamid.A", "emoji": "👍"}),
            0,
        ),
        ("reaction", json!({"message_id": "wamid.A"}), 131_008),
        ("interactive", buttons(3, "Yes"), 0),
        ("interactive", buttons(4, "Yes"), 131_009),
        ("interactive", buttons(1, &"t".repeat(21)), 131_009),
        ("interactive", list(10), 0),
        ("interactive", list(11), 131_009),
        ("poll", json!({"name": "Lunch?"}), 131_051),
    ];

    for (kind, content, expected) in cases {
        let code = code(&graph, kind, content.clone()).await;
        assert_eq!(code, expected, "{kind} {content:.200}");
    }
    graph.stop().await;
}

fn template(name: &str, language: &str, body: &[&str]) -> Value {
    let text = |text: &&str| json!({"type": "text", "text": text});
    let parameters: Vec<Value> = body.iter().map(text).collect();
    json!({
        "name": name,
        "language": {"code": language},
        "components": [{"type": "body", "parameters": parameters}],
    })
}

#[tokio::test]
async fn template_is_checked_against_its_definition() {
    let graph = Graph::start().await;
    let cases = [
        (template("autumn_offer", "en_US", &["Noor", "10%"]), 0),
        (template("autumn_offer", "en_US", &["Noor"]), 132_000),
        (template("autumn_offer", "ar", &["Noor", "10%"]), 132_001),
        (template("appointment", "ar", &["نور", "الأحد"]), 0),
        (template("flash_sale", "en_US", &["Tea"]), 132_015),
        (template("new_catalogue", "en_US", &[]), 132_012),
        (template("login_code", "en_US", &["123456"]), 131_008),
        (template("parcel_shipped", "en_US", &["Noor", "17"]), 100),
        (
            template("autumn_offer", "en_US", &["Noor", "10%\n"]),
            132_018,
        ),
        (template("shop_opening", "en_US", &["Friday"]), 132_012),
        (template("new_dresses", "en_US", &[]), 132_012),
    ];

    for (content, expected) in cases {
        let code = code(&graph, "template", content.clone()).await;
        assert_eq!(code, expected, "{content}");
    }
    graph.stop().await;
}

#[tokio::test]
async fn named_parameters_and_url_button_are_accepted() {
    let graph = Graph::start().await;
    let content = json!({
        "name": "parcel_shipped",
        "language": {"code": "en_US"},
        "components": [
            {"type": "body", "parameters": [
                {"type": "text", "parameter_name": "parcel", "text": "17"},
                {"type": "text", "parameter_name": "customer_name", "text": "Noor"},
            ]},
            {"type": "button", "sub_type": "url", "index": "0", "parameters": [
                {"type": "text", "text": "17"},
            ]},
        ],
    });

    assert_eq!(code(&graph, "template", content).await, 0);
    assert_eq!(
        graph.ledger()[0].template.as_deref(),
        Some("parcel_shipped")
    );
    graph.stop().await;
}

#[tokio::test]
async fn read_mark_is_not_a_message() {
    let graph = Graph::start().await;
    let path = format!("/v25.0/{}/messages", phone_number_id(0));
    let mark = json!({
        "messaging_product": "whatsapp",
        "status": "read",
        "message_id": "wamid.A",
        "typing_indicator": {"type": "text"},
    });

    let (status, answer) = graph.call(Method::POST, &path, mark).await;

    assert_eq!((status, answer), (StatusCode::OK, json!({"success": true})));
    assert!(graph.ledger().is_empty());
    graph.stop().await;
}

#[tokio::test]
async fn content_in_a_string_is_checked_like_an_object() {
    let graph = Graph::start().await;

    for (count, expected) in [(3, 0), (4, 131_009)] {
        let content = json!(buttons(count, "Yes").to_string());
        assert_eq!(code(&graph, "interactive", content).await, expected);
    }
    graph.stop().await;
}

#[tokio::test]
async fn direct_send_is_billed_by_its_category() {
    let graph = Graph::start().await;

    for category in ["utility", "AUTHENTICATION", "marketing", "service"] {
        let message = json!({ "messaging_product": "whatsapp", "to": "+966501234567",
            "text": { "body": "Hello" }, "category": category, "ttl_seconds": 60 });
        graph.send(message).await;
    }

    let lines = graph.ledger().into_iter();
    assert_eq!(
        json!(Vec::from_iter(lines.map(|line| (line.billed, line.code)))),
        json!([
            ["utility", 0],
            ["authentication", 0],
            [null, 100],
            [null, 100]
        ])
    );
    graph.stop().await;
}

//! Tests of changes to templates, and of the values that Meta refuses in them.

use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::WABA_ID;

use crate::common::{Graph, text};

async fn error_code(graph: &Graph, name: &str, components: Value) -> Option<u64> {
    let mut message = text("+966500000001");
    message["type"] = json!("template");
    message["template"] =
        json!({"name": name, "language": {"code": "en_US"}, "components": components});
    graph.send(message).await.1["error"]["code"].as_u64()
}

#[tokio::test]
async fn each_change_is_announced_and_listed() {
    let mut graph = Graph::start().await;
    let components = json!([{"type": "BODY", "text": "Hello"}]);
    let change = json!({
        "name": "parcel_shipped", "components": components, "category": "MARKETING", "status": "LOCKED",
    });

    graph.control(Method::POST, "template", change).await;

    for field in [
        "message_template_components_update",
        "template_category_update",
        "message_template_status_update",
    ] {
        let (announced, value) = graph.change().await;
        assert_eq!(
            (&*announced, &value["message_template_language"]),
            (field, &json!("en-US"))
        );
    }
    let path = format!("/v25.0/{WABA_ID}/message_templates?name=parcel");
    let listed = &graph.call(Method::GET, &path, Value::Null).await.1["data"][0];
    assert_eq!(
        [&listed["category"], &listed["status"]],
        ["MARKETING", "APPROVED"]
    );
    assert_eq!(listed["components"], components);
    graph.stop().await;
}

#[tokio::test]
async fn long_texts_broken_urls_and_unknown_files_are_refused() {
    let graph = Graph::start().await;
    let parcel = |name: &str, url: &str| {
        json!([
            {"type": "body", "parameters": [
                {"type": "text", "parameter_name": "customer_name", "text": name},
                {"type": "text", "parameter_name": "parcel", "text": "7"},
            ]},
            {"type": "button", "index": 0, "parameters": [{"type": "text", "text": url}]},
        ])
    };
    let picture =
        json!([{"type": "header", "parameters": [{"type": "image", "image": {"id": "7"}}]}]);

    for (name, components, code) in [
        ("parcel_shipped", parcel("Sara", "a%20b"), None),
        (
            "parcel_shipped",
            parcel(&"a".repeat(1_000), "a"),
            Some(132_005),
        ),
        ("parcel_shipped", parcel("Sara", "a b"), Some(100)),
        ("new_catalogue", picture, Some(100)),
    ] {
        assert_eq!(error_code(&graph, name, components).await, code);
    }
    graph.stop().await;
}

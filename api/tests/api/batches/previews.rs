//! Tests that a preview shows what the person will get, and that uploads give the same warnings.

use serde_json::{Value, json};

use crate::batches::audiences::batch;
use crate::lists::{preview, send};
use crate::people::moves::announce_move;
use crate::support::{TestResponse, TestServer};

const ORDERS: &str = "phone,link\n+966501110001,https://shop.example/o/4711\n\
                      +966501110002,https://other.example/o/4712\n";

/// Starts a server with the template `track`, whose button leads to an order.
async fn server_with_link_button() -> TestServer {
    let server = TestServer::new().await;
    let button = json!({ "type": "URL", "text": "Track", "url": "https://shop.example/o/{{1}}" });
    let template = json!({
        "instance": "my-instance", "name": "track", "language": "en", "category": "UTILITY",
        "components": [
            { "type": "BODY", "text": "Your order has left." },
            { "type": "BUTTONS", "buttons": [button] },
        ],
        "examples": { "button.0": "7" },
    });
    let created = server.post("/channel-templates", template).await;
    assert_eq!(created.status, 201, "{}", created.text);
    server
}

/// Returns both ways to give the button a value: as a parameter, and in Meta's format.
fn button_values(value: &str) -> [Value; 2] {
    let parameters = json!([{ "type": "TEXT", "text": value }]);
    let button =
        json!({ "type": "BUTTON", "sub_type": "URL", "index": "0", "parameters": parameters });
    [
        json!({ "name": "track", "parameters": { "button.0": value } }),
        json!({ "name": "track", "components": [button] }),
    ]
}

fn batch_of(template: &Value) -> Value {
    json!({ "name": "b", "instance": "my-instance", "channel_template": template })
}

/// Returns the responses to a preview and to an upload of a list.
async fn preview_and_upload(server: &TestServer, new: &Value, list: &str) -> [TestResponse; 2] {
    let created = server.post("/batches", new.clone()).await;
    let path = format!("/batches/{}/recipients", created.data()["id"]);
    let shown = preview(server, new, list.as_bytes()).await;
    [
        shown,
        send(server, &path, "text/csv", list.to_owned()).await,
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn whole_link_in_a_row_is_shortened_or_refused() {
    let server = server_with_link_button().await;
    for template in button_values("{{link}}") {
        let shown = preview(&server, &batch_of(&template), ORDERS.as_bytes()).await;

        let button = json!({ "label": "Track", "link": "https://shop.example/o/4711" });
        assert_eq!(shown.data()["samples"][0]["buttons"], json!([button]));
        assert_eq!(shown.data()["counts"]["refused"], 1);
        assert!(shown.has_cause("button_link_foreign"), "{}", shown.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn whole_link_in_a_single_message_is_shortened_or_refused() {
    let server = server_with_link_button().await;
    let post = async |mut message: Value| {
        message["instance"] = json!("my-instance");
        message["recipient"] = json!("+966501110001");
        server.post("/messages/send-template", message).await
    };
    for message in button_values("https://shop.example/o/4711") {
        let id = post(message).await.data()["message_id"].take();

        let sent = server.get(&format!("/messages/{id}")).await.data();
        assert_eq!(
            sent["payload"]["components"][0]["parameters"][0]["text"],
            "4711"
        );
    }
    for message in button_values("https://other.example/o/4711") {
        let refused = post(message).await;

        assert_eq!(refused.status, 422);
        assert!(refused.has_cause("button_link_foreign"), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn components_in_capitals_fill_the_sample() {
    let server = TestServer::new().await;
    let body = json!({ "type": "BODY", "parameters": [{ "type": "TEXT", "text": "{{order}}" }] });
    let new = batch_of(&json!({ "name": "order_update", "components": [body] }));

    let shown = preview(&server, &new, b"phone,order\n+966501110001,A-7\n").await;

    let text = &shown.data()["samples"][0]["text"];
    assert_eq!(text, "Your order A-7 is on its way.");
}

#[tokio::test(flavor = "multi_thread")]
async fn header_link_is_shown_and_doubted_if_it_is_no_picture() {
    let server = TestServer::new().await;
    let new = batch_of(&json!({ "name": "new_catalogue", "parameters": { "header": "{{file}}" } }));
    let list = "phone,file\n+966501110001,https://shop.example/a.jpg\n\
                +966501110002,https://shop.example/a.pdf\n";

    let responses = preview_and_upload(&server, &new, list).await;

    let file = json!({ "kind": "image", "link": "https://shop.example/a.jpg", "stored": null });
    assert_eq!(responses[0].data()["samples"][0]["files"], json!([file]));
    for response in responses {
        let expected = json!({ "rows": "1", "links": "https://shop.example/a.pdf" });
        assert_eq!(response.cause("header_link_doubted")["values"], expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn default_without_any_column_is_pointed_out() {
    let server = TestServer::new().await;
    let list = "phone,First Name\n+966501110001,Sara\n";
    crate::batches::audiences::join_group(&server, "+966501110001", "Sara", 5).await;
    let new = batch("Hi {{first name|friend}}");
    let id = server.post("/batches", new.clone()).await.data()["id"].take();
    let mut with_variable = batch("Hi {{city|there}}");
    with_variable["template_variables"] = json!({ "city": "Abha" });
    let with_quick_reply =
        batch_of(&json!({ "name": "autumn_offer", "parameters": { "1": "you", "2": "half" } }));

    let path = format!("/batches/{id}/audience");
    let copied = server.post(&path, json!({ "group_id": 5 })).await;

    let warning = copied.cause("default_hides_column");
    assert_eq!(warning["values"]["name"], "first name");
    for filled in [new, with_variable, with_quick_reply] {
        let shown = preview(&server, &filled, list.as_bytes()).await;
        assert_eq!(shown.data()["counts"]["taken"], 1);
        assert!(!shown.has_cause("default_hides_column"), "{filled}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_duplicates_with_another_text_cause_a_warning() {
    let server = TestServer::new().await;
    let list =
        "phone,child,note\n+966501110001,Lina,a\n+966501110001,Lina,b\n+966501110001,Adam,a\n";

    for response in preview_and_upload(&server, &batch("For {{child}}"), list).await {
        let expected = json!({ "rows": "1", "lines": "4" });
        assert_eq!(response.cause("duplicates_differ")["values"], expected);
    }
}

#[tokio::test(start_paused = true)]
async fn person_who_has_moved_is_named_with_their_present_number() {
    let server = TestServer::new().await;
    let phone = |last: u64| json!({ "phone": 966_501_110_000 + last });
    let with_id = |last: u64, user| json!({ "phone": 966_501_110_000 + last, "user": user });
    // The first person moves twice, the second moves back, and the third only gets a new user id.
    announce_move(&server, phone(1), phone(7), 50).await;
    announce_move(&server, phone(7), with_id(8, "SA.8"), 40).await;
    announce_move(&server, phone(2), phone(9), 30).await;
    announce_move(&server, phone(9), phone(2), 20).await;
    announce_move(&server, with_id(3, "SA.3"), with_id(3, "SA.4"), 10).await;
    let list = "phone\n+966501110001\n+966501110002\n+966501110003\n+966551110001\n";

    let responses = preview_and_upload(&server, &batch("Hi"), list).await;

    for response in responses {
        let expected = json!({ "rows": "1", "numbers": "+966501110001 → +966501110008" });
        assert_eq!(response.cause("people_moved")["values"], expected);
    }
    let moved_to = async || server.get("/people/+966501110001").await.data()["moved_to"].take();
    assert_eq!(moved_to().await, "+966501110008");
    server.delete("/people/+966501110008").await;
    assert_ne!(moved_to().await, "+966501110008");
}

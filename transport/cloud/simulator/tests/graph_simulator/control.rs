//! Tests of the control routes: inbound messages, and events of templates and the account.

use http::{Method, StatusCode};
use serde_json::json;

use crate::common::{Graph, text};

#[tokio::test]
async fn inbound_text_sends_a_callback() {
    let mut graph = Graph::start().await;
    let inbound = json!({"from": "+966500000001", "text": "STOP", "reply_to": "wamid.A"});

    let answer = graph.control(Method::POST, "inbound", inbound).await;

    let (field, value) = graph.change().await;
    let message = &value["messages"][0];
    assert_eq!(field, "messages");
    assert_eq!(message["id"], answer["id"]);
    assert_eq!(message["text"]["body"], "STOP");
    assert_eq!(message["from"], "966500000001");
    assert_eq!(message["from_user_id"], value["contacts"][0]["user_id"]);
    assert_eq!(message["context"]["id"], "wamid.A");
    graph.stop().await;
}

#[tokio::test]
async fn quote_has_the_form_of_id_that_is_asked_for() {
    let by_phone = "wamid.HBgMOTY2NTAxMjM0NTY3FQIAERgSMEExQjJDM0Q0RTVGNjA3MTgyAA==";
    let by_user = "wamid.HBgTU0EuMTAyMDMwNDA1MDYwNzA4MBUUABEYEjBBMUIyQzNENEU1RjYwNzE4MgA=";
    let mut graph = Graph::start().await;

    for (given, form, expected) in [(by_phone, "user_id", by_user), (by_user, "phone", by_phone)] {
        let inbound = json!({"from": "+966501234567", "user_id": "SA.1020304050607080",
            "text": "9", "reply_to": given, "ids_with": form});
        graph.control(Method::POST, "inbound", inbound).await;

        let (_, value) = graph.change().await;
        assert_eq!(value["messages"][0]["context"]["id"], expected);
    }
    graph.stop().await;
}

#[tokio::test]
async fn inbound_messages_have_the_format_of_meta() {
    let mut graph = Graph::start().await;
    let cases = [
        (
            json!({"message": {"type": "unsupported", "errors": []}}),
            "/type",
            "unsupported",
        ),
        (
            json!({"button": {"payload": "stop", "text": "Stop offers"}}),
            "/button/payload",
            "stop",
        ),
        (
            json!({"list_reply": {"id": "a", "title": "A"}}),
            "/interactive/list_reply/id",
            "a",
        ),
        (
            json!({"button_reply": {"id": "b", "title": "B"}}),
            "/interactive/button_reply/id",
            "b",
        ),
        (
            json!({"reaction": {"message_id": "wamid.A", "emoji": "👍"}}),
            "/reaction/emoji",
            "👍",
        ),
    ];

    for (mut inbound, place, expected) in cases {
        inbound["from"] = json!("+966500000001");
        graph.control(Method::POST, "inbound", inbound).await;
        let (_, value) = graph.change().await;
        assert_eq!(
            value["messages"][0].pointer(place),
            Some(&json!(expected)),
            "{place}"
        );
    }
    graph.stop().await;
}

#[tokio::test]
async fn sender_without_number_has_a_user_id() {
    let mut graph = Graph::start().await;
    let inbound = json!({
        "from": "+966500000001",
        "user_id": "SA.1234567890",
        "without_number": true,
        "text": "Hello",
    });
    graph.control(Method::POST, "inbound", inbound).await;

    let (_, value) = graph.change().await;

    assert!(value["messages"][0].get("from").is_none());
    assert_eq!(value["messages"][0]["from_user_id"], "SA.1234567890");
    assert!(value["contacts"][0].get("wa_id").is_none());
    graph.stop().await;
}

#[tokio::test]
async fn inbound_message_requires_exactly_one_content() {
    let graph = Graph::start().await;
    let both = json!({"from": "+966500000001", "text": "A", "button": {"payload": "a"}});
    let unknown = json!({"from": "+966500000001", "txt": "A"});

    let (none, _) = graph.call(Method::POST, "/simulator/inbound", both).await;
    let (status, answer) = graph
        .call(Method::POST, "/simulator/inbound", unknown)
        .await;

    assert_eq!(
        (none, status),
        (StatusCode::BAD_REQUEST, StatusCode::BAD_REQUEST)
    );
    assert!(
        answer["error"].as_str().unwrap().contains("`txt`"),
        "{answer}"
    );
    graph.stop().await;
}

#[tokio::test]
async fn preference_sends_a_callback() {
    let mut graph = Graph::start().await;
    let stop = json!({"from": "+966500000001", "value": "stop"});

    graph.control(Method::POST, "preferences", stop).await;

    let (field, value) = graph.change().await;
    let preference = &value["user_preferences"][0];
    assert_eq!(field, "user_preferences");
    assert_eq!(preference["value"], "stop");
    assert_eq!(preference["wa_id"], "966500000001");
    graph.stop().await;
}

#[tokio::test]
async fn paused_template_sends_a_callback_and_refuses_messages() {
    let mut graph = Graph::start().await;
    let pause = json!({"name": "appointment", "status": "PAUSED"});
    let mut message = text("+966500000001");
    message["type"] = json!("template");
    message["template"] = json!({"name": "appointment", "language": {"code": "ar"}});

    graph.control(Method::POST, "template", pause).await;

    let (field, value) = graph.change().await;
    let (_, refused) = graph.send(message).await;
    assert_eq!(field, "message_template_status_update");
    assert_eq!(value["event"], "PAUSED");
    assert_eq!(refused["error"]["code"], 132_015);
    graph.stop().await;
}

#[tokio::test]
async fn account_restriction_sends_a_callback() {
    let mut graph = Graph::start().await;
    let restriction = json!({"restriction": "RESTRICTED_BIZ_INITIATED_MESSAGING", "for_s": 60});

    graph.control(Method::POST, "account", restriction).await;

    let (field, value) = graph.change().await;
    assert_eq!(field, "account_update");
    assert_eq!(value["event"], "ACCOUNT_RESTRICTION");
    assert!(value["restriction_info"][0]["expiration"].is_i64());
    graph.stop().await;
}

#[tokio::test]
async fn any_event_can_be_sent() {
    let mut graph = Graph::start().await;
    let event = json!({"field": "business_capability_update", "value": {"limit": 250}});

    graph.control(Method::POST, "event", event).await;

    let (field, value) = graph.change().await;
    assert_eq!(field, "business_capability_update");
    assert_eq!(value["limit"], 250);
    graph.stop().await;
}

#[tokio::test]
async fn receiver_is_verified_by_challenge() {
    let graph = Graph::start().await;

    let answer = graph.control(Method::POST, "verify", json!({})).await;

    assert_eq!(answer["success"], true);
    graph.stop().await;
}

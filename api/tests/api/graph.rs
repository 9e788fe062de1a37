//! Tests of sends in Meta's format: access, errors, ids and read marks.

use serde_json::{Value, json};
use zajil_actors::directory::Permission;
use zajil_model::problem;

use crate::people::receive;
use crate::support::{self, TestResponse, TestServer, request};

pub(crate) mod lookups;
pub(crate) mod webhooks;
pub(crate) mod window;

const PATH: &str = "/graph/v23.0/my-instance/messages";

pub(crate) fn signed(method: &str, path: &str, key: &str) -> http::request::Builder {
    request(method, path).header("authorization", format!("Bearer {key}"))
}

pub(crate) async fn call(
    server: &TestServer,
    request: http::request::Builder,
    body: &Value,
) -> TestResponse {
    server
        .send(request.body(support::json(body)).unwrap())
        .await
}

pub(crate) async fn post(server: &TestServer, body: &Value) -> TestResponse {
    call(server, signed("POST", PATH, &server.key), body).await
}

fn text() -> Value {
    json!({ "messaging_product": "whatsapp", "to": "966501234567", "text": { "body": "Hi" } })
}

fn with(mut body: Value, name: &str, value: Value) -> Value {
    body[name] = value;
    body
}

fn reaction(id: &str) -> Value {
    json!({ "messaging_product": "whatsapp", "to": "966501234567", "type": "reaction",
        "reaction": { "message_id": id, "emoji": "👍" } })
}

fn read_mark(id: &str) -> Value {
    json!({ "messaging_product": "whatsapp", "status": "read", "message_id": id })
}

fn typing(id: &str) -> Value {
    with(read_mark(id), "typing_indicator", json!({ "type": "text" }))
}

pub(crate) fn id_of(sent: &TestResponse) -> String {
    assert_eq!(sent.status, 200, "{}", sent.text);
    sent.json()["messages"][0]["id"]
        .as_str()
        .unwrap()
        .to_owned()
}

pub(crate) fn refusal(response: &TestResponse) -> (u16, u64) {
    (
        response.status.as_u16(),
        response.json()["error"]["code"]
            .as_u64()
            .unwrap_or_default(),
    )
}

async fn stored(server: &TestServer, sent: &TestResponse) -> Value {
    server
        .get(&id_of(sent).replace("wamid.zajil.", "/messages/"))
        .await
        .data()
}

async fn inbound_id(server: &TestServer) -> String {
    receive(server, json!({ "phone": 966_501_234_567_u64 }), "Question").await;
    let list = server.get("/messages/inbound").await.data();
    format!("wamid.zajil.{}", list["data"][0]["id"])
}

#[tokio::test(flavor = "multi_thread")]
async fn message_is_stored_with_its_callback_data() {
    let server = TestServer::new().await;
    let data = json!(" é".repeat(256));

    let sent = post(
        &server,
        &with(text(), "biz_opaque_callback_data", data.clone()),
    )
    .await;

    let expected = json!({ "messaging_product": "whatsapp", "messages": [{ "id": id_of(&sent) }],
        "contacts": [{ "input": "966501234567", "wa_id": "966501234567" }] });
    assert_eq!(sent.json(), expected);
    assert!(sent.headers.contains_key("x-ratelimit-remaining"));
    assert_eq!(stored(&server, &sent).await["client_ref"], data);
}

#[tokio::test(flavor = "multi_thread")]
async fn recipients_are_read_as_meta_reports_them() {
    let server = TestServer::new().await;
    for (written, address) in [
        (json!("5215512340000"), "+5215512340000"),
        (json!(557_588_250_000_u64), "+557588250000"),
        (json!("+966 50-123-4567"), "+966501234567"),
        (json!("00966501234567"), "+966501234567"),
    ] {
        let sent = post(&server, &with(text(), "to", written)).await;
        assert_eq!(stored(&server, &sent).await["recipient_number"], address);
    }

    let user = with(
        with(text(), "to", Value::Null),
        "recipient",
        json!("SA.4711"),
    );
    let refused = post(&server, &user).await.text;
    assert!(
        refused.contains(&problem::simulator_needs_phone().to_string()),
        "{refused}"
    );
}

#[tokio::test(start_paused = true)]
async fn keys_quotas_and_paths_are_checked_with_codes_of_meta() {
    let server = TestServer::new().await;
    let reader = server
        .new_key(server.account, &[Permission::ReadMessages])
        .await;
    let small = json!({ "name": "small", "permissions": ["send_message"], "rate_limit": 1 });
    let small = server.dashboard("POST", "/api-keys", small).await.data();
    let small = small["key"].as_str().unwrap();
    let (key, (_, other)) = (&server.key, server.other_account().await);

    for (request, expected) in [
        (
            request("POST", &format!("{PATH}?access_token={key}")),
            (200, 0),
        ),
        (
            signed("POST", "/graph//my-instance/messages/", key),
            (200, 0),
        ),
        (request("POST", PATH), (401, 190)),
        (signed("POST", PATH, support::OPERATOR), (401, 190)),
        (signed("POST", PATH, &reader), (403, 10)),
        (signed("POST", PATH, &other), (400, 100)),
        (signed("POST", PATH, small), (200, 0)),
        (signed("POST", PATH, small), (429, 130_429)),
        (signed("PUT", PATH, key), (400, 2_500)),
        (
            signed("POST", "/graph/v23.0/my-instance/flows", key),
            (400, 2_500),
        ),
        (signed("GET", "/integration/v1/messages", key), (401, 0)),
    ] {
        let response = call(&server, request, &text()).await;
        assert_eq!(refusal(&response), expected, "{}", response.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_and_unknown_fields_are_refused_by_name() {
    let server = TestServer::new().await;
    for (name, value, named) in [
        ("messaging_product", json!("sms"), "messaging product"),
        (
            "to",
            json!("0501234567"),
            &*problem::phone_leading_zero().to_string(),
        ),
        (
            "type",
            json!("reaction"),
            &*problem::required().in_field("reaction").to_string(),
        ),
        ("biz_opaque_callback_data", json!("x".repeat(513)), "512"),
        ("recipient_identity_key_hash", json!("x"), "identity_key"),
    ] {
        let refused = post(&server, &with(text(), name, value)).await;

        assert_eq!(refusal(&refused), (400, 100), "{name}");
        let error = refused.json()["error"].take();
        let details = error["error_data"]["details"].as_str().unwrap();
        assert!(details.contains(named), "{details}");
        assert_eq!(
            error["fbtrace_id"],
            refused.headers["x-request-id"].to_str().unwrap()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_request_gets_its_id_but_no_erased_number() {
    let server = TestServer::new().await;
    let keyed = || signed("POST", PATH, &server.key).header("idempotency-key", "once");

    let first = call(&server, keyed(), &text()).await;
    assert_eq!(call(&server, keyed(), &text()).await.text, first.text);
    let erased = server.delete("/people/+966501234567").await;
    assert!(erased.status.is_success(), "{}", erased.text);
    let last = call(&server, keyed(), &text()).await;

    assert_eq!(id_of(&last), id_of(&first));
    assert!(!last.text.contains("966501234567"), "{}", last.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn ids_name_messages_of_their_own_number_only() {
    let server = TestServer::new().await;
    let (_, other) = server.other_account().await;
    let sent = post(&server, &text()).await;
    let own_key = stored(&server, &sent).await["message_key"].take();
    let inbound_key =
        json!({ "remoteJid": own_key["remoteJid"], "fromMe": false, "id": "Question" });

    for (id, key) in [
        (id_of(&sent), own_key),
        (inbound_id(&server).await, inbound_key),
    ] {
        let reacted = post(&server, &reaction(&id)).await;
        assert_eq!(
            stored(&server, &reacted).await["payload"]["message_key"],
            key
        );
        let quote = with(text(), "context", json!({ "message_id": id }));
        for body in [quote, reaction(&id), read_mark(&id)] {
            assert_eq!(post(&server, &body).await.status, 200, "{body}");
            let theirs = signed("POST", "/graph/v23.0/theirs/messages", &other);
            assert_eq!(refusal(&call(&server, theirs, &body).await), (400, 100));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn opt_out_stops_messages_and_typing() {
    let server = TestServer::new().await;
    let id = inbound_id(&server).await;
    assert_eq!(
        post(&server, &typing(&id)).await.json(),
        json!({ "success": true })
    );

    let opt_out = json!({ "phone_number": "+966501234567" });
    assert_eq!(server.post("/suppressions", opt_out).await.status, 201);

    for body in [text(), reaction(&id), typing(&id)] {
        assert_eq!(refusal(&post(&server, &body).await), (400, 131_050));
    }
    assert_eq!(
        refusal(&post(&server, &typing("Question")).await),
        (400, 100)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn old_ivorian_number_can_be_answered_and_opted_out() {
    let server = TestServer::new().await;
    let answer = with(text(), "to", json!("22507123456"));

    let sent = post(&server, &answer).await;
    assert_eq!(
        stored(&server, &sent).await["recipient_number"],
        "+22507123456"
    );
    for (number, status) in [("+22507123456", 201), ("+225071234567", 422)] {
        let opt_out = json!({ "phone_number": number });
        assert_eq!(server.post("/suppressions", opt_out).await.status, status);
    }

    assert_eq!(refusal(&post(&server, &answer).await), (400, 131_050));
}

#[tokio::test(flavor = "multi_thread")]
async fn content_in_a_string_is_translated_too() {
    let server = TestServer::new().await;

    let sent = post(&server, &with(text(), "text", json!(r#"{"body":"Hi"}"#))).await;

    assert_eq!(stored(&server, &sent).await["payload"]["content"], "Hi");
}

#[tokio::test(flavor = "multi_thread")]
async fn read_mark_may_name_the_account_to_bill() {
    let server = TestServer::new().await;
    let mark = read_mark(&inbound_id(&server).await);

    let marked = post(&server, &with(mark, "messaging_account_id", json!("7"))).await;

    assert_eq!(marked.json(), json!({ "success": true }));
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_url_beside_the_text_is_accepted() {
    let server = TestServer::new().await;

    let sent = post(&server, &with(text(), "preview_url", json!(false))).await;

    assert_eq!(sent.status, 200, "{}", sent.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn marketing_path_takes_only_templates() {
    let server = TestServer::new().await;
    let path = PATH.replace("messages", "marketing_messages");

    let refused = call(&server, signed("POST", &path, &server.key), &text()).await;

    let why = zajil_model::problem::marketing_path_needs_template().to_string();
    assert!(refused.text.contains(&why), "{}", refused.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn time_of_sending_is_not_passed_on() {
    let server = TestServer::new().await;

    let refused = post(&server, &with(text(), "send_at", json!("2999-01-20"))).await;

    assert_eq!(refused.status, 400);
    assert!(refused.text.contains("at once"), "{}", refused.text);
}

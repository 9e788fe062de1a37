//! Tests of requests that send messages: responses, errors and idempotency keys.

use axum::body::Body;
use serde_json::{Value, json};

use crate::support::{TestResponse, TestServer, request, text};

#[tokio::test(flavor = "multi_thread")]
async fn text_gets_the_released_response() {
    let server = TestServer::new().await;

    let answer = server
        .post("/messages/send", text("Hello from our API!"))
        .await;
    let data = answer.data();

    assert_eq!(answer.status, 201, "{}", answer.text);
    assert!(data["message_id"].as_u64().unwrap() < 1 << 53);
    assert_eq!(data["status"], "pending");
    assert_eq!(data["recipient"], "+966501234567");
    assert_eq!(data["message_type"], "text");
    assert_eq!(data["instance"]["name"], "my-instance");
    let queued_at = data["queued_at"].as_str().unwrap();
    assert!(
        queued_at.ends_with('Z') && queued_at.len() == 27,
        "{queued_at}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn instance_is_found_by_id_and_name() {
    let server = TestServer::new().await;
    let id = server.get("/instances").await.data()[0]["id"].clone();

    for instance in [
        id.clone(),
        Value::String(id.to_string()),
        json!("my-instance"),
    ] {
        let mut body = text("Hello");
        body["instance"] = instance;
        assert_eq!(server.post("/messages/send", body).await.status, 201);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_message_are_reported_at_once() {
    let server = TestServer::new().await;
    let body = json!({
        "instance": "nowhere", "recipient": 966_501_234_567_u64, "contact_id": 5, "content": "",
        "message_type": "image", "priority": "urgent", "ttl": 5, "send_at": "tomorrow",
        "on_ambiguous": 1, "client_ref": "x".repeat(129), "delay": 3, "quoted": {},
    });

    let answer = server.post("/messages/send", body).await;

    assert_eq!(
        (answer.status.as_u16(), answer.code().as_str()),
        (422, "validation")
    );
    let expected = [
        "client_ref",
        "contact_id",
        "content",
        "delay",
        "instance",
        "message_type",
        "on_ambiguous",
        "priority",
        "quoted",
        "recipient",
        "send_at",
        "ttl",
    ];
    assert_eq!(answer.invalid_fields(), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_instance_of_a_template_is_reported_once() {
    let server = TestServer::new().await;
    for instance in [json!("nowhere"), Value::Null] {
        let body = json!({"instance": instance, "recipient": "+966501234567", "name": "offer"});

        let answer = server.post("/messages/send-template", body).await;

        let errors = answer.json()["errors"]["instance"].clone();
        assert_eq!(errors.as_array().map(Vec::len), Some(1), "{errors}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn link_preview_is_stored_for_texts_and_bulks() {
    let server = TestServer::new().await;
    let mut one = text("https://shop.example");
    one["link_preview"] = json!(true);
    let mut bulk = one.clone();
    bulk["messages"] = json!([{ "recipient": bulk["recipient"].take() }]);

    let one = server.post("/messages/send", one).await.data();
    let bulk = server.post("/messages/send-bulk", bulk).await.data();

    for id in [&one["message_id"], &bulk["results"][0]["message_id"]] {
        let message = server.get(&format!("/messages/{id}")).await.data();
        assert_eq!(message["payload"]["link_preview"], true, "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_fields_are_ignored_with_a_warning() {
    let server = TestServer::new().await;
    let mut body = text("Hello");
    body["colour"] = json!("blue");
    body["client_ref"] = Value::Null;

    let answer = server.post("/messages/send", body).await;

    assert_eq!(answer.status, 201);
    assert_eq!(answer.json()["warnings"], json!(["ignored: colour"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn words_of_the_manual_lead_to_their_spellings() {
    let server = TestServer::new().await;
    let body = json!({ "number": "my-instance", "recipient": "+966501234567", "content": "Hi" });

    let field = server.post("/messages/send", body).await;
    let filter = server.get("/messages?campaign=7").await;
    let path = server.get("/campaigns/7").await;

    assert_eq!(field.invalid_fields(), ["instance", "number"]);
    assert_eq!(field.cause("unknown_field")["values"]["name"], "instance");
    assert_eq!(filter.cause("unknown_field")["values"]["name"], "batch_id");
    assert_eq!(path.status, 404);
    assert_eq!(path.cause("wrong_route")["values"]["name"], "batches");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_means_a_template_is_told_the_way() {
    let server = TestServer::new().await;
    let to = |field: &str| json!({ "instance": "my-instance", "recipient": "+966501234567", field: "offer" });
    let campaign = |field: &str| json!({ "name": "a", "instance": "my-instance", field: "offer" });
    let with_text = json!({ "name": "offer", "content": "Hi", "language": "en" });
    let for_meta = json!({ "name": "offer", "components": [{ "type": "BODY" }] });

    for (path, body, status, way) in [
        (
            "/messages/send",
            to("template"),
            422,
            "/messages/send-template",
        ),
        (
            "/messages/send",
            to("template_id"),
            422,
            "/messages/send-template",
        ),
        (
            "/messages/send-template",
            to("template"),
            422,
            "this is name",
        ),
        (
            "/batches",
            campaign("template"),
            422,
            "this is channel_template",
        ),
        (
            "/batches",
            campaign("template_id"),
            422,
            "`channel_template`",
        ),
        ("/templates", for_meta, 422, "/channel-templates"),
        ("/templates", with_text, 422, "/channel-templates"),
    ] {
        let response = server.post(path, body).await;

        assert_eq!(response.status, status, "{}", response.text);
        assert!(response.text.contains(way), "{}", response.text);
    }
}

fn bulk(count: usize) -> Value {
    let message = |n: usize| json!({"recipient": format!("+9665{n:08}"), "content": "Hello"});
    json!({"instance": "my-instance", "messages": (0..count).map(message).collect::<Vec<_>>()})
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_full_bulk_are_reported_at_once() {
    let server = TestServer::new().await;
    let mut body = bulk(100);
    body["on_invalid"] = json!("reject");
    for (n, message) in body["messages"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        match n % 4 {
            0 => message["recipient"] = json!("0501234567"),
            1 => message["content"] = json!(7),
            2 => *message = json!("no object"),
            _ => {}
        }
    }

    let answer = server.post("/messages/send-bulk", body).await;
    let invalid_fields = answer.invalid_fields();

    assert_eq!(answer.status, 422);
    assert_eq!(invalid_fields.len(), 75, "{invalid_fields:?}");
    for field in ["messages.0.recipient", "messages.1.content", "messages.98"] {
        assert!(
            invalid_fields.contains(&field.to_owned()),
            "{field} in {invalid_fields:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bulk_accepts_valid_messages_and_refuses_the_others() {
    let server = TestServer::new().await;
    let mut body = bulk(3);
    body["messages"][1]["recipient"] = json!("9.66E+11");

    let answer = server.post("/messages/send-bulk", body).await;
    let data = answer.data();

    assert_eq!(answer.status, 200, "{}", answer.text);
    assert_eq!(answer.json()["message"], "Bulk messages queued for sending");
    assert_eq!(
        (&data["total"], &data["queued_count"]),
        (&json!(3), &json!(2))
    );
    assert_eq!(
        (&data["success_count"], &data["failure_count"]),
        (&json!(2), &json!(1))
    );
    let ids = data["message_ids"].as_array().unwrap();
    assert_eq!(ids.len(), 2);
    assert_eq!(data["results"][2]["message_id"], ids[1]);
    let refused = &data["results"][1];
    assert_eq!(
        (&refused["success"], &refused["recipient"]),
        (&json!(false), &json!("9.66E+11"))
    );
    assert!(refused["errors"]["recipient"][0].is_string());
    let listed = server
        .get(&format!("/messages?batch_id={}", data["batch_id"]))
        .await
        .data();
    assert_eq!(listed["total"], 2, "{listed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn bulk_must_have_1_to_100_messages() {
    let server = TestServer::new().await;

    for body in [bulk(101), bulk(0), json!({"instance": "my-instance"})] {
        let answer = server.post("/messages/send-bulk", body).await;
        assert_eq!(answer.status, 422);
        assert_eq!(answer.invalid_fields(), ["messages"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bulk_messages_share_a_template_and_its_variables() {
    let server = TestServer::new().await;
    let template = json!({"name": "hi", "content": "Hi {{name}} of {{city}}"});
    let template = server.post("/templates", template).await.data()["id"].clone();
    let body = json!({
        "instance": "my-instance", "template_id": template, "template_variables": {"city": "Jeddah"},
        "messages": [
            {"recipient": "+966501234567", "template_variables": {"name": "Sara"}},
            {"recipient": "+966501234568"},
            {"recipient": "+966501234569", "content": "Plain"},
        ],
    });

    let data = server.post("/messages/send-bulk", body).await.data();

    assert_eq!(data["queued_count"], 2, "{data}");
    assert!(data["results"][1]["errors"]["template_variables"].is_array());
    let first = server
        .get(&format!("/messages/{}", data["message_ids"][0]))
        .await
        .data();
    assert_eq!(first["payload"]["content"], "Hi Sara of Jeddah");
}

#[tokio::test(flavor = "multi_thread")]
async fn polls_lists_and_reactions_get_the_released_responses() {
    let server = TestServer::new().await;
    let to = json!({"instance": "my-instance", "recipient": "+966501234567"});
    let with = |more: Value| {
        let mut body = to.clone();
        body.as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        body
    };
    let poll = with(json!({"name": "Color?", "values": ["Red", "Blue"]}));
    let list = with(json!({
        "title": "Choose", "description": "Services", "button_text": "View",
        "sections": [{"title": "S", "rows": [{"title": "R", "rowId": "r"}]}],
    }));
    let reaction = json!({
        "instance": "my-instance", "reaction": "👍",
        "message_key": {"remoteJid": "966501234567@s.whatsapp.net", "fromMe": false, "id": "3EB0"},
    });

    let poll = server.post("/messages/send-poll", poll).await;
    let list = server.post("/messages/send-list", list).await;
    let reaction = server.post("/messages/send-reaction", reaction).await;

    assert_eq!(
        (poll.status, list.status, reaction.status).0,
        201,
        "{}",
        poll.text
    );
    assert_eq!(poll.data()["poll"]["selectable_count"], 1);
    assert_eq!(list.status, 201, "{}", list.text);
    assert_eq!(list.data()["recipient"], "+966501234567");
    assert_eq!(reaction.status, 201, "{}", reaction.text);
    assert_eq!(reaction.data()["reaction"], "👍");
    assert!(reaction.data().get("recipient").is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_errors_of_polls_and_lists_are_reported() {
    let server = TestServer::new().await;
    let poll = json!({"name": 5, "values": ["a", ["b"], "a"], "selectable_count": 9});
    let list = json!({
        "title": "", "description": 1, "button_text": "x".repeat(21),
        "sections": [{"title": "S", "rows": [{"rowId": "r"}, {"title": "T", "rowId": "r"}]}, 4],
    });
    let reaction =
        json!({"message_key": {"remoteJid": "status@broadcast", "id": 5}, "reaction": "ab"});

    let poll = server.post("/messages/send-poll", poll).await;
    let list = server.post("/messages/send-list", list).await;
    let reaction = server.post("/messages/send-reaction", reaction).await;

    let expected = [
        "instance",
        "name",
        "recipient",
        "selectable_count",
        "values.1",
        "values.2",
    ];
    assert_eq!(poll.invalid_fields(), expected);
    for field in [
        "title",
        "description",
        "button_text",
        "sections.0.rows.0.title",
        "sections.0.rows.1.rowId",
        "sections.1",
    ] {
        assert!(
            list.invalid_fields().contains(&field.to_owned()),
            "{field} in {:?}",
            list.invalid_fields()
        );
    }
    let expected = [
        "instance",
        "message_key.fromMe",
        "message_key.id",
        "message_key.remoteJid",
        "reaction",
    ];
    assert_eq!(reaction.invalid_fields(), expected);
}

async fn send_once(server: &TestServer, key: &str, body: &Value) -> TestResponse {
    let request = request("POST", "/integration/v1/messages/send")
        .header("x-api-key", &server.key)
        .header("idempotency-key", key);
    server
        .send(request.body(Body::from(body.to_string())).unwrap())
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_idempotency_key_gets_the_first_response() {
    let server = TestServer::new().await;

    let first = send_once(&server, "order-1", &text("Hello")).await;
    let again = send_once(&server, "order-1", &text("Hello")).await;
    let other = send_once(&server, "order-1", &text("Bye")).await;

    assert_eq!(first.status, 201, "{}", first.text);
    assert_eq!((again.status, &again.text), (first.status, &first.text));
    assert_eq!(again.headers["idempotency-replayed"], "true");
    assert!(!first.headers.contains_key("idempotency-replayed"));
    assert_eq!(
        (other.status.as_u16(), other.code().as_str()),
        (422, "idempotency_mismatch")
    );
    assert_eq!(server.get("/messages").await.data()["total"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_request_releases_its_idempotency_key() {
    let server = TestServer::new().await;

    let bad = send_once(&server, "order-2", &json!({"instance": "my-instance"})).await;
    let good = send_once(&server, "order-2", &text("Hello")).await;

    assert_eq!(
        (bad.status.as_u16(), good.status.as_u16()),
        (422, 201),
        "{}",
        good.text
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn opted_out_recipient_gets_no_messages() {
    let server = TestServer::new().await;
    let optout = json!({"phone_number": "+966501234567", "reason": "asked"});

    let suppressed = server.post("/suppressions", optout).await;
    let single = server.post("/messages/send", text("Hello")).await;
    let removed = server.delete("/suppressions/+966501234567").await;
    let after = server.post("/messages/send", text("Hello")).await;

    assert_eq!(suppressed.status, 201, "{}", suppressed.text);
    assert_eq!(
        (single.status.as_u16(), single.code().as_str()),
        (403, "recipient_suppressed")
    );
    assert_eq!((removed.status.as_u16(), after.status.as_u16()), (200, 201));
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_message_can_be_cancelled_once() {
    let server = TestServer::new().await;
    let mut body = text("Later");
    body["send_at"] = json!("2027-01-20T00:00:00Z");
    body["client_ref"] = json!("order-9");

    let sent = server.post("/messages/send", body).await.data();
    let path = format!("/messages/{}", sent["message_id"]);
    let whole = server.get(&path).await.data();
    let cancelled = server.post(&format!("{path}/cancel"), Value::Null).await;
    let again = server.post(&format!("{path}/cancel"), Value::Null).await;

    assert_eq!(sent["status"], "scheduled");
    assert_eq!(
        (&whole["waiting_for"], &whole["client_ref"]),
        (&json!("schedule"), &json!("order-9"))
    );
    assert_eq!(cancelled.status, 200, "{}", cancelled.text);
    assert_eq!(cancelled.data()["status"], "cancelled");
    assert_eq!(
        (again.status.as_u16(), again.code().as_str()),
        (409, "wrong_state")
    );
}

#[tokio::test]
async fn invalid_recipient_beside_contact_gets_both_errors() {
    let server = TestServer::new().await;
    let mut body = text("Hi");
    body["recipient"] = true.into();
    body["contact_id"] = 1.into();
    body["ttl"] = "long".into();

    let refused = server.post("/messages/send", body).await;

    let expected = [
        "contact_id: conflicting_fields",
        "contact_id: gone",
        "recipient: wrong_type",
        "ttl: not_whole_in_range",
    ];
    assert_eq!(refused.field_causes(), expected);
    assert_eq!(
        refused.cause("not_whole_in_range")["values"],
        json!({"min": "60", "max": "604800"})
    );
}

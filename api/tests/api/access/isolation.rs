//! Tests that an account cannot reach the data of other accounts, and that an API key for some
//! instances cannot reach the data of other instances.

use serde_json::{Value, json};
use zajil_actors::directory::Permission;

use crate::media::uploaded;
use crate::support::{TestServer, text};
use crate::webhooks::Receiver;

#[tokio::test(flavor = "multi_thread")]
async fn ids_of_other_accounts_are_unknown_on_every_route() {
    let server = TestServer::new().await;
    let (_, theirs) = server.other_account().await;
    let message = server.post("/messages/send", text("Hello")).await.data()["message_id"].clone();
    let contact = json!({"phone_number": "+966501234567"});
    let contact = server.post("/contacts", contact).await.data()["id"].clone();
    let template = json!({"name": "t", "content": "Hi"});
    let template = server.post("/templates", template).await.data()["id"].clone();
    let batch = json!({"name": "b", "instance": "my-instance", "content": "Hi"});
    let batch = server.post("/batches", batch).await.data()["id"].clone();
    let instance = server.get("/instances").await.data()[0]["id"].clone();
    let media = uploaded(&server, "hello").await;
    server.start_posting();
    let receiver = Receiver::start().await;
    let webhook = receiver.register(&server, json!({"enabled": false})).await["id"].clone();
    server
        .post("/suppressions", json!({"phone_number": "+966501234599"}))
        .await;
    let spec = crate::support::request("GET", "/openapi/integration.json");
    let spec = spec.body(axum::body::Body::empty()).unwrap();
    let spec = server.send(spec).await.json();

    let mut asked = 0;
    for (below, item) in spec["paths"].as_object().unwrap() {
        // An address is no id: every account may ask about it. `people.rs` checks what it sees.
        // Each account chooses the ids of its groups: see `batches/rules.rs`.
        if !below.contains('{')
            || below.starts_with("/people/")
            || below.starts_with("/contact-groups/")
        {
            continue;
        }
        let id = match below.split('/').nth(1).unwrap() {
            "messages" => &message,
            "contacts" => &contact,
            "templates" => &template,
            "batches" | "overview" => &batch,
            "instances" => &instance,
            "media" => &media,
            "webhooks" => &webhook,
            "suppressions" => &json!(966_501_234_599_u64),
            other => panic!("no id for /{other}: {below}"),
        };
        let start = below.find('{').unwrap();
        let end = below.find('}').unwrap();
        let concrete = format!("{}{}{}", &below[..start], id, &below[end + 1..]);
        for method in item.as_object().unwrap().keys() {
            let body = if method == "get" {
                Value::Null
            } else {
                json!({})
            };
            let method = method.to_uppercase();
            let answer = server.call_with(&method, &concrete, &theirs, body).await;
            assert_eq!(answer.status, 404, "{method} {concrete}: {}", answer.text);
            assert_eq!(answer.code(), "not_found");
            asked += 1;
        }
    }
    assert!(asked >= 20, "{asked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_key_cannot_delete_shared_templates() {
    let server = TestServer::new().await;
    let new = json!({ "name": "narrow", "allowed_instances": ["my-instance"], "permissions": ["manage_templates"] });
    let made = server.dashboard("POST", "/api-keys", new).await.data();
    let body = json!({ "instance": "my-instance", "name": "new_dresses" });

    let answer = server
        .call_with(
            "POST",
            "/channel-templates/delete",
            made["key"].as_str().unwrap(),
            body,
        )
        .await;

    assert_eq!(answer.code(), "missing_permission");
}

#[tokio::test(flavor = "multi_thread")]
async fn ids_of_other_accounts_in_bodies_are_refused() {
    let server = TestServer::new().await;
    let (_, theirs) = server.other_account().await;
    let contact = json!({"phone_number": "+966501234567"});
    let contact = server.post("/contacts", contact).await.data()["id"].clone();
    let template = json!({"name": "t", "content": "Hi"});
    let template = server.post("/templates", template).await.data()["id"].clone();
    let body = json!({"instance": "my-instance", "contact_id": contact, "template_id": template});
    let media = uploaded(&server, "hello").await;
    let file = json!({"instance": "my-instance", "contact_id": contact, "media_id": media});

    let answer = server
        .call_with("POST", "/messages/send", &theirs, body)
        .await;
    let with_file = server
        .call_with("POST", "/messages/send-media", &theirs, file)
        .await;

    assert_eq!(
        answer.invalid_fields(),
        ["contact_id", "instance", "template_id"]
    );
    assert_eq!(
        with_file.invalid_fields(),
        ["contact_id", "instance", "media_id"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_show_only_the_callers_data() {
    let server = TestServer::new().await;
    let (_, theirs) = server.other_account().await;
    server.post("/messages/send", text("Hello")).await;

    for path in [
        "/messages",
        "/contacts",
        "/templates",
        "/batches",
        "/suppressions",
        "/webhooks",
    ] {
        let answer = server.get_as(&theirs, path).await;
        assert_eq!(answer.data()["total"], 0, "{path}: {}", answer.text);
    }
    let instances = server.get_as(&theirs, "/instances").await.data();
    assert_eq!(instances[0]["instance_name"], "theirs");
    let stats = server.get_as(&theirs, "/stats").await.data();
    assert_eq!(stats["total"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_for_one_instance_cannot_use_others() {
    let server = TestServer::new().await;
    server
        .dashboard("POST", "/instances", json!({"instance_name": "second"}))
        .await;
    let new = json!({
        "name": "narrow", "allowed_instances": ["second"],
        "permissions": Permission::ALL.map(Permission::label),
    });
    let made = server.dashboard("POST", "/api-keys", new).await.data();
    let key = made["key"].as_str().unwrap();
    let sent = server.post("/messages/send", text("Hello")).await.data();

    let send = server
        .call_with("POST", "/messages/send", key, text("Hello"))
        .await;
    let read = format!("/messages/{}", sent["message_id"]);
    let read = server.get_as(key, &read).await;
    let listed = server.get_as(key, "/instances").await.data();
    let pause = server
        .call_with("POST", "/instances/my-instance/pause", key, Value::Null)
        .await;
    let changes = server.get_as(key, "/messages/changes").await;
    let webhooks = server.get_as(key, "/webhooks").await;

    assert_eq!(send.invalid_fields(), ["instance"]);
    assert_eq!((read.status.as_u16(), pause.status.as_u16()), (404, 404));
    assert_eq!(listed.as_array().unwrap().len(), 1);
    assert_eq!(
        (changes.status.as_u16(), webhooks.status.as_u16()),
        (403, 403)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_different_instances_share_no_idempotency_keys() {
    let server = TestServer::new().await;
    server
        .dashboard("POST", "/instances", json!({"instance_name": "second"}))
        .await;
    let mut ids = Vec::new();

    for (name, instance) in [("a", "my-instance"), ("b", "second"), ("c", "my-instance")] {
        let new = json!({ "name": name, "allowed_instances": [instance], "permissions": ["send_message"] });
        let made = server.dashboard("POST", "/api-keys", new).await.data();
        let mut body = text("Hello");
        body["instance"] = json!(instance);
        let request = http::Request::post("/integration/v1/messages/send")
            .header("x-api-key", made["key"].as_str().unwrap())
            .header("content-type", "application/json")
            .header("idempotency-key", "order-1001")
            .body(body.to_string().into());
        let sent = server.send(request.unwrap()).await;
        ids.push(sent.data()["message_id"].as_u64().expect(&sent.text));
    }

    assert_ne!(ids[0], ids[1]);
    assert_eq!(ids[0], ids[2]);
}

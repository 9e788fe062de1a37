//! Tests of contacts, instances, API keys, message lists, statistics and the change feed.

use axum::body::Body;
use serde_json::{Value, json};
use zajil_model::id::InstanceId;
use zajil_storage::{RowKey, RowWrite, Table};

use crate::batches;
use crate::support::{TestServer, request, text};

#[tokio::test(flavor = "multi_thread")]
async fn ping_and_me_describe_the_caller() {
    let server = TestServer::new().await;

    let ping = server.get("/ping").await.json();
    let me = server.get("/me").await.data();

    assert_eq!(ping["message"], "pong");
    assert!(ping["timestamp"].is_string());
    assert_eq!(me["user"]["email"], server.email);
    assert_eq!(me["api_key"]["permissions"].as_array().unwrap().len(), 7);
    assert_eq!(me["api_key"]["rate_limit"]["remaining"], 998);
}

#[tokio::test(flavor = "multi_thread")]
async fn contacts_can_be_created_changed_found_and_deleted() {
    let server = TestServer::new().await;
    let john = json!({"phone_number": "+966501234567", "name": "John Doe", "group_id": 5});

    let made = server.post("/contacts", john.clone()).await;
    let twice = server.post("/contacts", john).await;
    let path = format!("/contacts/{}", made.data()["id"]);
    let changed = server
        .call("PUT", &path, json!({"name": "Jane", "group_id": null}))
        .await;
    let found = server.get("/contacts?search=jane").await.data();
    let by_contact = json!({
        "instance": "my-instance", "contact_id": made.data()["id"], "content": "Hello",
    });
    let sent = server.post("/messages/send", by_contact).await;
    let gone = server.delete(&path).await;

    assert_eq!(made.status, 201, "{}", made.text);
    assert_eq!(twice.invalid_fields(), ["phone_number"]);
    assert_eq!(changed.data()["name"], "Jane");
    assert_eq!(changed.data()["phone_number"], "+966501234567");
    assert!(changed.data()["group_id"].is_null());
    assert_eq!(found["total"], 1);
    assert_eq!(sent.data()["recipient"], "+966501234567");
    assert_eq!(
        (
            gone.status.as_u16(),
            server.get(&path).await.status.as_u16()
        ),
        (200, 404)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn message_pages_continue_by_number_and_by_cursor() {
    let server = TestServer::new().await;
    // No status may change between two pages.
    let paused = server.post("/instances/my-instance/pause", json!({})).await;
    assert_eq!(paused.status, 200);
    for n in 0..5 {
        server
            .post("/messages/send", text(&format!("message {n}")))
            .await;
    }

    let first = server.get("/messages?per_page=2").await.data();
    let second = server.get("/messages?per_page=2&page=2").await.data();
    let cursor = first["next_cursor"].as_str().unwrap();
    let by_cursor = server
        .get(&format!("/messages?per_page=2&cursor={cursor}"))
        .await
        .data();

    assert_eq!(first["data"][0]["content"], "message 4");
    assert_eq!(
        (&first["total"], &first["last_page"]),
        (&json!(5), &json!(3))
    );
    assert_eq!(second["data"], by_cursor["data"]);
    assert_eq!(second["data"][0]["content"], "message 2");
}

#[tokio::test(flavor = "multi_thread")]
async fn search_by_recipient_counts_its_matches() {
    let server = TestServer::new().await;
    server.post("/messages/send", text("one")).await;
    let mut other = text("two");
    other["recipient"] = json!("+966501234568");
    server.post("/messages/send", other).await;

    let found = server.get("/messages?recipient=%2B966501234568").await;

    assert_eq!(found.status, 200, "{}", found.text);
    assert_eq!(found.data()["total"], 1);
    assert_eq!(found.data()["data"][0]["content"], "two");
}

#[tokio::test(flavor = "multi_thread")]
async fn instances_can_be_paused_and_paced() {
    let server = TestServer::new().await;

    let paused = server
        .post("/instances/my-instance/pause", Value::Null)
        .await;
    let sent = server.post("/messages/send", text("Waits")).await.data();
    let waits = server
        .get(&format!("/messages/{}", sent["message_id"]))
        .await
        .data();
    let pacing = json!({"rate": {"count": 30, "per": "minute"}, "burst": 2, "jitter": 0.1});
    let paced = server
        .dashboard(
            "PATCH",
            "/instances/my-instance",
            json!({ "pacing": pacing }),
        )
        .await;
    let bad = json!({"rate": {"count": -1, "per": "year"}, "jitter": 2, "time_zone": "Mars"});
    let bad = server
        .dashboard("PATCH", "/instances/my-instance", json!({ "pacing": bad }))
        .await;

    assert_eq!(paused.status, 200, "{}", paused.text);
    assert_eq!(paused.data()["paused"], true);
    assert_eq!(waits["waiting_for"], "paused", "{waits}");
    assert_eq!(paced.status, 200, "{}", paced.text);
    assert_eq!(
        paced.data()["pacing"]["rate"],
        json!({"count": 30.0, "per": "minute"})
    );
    assert_eq!(
        bad.invalid_fields(),
        ["pacing.jitter", "pacing.rate.per", "pacing.time_zone"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn users_can_create_and_revoke_api_keys() {
    let server = TestServer::new().await;
    let login = |password: &str| {
        let body = json!({"email": server.email, "password": password}).to_string();
        request("POST", "/api/v1/dashboard/auth/login")
            .body(Body::from(body))
            .unwrap()
    };

    let wrong = server.send(login("not it")).await;
    let right = server.send(login(&server.password)).await;
    let token = format!("Bearer {}", right.data()["token"].as_str().unwrap());
    let ask = |method: &str, path: &str, body: Value| {
        let path = format!("/api/v1/dashboard{path}");
        let body = if body.is_null() {
            Body::empty()
        } else {
            Body::from(body.to_string())
        };
        request(method, &path)
            .header("authorization", &token)
            .body(body)
            .unwrap()
    };
    let new = json!({"name": "shop", "permissions": ["send_message", "fly"], "allowed_ips": ["x"]});
    let bad = server.send(ask("POST", "/api-keys", new)).await;
    let new = json!({"name": "shop", "permissions": ["read_messages"]});
    let made = server.send(ask("POST", "/api-keys", new)).await;
    let key = made.data()["key"].as_str().unwrap().to_owned();
    let works = server.get_as(&key, "/messages").await;
    let listed = server.send(ask("GET", "/api-keys", Value::Null)).await;
    let path = format!("/api-keys/{}", made.data()["id"]);
    server.send(ask("DELETE", &path, Value::Null)).await;
    let revoked = server.get_as(&key, "/messages").await;
    let audit = server.send(ask("GET", "/audit", Value::Null)).await.text;
    server.send(ask("POST", "/auth/logout", Value::Null)).await;
    let signed_out = server.send(ask("GET", "/auth/me", Value::Null)).await;

    assert_eq!(
        (wrong.status.as_u16(), right.status.as_u16()),
        (401, 200),
        "{}",
        right.text
    );
    assert_eq!(bad.invalid_fields(), ["allowed_ips.0", "permissions.1"]);
    assert_eq!(
        (made.status.as_u16(), works.status.as_u16()),
        (201, 200),
        "{}",
        made.text
    );
    assert!(key.starts_with("sk_live_") && !listed.text.contains(&key));
    assert_eq!(
        (revoked.status.as_u16(), signed_out.status.as_u16()),
        (401, 401)
    );
    assert!(
        audit.contains("key.created") && audit.contains("key.revoked"),
        "{audit}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn dashboard_creates_renames_and_deletes_instances() {
    let server = TestServer::new().await;

    let made = server
        .dashboard("POST", "/instances", json!({"instance_name": "second"}))
        .await;
    let digits = server
        .dashboard("POST", "/instances", json!({"instance_name": "123"}))
        .await;
    let path = format!("/instances/{}", made.data()["id"]);
    let renamed = server
        .dashboard("PATCH", &path, json!({"instance_name": "third"}))
        .await;
    let listed = server.get("/instances").await.data();
    let deleted = server.dashboard("DELETE", &path, Value::Null).await;

    assert_eq!(made.status, 201, "{}", made.text);
    assert_eq!(digits.invalid_fields(), ["instance_name"]);
    assert_eq!(renamed.data()["instance_name"], "third");
    assert_eq!(listed.as_array().unwrap().len(), 2);
    assert_eq!(deleted.status, 200, "{}", deleted.text);
    assert_eq!(server.get("/instances/third").await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_an_instance_are_reported() {
    let server = TestServer::new().await;
    let body = json!({"instance_name": "123", "queue_while_disconnected": "perhaps"});

    let made = server.dashboard("POST", "/instances", body.clone()).await;
    let changed = server
        .dashboard("PATCH", "/instances/my-instance", body)
        .await;

    for refused in [made, changed] {
        let expected = ["instance_name", "queue_while_disconnected"];
        assert_eq!(refused.invalid_fields(), expected, "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_secrets_are_refused_and_other_unknown_fields_ignored() {
    let server = TestServer::new().await;
    let settings = json!({"transport_settings": {"colour": "blue"}});
    let secrets = json!({"secrets": {"token": "hush"}});
    let mut new = secrets.clone();
    new["instance_name"] = json!("second");

    let changed = server
        .dashboard("PATCH", "/instances/my-instance", settings)
        .await;
    let replaced = server
        .dashboard("PATCH", "/instances/my-instance", secrets)
        .await;
    let made = server.dashboard("POST", "/instances", new).await;

    let warnings = &changed.json()["warnings"];
    assert_eq!(warnings, &json!(["ignored: transport_settings.colour"]));
    for refused in [replaced, made] {
        assert_eq!(refused.invalid_fields(), ["secrets.token"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_over_whole_days() {
    let server = TestServer::new().await;
    server
        .post("/instances/my-instance/pause", Value::Null)
        .await;
    for _ in 0..3 {
        server.post("/messages/send", text("Hello")).await;
    }

    let all = server.get("/stats").await.data();
    let earlier = server
        .get("/stats?to=2027-01-01&instance=my-instance")
        .await
        .data();

    assert_eq!(
        (&all["total"], &all["by_status"]["pending"]),
        (&json!(3), &json!(3))
    );
    assert_eq!(all["instances"][0]["instance"]["name"], "my-instance");
    assert_eq!(earlier["total"], 0);
    assert_eq!(
        server.get("/stats?from=yesterday").await.invalid_fields(),
        ["from"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_drafts_are_counted_apart() {
    let server = TestServer::new().await;
    server
        .post("/instances/my-instance/pause", Value::Null)
        .await;
    server.post("/messages/send", text("Hello")).await;
    let batch = batches::draft(&server).await;
    let rows = "phone,name\n+966501234567,Sara\n+966501234568,Omar\n";
    batches::upload(&server, &format!("{batch}/recipients"), "text/csv", rows).await;

    let stats = async |query: &str| server.get(&format!("/stats{query}")).await.data();
    let draft = stats("").await;
    let earlier = stats("?to=2027-01-01").await;
    let of_batch = server.get(&batch).await.data();
    server.post(&format!("{batch}/start"), Value::Null).await;
    let started = stats("").await;

    assert_eq!(
        (&draft["by_status"]["pending"], &draft["draft"]),
        (&json!(3), &json!(2))
    );
    assert_eq!(draft["instances"][0]["draft"], 2);
    assert_eq!(of_batch["per_instance"][0]["draft"], 2, "{of_batch}");
    assert_eq!(earlier["draft"], 0);
    assert_eq!(
        (&started["by_status"]["pending"], &started["draft"]),
        (&json!(3), &json!(0))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn change_feed_continues_after_its_cursor() {
    let server = TestServer::new().await;
    let mut body = text("Later");
    body["send_at"] = json!("2027-01-20T00:00:00Z");
    let id = server.post("/messages/send", body).await.data()["message_id"].clone();
    server
        .post(&format!("/messages/{id}/cancel"), Value::Null)
        .await;

    let changes = server.get("/messages/changes").await.data();
    let cursor = changes["next_cursor"].as_str().unwrap();
    let rest = server
        .get(&format!("/messages/changes?after={cursor}"))
        .await
        .data();

    let last = changes["changes"]
        .as_array()
        .unwrap()
        .last()
        .unwrap()
        .clone();
    assert_eq!(
        (&last["message_id"], &last["status"]),
        (&id, &json!("cancelled"))
    );
    assert_eq!(rest["changes"], json!([]));
    assert_eq!(rest["next_cursor"], changes["next_cursor"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn unconfirmed_change_names_the_missing_instance() {
    let server = TestServer::new().await;
    // Damage the stored state of the instance. It then cannot start, so it does not confirm its
    // deletion.
    let instance = server.get("/instances/my-instance").await.data();
    let id = InstanceId::new(instance["id"].as_u64().unwrap()).unwrap();
    let kept = RowKey::new(Table::Checkpoints, id.get().to_be_bytes(), []);
    let damage = RowWrite::put(kept, b"not what was written".to_vec());
    server.engine.rows().write(vec![damage]).await.unwrap();

    let path = "/instances/my-instance";
    let deleted = server.dashboard("DELETE", path, Value::Null).await;

    assert_eq!(deleted.status, 202, "{}", deleted.text);
    assert_eq!(deleted.data()["missing"], json!(["my-instance"]));
}

#[tokio::test(start_paused = true)]
async fn instance_is_not_created_while_its_change_feed_cannot_be_prepared() {
    let server = TestServer::without_owners().await;

    let new = json!({"instance_name": "second"});
    let created = server.dashboard("POST", "/instances", new).await;

    assert_eq!(created.status, 503, "{}", created.text);
    assert!(created.headers.contains_key("retry-after"));
    let stored = server.engine.directory().instances(server.account, None, 9);
    assert_eq!(stored.await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn stored_changes_are_reported_although_the_owner_is_unreachable() {
    let server = TestServer::without_owners().await;

    let new_name = json!({"instance_name": "second"});
    let renamed = server
        .dashboard("PATCH", "/instances/my-instance", new_name)
        .await;
    let deleted = server
        .dashboard("DELETE", "/instances/second", Value::Null)
        .await;

    for changed in [renamed, deleted] {
        assert_eq!(changed.status, 202, "{}", changed.text);
        assert_eq!(changed.data()["missing"], json!(["second"]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn omitted_option_is_removed_with_a_warning() {
    let server = TestServer::new().await;
    let change = |settings: Value| {
        let body = json!({ "transport_settings": settings });
        server.dashboard("PATCH", "/instances/my-instance", body)
    };

    for (settings, warns) in [
        (json!({ "address": null }), true),
        (json!({ "script": null }), false),
    ] {
        assert_eq!(change(json!({ "script": "{}" })).await.status, 200);
        let changed = change(settings).await;

        assert_eq!(changed.data()["transport_settings"]["script"], Value::Null);
        assert_eq!(
            changed.has_cause("options_removed"),
            warns,
            "{}",
            changed.text
        );
    }
}

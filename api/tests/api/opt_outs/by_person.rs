//! Tests of the list of opted-out people, of why a person gets no marketing, and of ending a mark.

use zajil_model::access::Permission;

use super::*;

async fn page(server: &TestServer, query: &str) -> Value {
    let path = format!("/suppressions/people?{query}");
    server.dashboard("GET", &path, Value::Null).await.data()
}

fn column(entries: &Value, field: &str) -> Value {
    let entries = entries.as_array().unwrap().iter();
    entries.map(|entry| entry[field].clone()).collect()
}

/// Reads the list one person at a time, and checks its total.
async fn people(server: &TestServer) -> Vec<String> {
    let (mut all, mut query) = (Vec::new(), "per_page=1".to_owned());
    loop {
        let page = page(server, &query).await;
        let addresses = column(&page["data"], "phone_number");
        all.extend(serde_json::from_value::<Vec<String>>(addresses).unwrap());
        let Some(cursor) = page["next_cursor"].as_str() else {
            assert_eq!(page["total"], all.len());
            return all;
        };
        query = format!("per_page=1&cursor={}", cursor.replace('+', "%2B"));
    }
}

async fn enter(server: &TestServer, address: &str) {
    let entry = json!({ "phone_number": address });
    assert_eq!(server.post("/suppressions", entry).await.status, 201);
}

async fn import(server: &TestServer, kind: &str, file: String) {
    let path = format!("/{kind}/import");
    let imported = crate::lists::send(server, &path, "text/csv", file).await;
    assert!(imported.status.is_success(), "{}", imported.text);
}

async fn person(server: &TestServer, phone: &str) -> Value {
    server.get(&format!("/people/{phone}")).await.data()
}

/// Stores a message whose sender is given in full.
async fn hear(server: &TestServer, mut message: Value) {
    let instances = server.engine.directory().instances(server.account, None, 1);
    let instance = instances.await.unwrap().remove(0);
    tokio::time::sleep(Duration::from_secs(1)).await;
    message["at"] = json!(server.engine.clock().now());
    message["channel_id"] = message["at"].to_string().into();
    let event = TransportEvent::Inbound(serde_json::from_value(message).unwrap());
    let stored = server.engine.callbacks().store(&instance, vec![event]);
    stored.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn each_person_is_listed_once_with_name_and_phone_number() {
    let server = TestServer::new().await;
    import(&server, "contacts", format!("phone,name\n{SARA},Sara\n")).await;
    write(&server, SARA, "STOP", 9).await;
    enter(&server, SARA).await;
    write(&server, OMAR, "STOP", 9).await;
    let hidden = json!({ "user": "SA.75", "name": "Huda" });
    hear(
        &server,
        json!({ "sender": hidden, "kind": "text", "text": "STOP" }),
    )
    .await;
    enter(&server, "SA.1").await;

    assert_eq!(people(&server).await, [OMAR, SARA, "SA.75", "SA.1"]);
    let rows = page(&server, "").await["data"].take();
    assert_eq!(column(&rows, "name"), json!([null, "Sara", "Huda", null]));
    assert_eq!(
        column(&rows[1]["opt_outs"], "source"),
        json!(["reply", "api"])
    );
    for (query, expected) in [
        ("source=api", json!([SARA, "SA.1"])),
        ("address=0501234568&country=SA", json!([OMAR])),
        ("address=SA.2", json!([])),
    ] {
        let found = page(&server, query).await;
        assert_eq!(column(&found["data"], "phone_number"), expected, "{query}");
    }
    assert_eq!(server.get("/suppressions").await.data()["total"], 6);
}

#[tokio::test(start_paused = true)]
async fn list_continues_across_its_steps() {
    let server = TestServer::new().await;
    let phones = String::from_iter((0..250).map(|last| format!("+966501110{last:03}\n")));
    import(&server, "suppressions", format!("phone\n{phones}")).await;
    enter(&server, "SA.1").await;
    server
        .dashboard("POST", "/suppressions", json!({ "phone_number": "SA.0" }))
        .await;

    let last = page(&server, "cursor=%2B966501110001").await;
    let far = page(&server, "source=operator").await;

    assert_eq!(
        json!([far["total"], far["total_capped"]]),
        json!([252, false])
    );
    assert_eq!(
        column(&last["data"], "phone_number"),
        json!(["+966501110000", "SA.1", "SA.0"])
    );
    assert_eq!(column(&far["data"], "phone_number"), json!(["SA.0"]));
}

#[tokio::test(start_paused = true)]
async fn decision_after_an_erasure_covers_all_addresses() {
    for (decision, is_stopped) in [("dismiss", false), ("confirm", true)] {
        let server = TestServer::new().await;
        write(&server, SARA, "wrong number", 9).await;
        assert_eq!(server.delete(&format!("/people/{SARA}")).await.status, 200);

        assert_eq!(decide(&server, decision).await, 200);

        assert_eq!(listed(&server).await, json!([]));
        for address in [SARA, "SA.7"] {
            assert_eq!(stored_as_stopped(&server, address).await, [is_stopped; 2]);
        }
        assert_eq!(
            people(&server).await,
            Vec::from_iter(is_stopped.then_some(SARA))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn person_shows_each_reason_and_removal_keeps_the_others() {
    let server = TestServer::new().await;
    let cases = [
        ("", "", None),
        ("", "STOP", Some("stopped_by_person")),
        ("", "Stop promotions", Some("marketing_stopped_by_person")),
        ("", "wrong number", Some("stopped_until_decision")),
        ("Status=Blocked", "", Some("stopped_by_mark")),
        ("SMS opt-in=no", "", Some("contact_declined_sms")),
        ("WhatsApp opt-in=", "", Some("contact_never_asked")),
        ("Tags=No SMS", "", Some("contact_has_not_agreed")),
    ];
    for (last, (cell, reply, code)) in cases.into_iter().enumerate() {
        let (phone, expected) = (format!("+96650111000{last}"), json!(code.as_slice()));
        if let Some((name, text)) = cell.split_once('=') {
            import(
                &server,
                "contacts",
                format!("phone,{name}\n{phone},{text}\n"),
            )
            .await;
        }
        if !reply.is_empty() {
            write(&server, &phone, reply, 9).await;
        }
        let reasons = async || column(&person(&server, &phone).await["no_marketing"], "code");
        assert_eq!(reasons().await, expected, "{cell}{reply}");

        enter(&server, &phone).await;
        let with_entry = reasons().await.to_string();
        let row = page(&server, &format!("address=%2B{}", &phone[1..])).await["data"][0].take();
        server.delete(&format!("/suppressions/{phone}")).await;

        assert!(with_entry.contains("stopped_by_account"), "{with_entry}");
        assert_eq!(
            column(&row["after_removal"], "code"),
            expected,
            "{cell}{reply}"
        );
        assert_eq!(reasons().await, expected, "{cell}{reply}");
    }
}

#[tokio::test(start_paused = true)]
async fn removal_announces_no_answer_that_it_lifts() {
    let server = TestServer::new().await;
    let file = format!("phone,WhatsApp opt-in,SMS opt-in\n{SARA},no,no\n");
    import(&server, "contacts", file).await;

    assert_eq!(
        page(&server, "").await["data"][0]["after_removal"],
        json!([])
    );
    server.delete(&format!("/suppressions/{SARA}")).await;

    assert_eq!(person(&server, SARA).await["no_marketing"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn ended_mark_is_audited_and_exported() {
    let (server, path) = (TestServer::new().await, format!("/people/{SARA}/marks"));
    let file = format!("phone,Customer Status,Tags\n{SARA},Blocked,STOP\n");
    import(&server, "contacts", file).await;
    let reason = person(&server, SARA).await["no_marketing"][0].take();
    assert_eq!(reason["values"]["columns"], "`Customer Status`, `Tags`");
    assert!(people(&server).await.is_empty());
    let reader = server
        .new_key(server.account, &[Permission::ReadMessages])
        .await;
    let refused = server
        .call_with("DELETE", &path, &reader, Value::Null)
        .await;
    assert_eq!(refused.status, 403);
    assert_eq!(statuses(&server, SARA).await, [403, 201]);

    assert_eq!(server.delete(&path).await.status, 200);

    assert_eq!(statuses(&server, SARA).await, [201, 201]);
    assert!(server.delete(&path).await.has_cause("not_marked"));
    let audit = server.dashboard("GET", "/audit?action=person.unmarked", Value::Null);
    assert_eq!(
        column(&audit.await.data()["lines"], "action"),
        json!(["person.unmarked"])
    );
    let requests = server.get(&format!("/people/{SARA}/export")).await.data()["requests"].take();
    assert_eq!(column(&requests, "kind"), json!(["mark_ended", "mark"]));
    assert_eq!(
        column(&requests, "reason"),
        json!([null, "customerstatus, tags"])
    );
}

#[tokio::test(start_paused = true)]
async fn next_owner_who_writes_is_not_taken_for_the_contact() {
    let server = TestServer::new().await;
    import(&server, "contacts", format!("phone\n{SARA}\n")).await;
    let [old, new] = [966_501_234_567_u64, 966_501_234_568].map(|phone| json!({ "phone": phone }));
    let hello = json!({ "sender": old, "kind": "text", "text": "Hello" });
    hear(&server, hello.clone()).await;
    hear(
        &server,
        json!({ "sender": old, "kind": "system", "moved_to": new }),
    )
    .await;
    assert!(person(&server, SARA).await["contact_id"].is_u64());

    hear(&server, hello).await;

    assert_eq!(person(&server, SARA).await["contact_id"], Value::Null);
}

#[tokio::test(start_paused = true)]
async fn person_who_has_moved_is_listed_under_the_new_number() {
    let server = TestServer::new().await;
    write(&server, SARA, "STOP", 9).await;
    let old = json!({ "phone": 966_501_234_567_u64, "user": "SA.7" });
    let new = json!({ "phone": 966_501_234_568_u64, "user": "SA.8" });
    hear(
        &server,
        json!({ "sender": old, "kind": "system", "moved_to": new }),
    )
    .await;
    assert_eq!(people(&server).await, [OMAR]);

    let next_owner = json!({ "phone": 966_501_234_567_u64, "user": "SA.9" });
    hear(
        &server,
        json!({ "sender": next_owner, "kind": "text", "text": "STOP" }),
    )
    .await;

    assert_eq!(people(&server).await, [OMAR, SARA]);
}

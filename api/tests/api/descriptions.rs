//! Tests of the OpenAPI documents for generated clients: descriptions, names and working examples.

use std::collections::{BTreeMap, BTreeSet};

use axum::body::Body;
use serde_json::{Value, json};

use crate::support::{OPERATOR, TestResponse, TestServer, request, text};

/// Document and base path of each API.
const APIS: [(&str, &str); 2] = [
    ("/openapi/integration.json", "/integration/v1"),
    ("/openapi/dashboard.json", "/api/v1/dashboard"),
];

async fn get(server: &TestServer, path: &str) -> TestResponse {
    let request = request("GET", path).header("host", "api.example.com");
    server.send(request.body(Body::empty()).unwrap()).await
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Resolves the `$ref` of a value. Returns a value without `$ref` unchanged.
fn resolved<'d>(document: &'d Value, value: &'d Value) -> &'d Value {
    match value["$ref"].as_str() {
        Some(link) => document.pointer(&link[1..]).unwrap(),
        None => value,
    }
}

/// Whether a field has a description. A description of its items, or of the schema to which it
/// refers, counts as well.
fn is_described(document: &Value, field: &Value) -> bool {
    field["description"].is_string()
        || resolved(document, field)["description"].is_string()
        || elements(&field["oneOf"]).any(|kind| is_described(document, kind))
        || (field["items"].is_object() && is_described(document, &field["items"]))
}

#[tokio::test(flavor = "multi_thread")]
async fn all_schemas_are_used_and_their_fields_described() {
    let server = TestServer::new().await;

    for (path, base) in APIS {
        let answer = get(&server, path).await;
        let document = answer.json();

        let base_url = format!("http://api.example.com{base}");
        assert_eq!(document["servers"][0]["url"], base_url.as_str());
        for (name, schema) in members(&document["components"]["schemas"]) {
            assert!(!name.contains('_'), "{name}");
            let link = format!("\"#/components/schemas/{name}\"");
            assert!(answer.text.contains(&link), "{name} is not used");
            for part in elements(&schema["allOf"]).chain([schema]) {
                for (field, property) in members(&part["properties"]) {
                    assert!(is_described(&document, property), "{name}.{field}");
                }
            }
        }
        for link in answer.text.split("\"$ref\":\"#").skip(1) {
            let pointer = link.split('"').next().unwrap();
            assert!(document.pointer(pointer).is_some(), "{pointer} is missing");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operations_have_plain_names_and_short_summaries() {
    let server = TestServer::new().await;

    for (path, _) in APIS {
        let document = get(&server, path).await.json();
        let mut names = BTreeSet::new();

        for (_, operation) in members(&document["paths"]).flat_map(|(_, item)| members(item)) {
            let name = operation["operationId"].as_str().unwrap();
            assert!(!name.starts_with("dashboard_"), "{name}");
            assert!(names.insert(name), "{name} is there twice");
            let summary = operation["summary"].as_str().unwrap();
            assert!(summary.len() <= 60, "{summary}");
            assert!(!summary.contains(['`', '\n']), "{summary}");
        }
        assert!(names.contains("send_message"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn opt_outs_have_the_described_order() {
    let server = TestServer::new().await;
    let ordered = ["US.13491208655302741918", "+966501234599", "+966501234567"];
    for place in [1, 0, 2] {
        let opt_out = json!({"phone_number": ordered[place]});
        assert_eq!(server.post("/suppressions", opt_out).await.status, 201);
    }

    let page = server.get("/suppressions").await.data();
    let document = get(&server, APIS[0].0).await.json();

    let listed = elements(&page["data"]).map(|entry| entry["phone_number"].as_str().unwrap());
    assert_eq!(listed.collect::<Vec<_>>(), ordered);
    let about = document["paths"]["/suppressions"]["get"]["description"].to_string();
    assert!(about.contains("User ids come first"), "{about}");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_documents_have_enums_times_and_headers() {
    let server = TestServer::new().await;
    let (path, _) = APIS[0];

    let answer = get(&server, path).await;

    let document = answer.json();
    let schemas = &document["components"]["schemas"];
    let status = &schemas["MessageStatus"]["properties"];
    assert_eq!(status["status"]["$ref"], "#/components/schemas/Status");
    assert_eq!(status["sent_at"]["format"], "date-time");
    let instance = &schemas["SendMessage"]["properties"]["instance"];
    assert_eq!(instance["type"], "string");
    assert!(instance["format"].is_null(), "{instance}");
    let codes = &schemas["ErrorCode"]["enum"];
    assert!(elements(codes).any(|code| code == "validation"), "{codes}");
    let send = &document["paths"]["/messages/send"]["post"];
    let key = resolved(&document, &send["parameters"][0]);
    assert_eq!(key["name"], "Idempotency-Key");
    assert!(send["responses"]["201"]["headers"]["X-RateLimit-Remaining"].is_object());
    assert!(send["responses"]["429"]["headers"]["Retry-After"].is_object());
    // Generated clients send the first content type.
    assert!(
        answer
            .text
            .contains(r#""requestBody":{"content":{"text/csv""#)
    );
}

/// Returns the examples of a request body, with their content types.
fn examples<'d>(document: &'d Value, operation: &'d Value) -> Vec<(&'d String, String)> {
    let contents = members(&operation["requestBody"]["content"]);
    let examples = contents.filter_map(|(kind, content)| {
        let schema = resolved(document, &content["schema"]);
        let example = content.get("example").or_else(|| schema.get("example"))?;
        let text = example.as_str().map(str::to_owned);
        Some((kind, text.unwrap_or_else(|| example.to_string())))
    });
    examples.collect()
}

/// Operations whose examples are not sent. The first needs an account at Meta, and the next two the
/// password of a user. The others would post events to the URL of the example webhook, which belongs
/// to somebody else.
const NOT_SENT: [&str; 5] = [
    "discover_numbers",
    "login",
    "change_password",
    "resend_webhook_events",
    "test_webhook",
];

/// Id of a file in the example of a message. The test replaces it by the id of an uploaded file.
const EXAMPLE_FILE: &str = "\"media_id\":12345";

/// Sends all example requests of an API to a new test server. Returns their number.
async fn send_examples(path: &str, base: &str) -> usize {
    let server = TestServer::new().await;
    server.start_posting();
    let document = get(&server, path).await.json();
    server
        .post(
            "/contacts",
            serde_json::json!({
                "phone_number": "+966509999999", "name": "Sara", "group_id": 5,
                "columns": { "City": "Abha" },
            }),
        )
        .await;
    let (mut sent, mut ids) = (0, BTreeMap::<&str, String>::new());
    // The start of a draft deletes it.
    let mut paths = Vec::from_iter(members(&document["paths"]));
    paths.sort_by_key(|(path, _)| *path == "/drafts/{id}/start");
    for (path, item) in paths {
        let collection = path.split('/').nth(1).unwrap();
        for (method, operation) in members(item) {
            let name = operation["operationId"].as_str().unwrap();
            if NOT_SENT.contains(&name) {
                continue;
            }
            for (kind, body) in examples(&document, operation) {
                let id = ids.get(collection).cloned().unwrap_or_default();
                let file = ids.get("media").cloned().unwrap_or_default();
                let body = body.replace(EXAMPLE_FILE, &format!("\"media_id\":{file}"));
                let mut called = path
                    .replace("{instance}", "my-instance")
                    .replace("{id}", &id);
                if path.ends_with("/recipients") {
                    // The example of an audience has added rows already.
                    let batch = server.get(&format!("/batches/{id}")).await.data();
                    called = format!("{called}?from_row={}", batch["rows_received"]);
                }
                let request = http::Request::builder()
                    .method(method.to_uppercase().as_str())
                    .uri(format!("{base}{called}"))
                    .header("content-type", kind)
                    .header("x-api-key", &server.key)
                    .header("authorization", format!("Bearer {OPERATOR}"));
                let answer = server.send(request.body(Body::from(body)).unwrap()).await;
                // The example batch has not ended, so a retry gets no further than its state.
                // Nor does an edit, unless the example message has been sent meanwhile.
                // Nobody has written a possible or a doubtful opt-out.
                let needs_state = ["possible-opt-outs", "doubtful-opt-outs"].contains(&collection)
                    || path.contains("/retry")
                    || path == "/messages/{id}/edit";
                // Only routes of an instance itself may need a real number.
                let is_good = answer.status.is_success()
                    || (collection == "instances" && answer.code() == "unsupported_by_channel")
                    || (needs_state && answer.code() == "wrong_state");
                assert!(is_good, "{method} {called}: {}", answer.text);
                if let Some(id) = answer.data()["id"]
                    .as_u64()
                    .or(answer.data()["message_id"].as_u64())
                {
                    ids.insert(collection, id.to_string());
                }
                sent += 1;
            }
        }
    }
    let first = server.post("/messages/send", text("Hello")).await;
    assert_eq!(
        first.status, 201,
        "the examples must not prevent an ordinary request"
    );
    sent
}

#[tokio::test(flavor = "multi_thread")]
async fn every_example_request_works() {
    for (path, base) in APIS {
        let sent = send_examples(path, base).await;
        assert!(sent >= 18, "{sent} examples in {path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn root_leads_to_a_page_that_begins_with_the_integration_api() {
    let server = TestServer::new().await;

    let root = get(&server, "/").await;
    let page = get(&server, "/docs/").await;
    let script = get(&server, "/docs/swagger-initializer.js").await.text;

    assert_eq!(root.headers["location"], "/docs/");
    assert!(
        page.text.contains("<title>Zajil API</title>"),
        "{}",
        page.text
    );
    let places = APIS.map(|(path, _)| script.find(path).unwrap());
    assert!(places[0] < places[1], "{script}");
    for choice in [
        r#""filter": true"#,
        r#""docExpansion": "none""#,
        r#""persistAuthorization": true"#,
    ] {
        assert!(script.contains(choice), "{choice}: {script}");
    }
}

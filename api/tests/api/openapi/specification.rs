//! Tests that the OpenAPI documents and the routes of the server match.

use std::collections::BTreeSet;

use axum::body::Body;
use serde_json::Value;
use zajil_contract::openapi;
use zajil_contract::route::{DASHBOARD, INTEGRATION, RouteInfo};

use crate::support::{TestServer, request};

/// The root of each API, and its document.
const APIS: [(&str, &str); 2] = [
    (INTEGRATION, openapi::INTEGRATION),
    (DASHBOARD, openapi::DASHBOARD),
];

async fn document(server: &TestServer, path: &str) -> Value {
    let request = request("GET", path).body(Body::empty()).unwrap();
    server.send(request).await.json()
}

/// Returns the method and the whole path of each documented route.
async fn operations(server: &TestServer) -> Vec<String> {
    let mut operations = Vec::new();
    for (root, path) in APIS {
        for (path, item) in document(server, path).await["paths"].as_object().unwrap() {
            let methods = item.as_object().unwrap().keys();
            operations
                .extend(methods.map(|method| format!("{} {root}{path}", method.to_uppercase())));
        }
    }
    operations
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_routes_name_their_replacements() {
    let server = TestServer::new().await;
    let both = request("GET", "/openapi.json").body(Body::empty()).unwrap();
    let pacing = "/instances/my-instance/pacing";

    for (response, status, replacement) in [
        (server.send(both).await, 404, openapi::INTEGRATION),
        (
            server
                .dashboard("GET", "/overview/period", Value::Null)
                .await,
            404,
            "GET /stats/report",
        ),
        (
            server.dashboard("PUT", pacing, Value::Null).await,
            405,
            "PATCH /instances/{instance}",
        ),
    ] {
        assert_eq!(response.status, status, "{}", response.text);
        assert!(response.has_cause("wrong_route"), "{}", response.text);
        assert!(response.text.contains(replacement), "{}", response.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn documented_routes_exist() {
    let mut server = TestServer::new().await;

    for (number, operation) in operations(&server).await.into_iter().enumerate() {
        // A server limits failed authentication by address, so continue with a new one.
        if number % 50 == 49 {
            server = TestServer::new().await;
        }
        let (method, path) = operation.split_once(' ').unwrap();
        let concrete = path
            .replace("{id}", "1")
            .replace("{instance}", "x")
            .replace("{phone}", "1");
        let answer = server
            .send(request(method, &concrete).body(Body::empty()).unwrap())
            .await;
        let expected = match path.strip_prefix("/api/v1/dashboard/auth/") {
            Some("methods") => 200,
            Some("login") => 400,
            Some("sso/start" | "sso/finish") => 409,
            _ => 401,
        };
        assert_eq!(
            answer.status.as_u16(),
            expected,
            "{operation}: {}",
            answer.text
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operation_ids_are_unique_and_well_formed() {
    let server = TestServer::new().await;

    for path in openapi::PATHS {
        let (document, mut names) = (document(&server, path).await, BTreeSet::new());
        let items = document["paths"].as_object().unwrap().values();
        for operation in items.flat_map(|item| item.as_object().unwrap().values()) {
            let name = operation["operationId"].as_str().unwrap();
            assert!(
                name.bytes()
                    .all(|byte| byte.is_ascii_lowercase() || byte == b'_'),
                "{name}"
            );
            assert!(names.insert(name.to_owned()), "{name} is there twice");
            assert!(operation["responses"]["422"].is_object(), "{name}");
        }
        assert!(document["openapi"].as_str().unwrap().starts_with("3.1"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn documentation_loads_nothing_from_other_servers() {
    let server = TestServer::new().await;

    let page = server
        .send(request("GET", "/docs/").body(Body::empty()).unwrap())
        .await;
    let script = request("GET", "/docs/swagger-initializer.js")
        .body(Body::empty())
        .unwrap();
    let script = server.send(script).await;

    assert_eq!(page.status, 200);
    assert!(!page.text.contains("://"), "{}", page.text);
    assert!(!script.text.contains("://"), "{}", script.text);
    // By default, the page sends the address of the document to a validator on the internet.
    let validator = r#""validatorUrl": "none""#;
    assert!(script.text.contains(validator), "{}", script.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn examples_of_errors_equal_the_responses() {
    let server = TestServer::new().await;
    let responses =
        document(&server, openapi::INTEGRATION).await["paths"]["/contacts"]["post"]["responses"]
            .take();

    for key in ["wrong", &server.key] {
        let response = server
            .call_with("POST", "/contacts", key, serde_json::json!({}))
            .await;

        assert_eq!(
            responses[response.status.as_str()]["content"]["application/json"]["example"],
            response.json()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn schemas_of_events_have_the_fields_of_their_bodies() {
    let document = document(&TestServer::new().await, openapi::INTEGRATION).await;
    let events = document["webhooks"].as_object().unwrap();

    assert!(events.contains_key("message.read"));
    for (kind, item) in events {
        let body = &item["post"]["requestBody"]["content"]["application/json"];
        let schema = &document
            .pointer(&body["schema"]["$ref"].as_str().unwrap()[1..])
            .unwrap()["properties"]["data"];
        let data = body["example"]["data"].as_object().unwrap();
        for name in data.keys() {
            assert!(schema["properties"][name].is_object(), "{kind}: {name}");
        }
        for name in schema["required"].as_array().unwrap() {
            assert!(data.contains_key(name.as_str().unwrap()), "{kind}: {name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_reference_leads_to_a_described_schema() {
    let server = TestServer::new().await;

    for path in openapi::PATHS {
        let response = server
            .send(request("GET", path).body(Body::empty()).unwrap())
            .await;
        let document = response.json();

        for link in response.text.split(r##""$ref":"#"##).skip(1) {
            let pointer = link.split('"').next().unwrap();
            let target = document.pointer(pointer);
            assert!(
                target.is_some_and(|to| to.get("$ref").is_none()),
                "{path}: {pointer}"
            );
        }
    }
}

#[test]
fn every_route_of_the_contract_has_one_handler() {
    let names = |routes: Vec<&'static RouteInfo>| {
        let mut names = Vec::from_iter(routes.iter().map(|route| route.name));
        names.sort_unstable();
        names
    };

    assert_eq!(
        names(zajil_api::served_routes()),
        names(zajil_contract::ROUTES.concat())
    );
}

//! Tests of which role, and which account, reaches each route of the Dashboard API.

use serde_json::{Value, json};
use zajil_actors::directory::Role;

use crate::access::users::PASSWORD;
use crate::media::uploaded;
use crate::support::{self, TestServer, request, text};

impl TestServer {
    /// Returns method and path of the routes of the Dashboard API, except those of the session.
    pub(crate) async fn dashboard_routes(&self) -> Vec<(String, String)> {
        let document = request("GET", "/openapi/dashboard.json").body(support::json(&Value::Null));
        let (document, mut routes) = (self.send(document.unwrap()).await.json(), Vec::new());
        for (path, item) in document["paths"].as_object().unwrap() {
            let methods = item
                .as_object()
                .unwrap()
                .keys()
                .filter(|_| !path.starts_with("/auth/"));
            routes.extend(methods.map(|method| (method.to_uppercase(), path.clone())));
        }
        routes
    }
}

pub(crate) fn with_id(path: &str, id: &Value) -> String {
    let part = |it: &str| {
        if it.starts_with('{') {
            id.to_string()
        } else {
            it.to_owned()
        }
    };
    Vec::from_iter(path.split('/').map(part)).join("/")
}

pub(crate) fn concerns_all_accounts(path: &str) -> bool {
    path.starts_with("/accounts") || path.starts_with("/usage") || path == "/creations"
}

/// The rules of `docs/ACCESS.md`.
pub(crate) fn documented_role(method: &str, path: &str) -> Role {
    let (first, last) = (
        path.split('/').nth(1).unwrap(),
        path.rsplit('/').next().unwrap(),
    );
    match (method, first, last) {
        (_, "api-keys" | "audit" | "creations" | "users" | "webhooks", _)
        | (_, _, "pairing" | "export") => Role::Admin,
        ("GET", ..) => Role::Viewer,
        (_, _, "check-numbers" | "typing") => Role::Sender,
        (_, "account" | "accounts", _)
        | (_, "channel-numbers" | "doubtful-opt-outs" | "instances" | "people", _)
        | (_, "channel-templates", "delete" | "remove")
        | ("DELETE", "suppressions", _) => Role::Admin,
        _ => Role::Sender,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_admits_exactly_the_documented_roles() {
    let server = TestServer::new().await;
    let routes = server.dashboard_routes().await;
    assert!(routes.len() > 100);

    for role in Role::ALL {
        let (_, token) = server.user(role.label()).await;
        for (method, path) in &routes {
            let response = server
                .call_as(&token, method, &with_id(path, &json!(1)), json!({}))
                .await;

            assert_eq!(
                response.status == 403,
                role < documented_role(method, path)
                    || path == "/cluster"
                    || concerns_all_accounts(path),
                "{role:?} {method} {path}"
            );
            assert_ne!(response.status, 401);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn admin_of_another_account_reaches_nothing_on_any_route() {
    let server = TestServer::new().await;
    server.start_posting();
    let made = async |path: &str, body| server.dashboard("POST", path, body).await.data();
    let first =
        async |path: &str| server.dashboard("GET", path, Value::Null).await.data()[0]["id"].take();
    let phone = json!({ "phone_number": "+966501234567" });
    let batch = json!({ "name": "b", "instance": "my-instance", "content": "Hi" });
    let ids = [
        ("api-keys", first("/api-keys").await),
        ("users", first("/users").await),
        ("instances", first("/instances").await),
        (
            "messages",
            made("/messages/send", text("Hi")).await["message_id"].take(),
        ),
        ("drafts", made("/drafts", json!({})).await["id"].take()),
        ("batches", made("/batches", batch).await["id"].take()),
        (
            "contacts",
            made("/contacts", phone.clone()).await["id"].take(),
        ),
        (
            "templates",
            made("/templates", json!({ "name": "t", "content": "Hi" })).await["id"].take(),
        ),
        (
            "webhooks",
            made(
                "/webhooks",
                json!({ "url": "http://127.0.0.1:9/", "enabled": false }),
            )
            .await["id"]
                .take(),
        ),
        ("media", uploaded(&server, "hello").await),
    ];
    made("/suppressions", phone).await;
    let (other, _) = server.other_account().await;
    server
        .engine
        .directory()
        .create_user(other, "other@x", "O", PASSWORD, Role::Admin)
        .await
        .unwrap();
    let token = server.sign_in("other@x", PASSWORD).await.unwrap();

    for (method, path) in server.dashboard_routes().await {
        let own = ids
            .iter()
            .find(|(kind, _)| path.starts_with(&format!("/{kind}/")) && path.contains('{'));
        let id = own.map_or(json!(966_501_234_567_u64), |(_, id)| id.clone());
        let response = server
            .call_in(
                &token,
                server.account,
                &format!("{method} {}", with_id(&path, &id)),
                json!({}),
            )
            .await;

        assert!(
            own.is_none() || response.status == 404,
            "{method} {path}: {}",
            response.text
        );
        for (kind, id) in &ids {
            assert!(
                !response.text.contains(&id.as_u64().unwrap().to_string()),
                "{path} shows {kind}"
            );
        }
    }
    let person = server.get("/people/966501234567").await.data();
    assert_eq!(
        (
            &person["messages"][0]["content"],
            &person["opt_outs"][0]["scope"]
        ),
        (&json!("Hi"), &json!("all"))
    );
}

//! Tests of the list of what a user has created.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::access::users::PASSWORD;
use crate::support::{TestServer, json, request};

const SARA: &str = "sara@x";

const HOOK: &str = "http://127.0.0.1:9/hook";

/// Sara manages all accounts, and has set up a key, a user and a webhook in the account `other`.
struct Agency {
    server: TestServer,
    sara: String,
    sara_id: Value,
}

impl Agency {
    async fn new() -> Self {
        let server = TestServer::new().await;
        server.start_posting();
        let user = json!({ "email": SARA, "password": PASSWORD, "role": "admin" });
        let sara_id = server.dashboard("POST", "/users", user).await.data()["id"].take();
        let right = json!({ "manages_accounts": true });
        let path = format!("/users/{sara_id}");
        server.dashboard("PATCH", &path, right).await;
        server.other_account().await;
        let agency = Self {
            sara: sign_in(&server, SARA).await,
            server,
            sara_id,
        };
        let user = json!({ "email": "client@x", "password": PASSWORD, "role": "admin" });
        for (path, body) in [
            ("/api-keys", key("shop")),
            ("/users", user),
            ("/webhooks", json!({ "url": HOOK, "enabled": false })),
        ] {
            agency.ask(&agency.sara, "POST", path, &body).await;
            // Each line is then in another hour of the audit log.
            sleep(Duration::from_secs(3_599)).await;
        }
        agency
    }

    /// Calls the Dashboard API in the account `other`.
    async fn ask(&self, token: &str, method: &str, path: &str, body: &Value) -> Value {
        let request = request(method, &format!("/api/v1/dashboard{path}"))
            .header("authorization", format!("Bearer {token}"))
            .header("x-account", "other")
            .header("content-type", "application/json")
            .body(json(body));
        let response = self.server.send(request.unwrap()).await;
        assert!(response.status.is_success(), "{}", response.text);
        response.data()
    }

    async fn list(&self, token: &str, path: &str) -> Vec<String> {
        let all = self.ask(token, "GET", path, &Value::Null).await;
        let line = |one: &Value| {
            let words = ["account_name", "kind", "name", "involvement"];
            words.map(|name| one[name].as_str().unwrap()).join(" ")
        };
        let lines = all.as_array().unwrap().iter().map(line);
        // The test server stores its first user without a request.
        let own = &self.server.email;
        lines.filter(|line| !line.contains(own)).collect()
    }
}

fn key(name: &str) -> Value {
    json!({ "name": name, "permissions": ["manage_webhooks"] })
}

async fn sign_in(server: &TestServer, email: &str) -> String {
    let login = json!({ "email": email, "password": PASSWORD });
    let session = server.call_as("", "POST", "/auth/login", login).await;
    session.data()["token"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn list_is_the_same_after_the_user_is_deleted() {
    let agency = Agency::new().await;
    let (server, sara) = (&agency.server, &agency.sara);
    let client = sign_in(server, "client@x").await;
    let create = async |token, name| agency.ask(token, "POST", "/api-keys", &key(name)).await;
    create(&client, "theirs").await;
    let rotation = format!("/api-keys/{}/rotate", create(&client, "seen").await["id"]);
    agency.ask(sara, "POST", &rotation, &json!({})).await;
    let old = create(sara, "old").await;
    let second = json!({ "url": format!("{HOOK}/2"), "enabled": false });
    let secret = old["key"].as_str().unwrap();
    server.call_with("POST", "/webhooks", secret, second).await;
    let revoked = format!("/api-keys/{}", old["id"]);
    agency.ask(sara, "DELETE", &revoked, &Value::Null).await;
    let list = async |path: &str| {
        let mut lines = agency.list(crate::support::OPERATOR, path).await;
        lines.sort();
        lines
    };

    let before = list("/creations?user=Sara@X").await;
    let id = agency.sara_id.to_string().parse().unwrap();
    let directory = server.engine.directory();
    directory.remove_user(server.account, id).await.unwrap();

    let expected = [
        "other key seen rotated".to_owned(),
        "other key shop created".to_owned(),
        "other user client@x created".to_owned(),
        format!("other webhook {HOOK} created"),
        format!("other webhook {HOOK}/2 created_with_key"),
    ];
    assert_eq!(before, expected);
    assert_eq!(list("/creations?user=sara@x").await, expected);
    assert_eq!(list(&format!("/creations?user={id}")).await, expected);
    sleep(Duration::from_secs(1)).await;
    let again = json!({ "email": SARA, "password": PASSWORD });
    agency.ask(&client, "POST", "/users", &again).await;
    assert_eq!(list("/creations?user=sara@x").await, expected);
}

#[tokio::test(start_paused = true)]
async fn admin_of_a_client_sees_only_their_own_account() {
    let agency = Agency::new().await;
    let (server, sara) = (&agency.server, &agency.sara);
    server.call_as(sara, "POST", "/api-keys", key("own")).await;
    let client = sign_in(server, "client@x").await;

    let seen = agency.list(&client, "/users/creations?user=sara@x").await;
    let all = server.call_as(&client, "GET", "/creations?user=sara@x", Value::Null);

    assert_eq!(seen.len(), 3, "{seen:?}");
    assert_eq!(all.await.status, 403);
    assert_eq!(agency.list(sara, "/creations?user=sara@x").await.len(), 4);
}

#[tokio::test(start_paused = true)]
async fn mistyped_address_gets_a_warning() {
    let server = TestServer::new().await;

    let found = server
        .dashboard("GET", "/users/creations?user=nobody@x", Value::Null)
        .await;

    assert!(found.has_cause("author_unknown"), "{}", found.text);
}

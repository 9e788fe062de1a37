//! Tests of the right to manage all accounts: who gets it, and what it reaches.

use std::fmt::Display;

use serde_json::{Value, json};
use zajil_actors::directory::Role;

use crate::access::roles::{concerns_all_accounts, documented_role, with_id};
use crate::access::users::PASSWORD;
use crate::support::{self, OPERATOR, TestResponse, TestServer, request};

impl TestServer {
    /// Calls a route of the Dashboard API, such as `GET /users`, and names an account.
    pub(crate) async fn call_in(
        &self,
        token: &str,
        account: impl Display,
        route: &str,
        body: Value,
    ) -> TestResponse {
        let (method, path) = route.split_once(' ').unwrap();
        let request = request(method, &format!("/api/v1/dashboard{path}"))
            .header("authorization", format!("Bearer {token}"))
            .header("x-account", account.to_string().into_bytes());
        self.send(request.body(support::json(&body)).unwrap()).await
    }

    /// Like [`Self::user`], for a user who manages all accounts.
    pub(crate) async fn manager(&self, role: &str) -> (String, String) {
        let (path, token) = self.user(role).await;
        let granted = self
            .dashboard("PATCH", &path, json!({ "manages_accounts": true }))
            .await;
        assert_eq!(granted.data()["manages_accounts"], true);
        (path, token)
    }
}

#[tokio::test(start_paused = true)]
async fn manager_has_their_own_role_on_every_route() {
    for role in Role::ALL {
        let server = TestServer::new().await;
        let (_, token) = server.manager(role.label()).await;
        let (other, _) = server.other_account().await;

        for (method, path) in server.dashboard_routes().await {
            let route = format!("{method} {}", with_id(&path, &json!(1)));
            let response = server.call_in(&token, other, &route, json!({})).await;

            let is_refused = role < documented_role(&method, &path) || path == "/cluster";
            assert_eq!(response.status == 403, is_refused, "{role:?} {route}");
            assert_ne!(response.status, 401, "{route}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn operator_mark_and_keys_reach_no_other_account() {
    let server = TestServer::new().await;
    let (user, token) = server.user("admin").await;
    server
        .dashboard("PATCH", &user, json!({ "operator": true }))
        .await;
    let (other, _) = server.other_account().await;
    let mut routes = server.dashboard_routes().await;
    routes.retain(|(_, path)| concerns_all_accounts(path));

    assert_eq!(routes.len(), 9);
    for (method, path) in routes {
        let route = format!("{method} {}", with_id(&path, &json!(other.get())));
        let by_user = server.call_in(&token, other, &route, json!({})).await;
        let by_key = server.call_in(&server.key, other, &route, json!({})).await;
        assert!(by_user.has_cause("managers_only"), "{route}");
        assert_eq!(by_key.status, 401, "{route}");
    }
    let me = server
        .call_in(&token, other, "GET /auth/me", Value::Null)
        .await;
    let unknown = server
        .call_in(&token, "nobody", "GET /auth/me", Value::Null)
        .await;
    assert_eq!((me.status.as_u16(), me.text), (404, unknown.text));
}

#[tokio::test(start_paused = true)]
async fn former_manager_does_not_act_at_home_by_mistake() {
    let server = TestServer::new().await;
    let (user, token) = server.manager("admin").await;
    server
        .dashboard("PATCH", &user, json!({ "manages_accounts": false }))
        .await;
    let (other, _) = server.other_account().await;

    for (account, status) in [(other, 404), (server.account, 200)] {
        let change = json!({ "country": "EG" });
        let response = server
            .call_in(&token, account, "PATCH /account", change)
            .await;
        assert_eq!(response.status, status, "{}", response.text);
    }
}

#[tokio::test(start_paused = true)]
async fn not_even_a_manager_grants_the_right() {
    let server = TestServer::new().await;
    let (_, token) = server.manager("admin").await;
    let (viewer, _) = server.user("viewer").await;
    let new = json!({ "email": "new@x", "password": PASSWORD, "manages_accounts": true });

    let granted = server
        .call_as(
            &token,
            "PATCH",
            &viewer,
            json!({ "manages_accounts": true }),
        )
        .await;
    let created = server.call_as(&token, "POST", "/users", new).await;
    let operated = crate::operations::ask(&server, "GET", "/accounts", &token, Value::Null).await;

    assert_eq!(granted.status, 403);
    assert_eq!(created.invalid_fields(), ["manages_accounts"]);
    assert_eq!(operated.status, 401);
}

#[tokio::test(start_paused = true)]
async fn admin_who_widens_a_managers_access_removes_the_right() {
    let server = TestServer::new().await;
    let (_, admin) = server.user("admin").await;
    let (manager, _) = server.user("sender").await;
    let reset = json!({ "password": "seven green camels" });
    let cases = [
        (admin.as_str(), reset.clone(), false),
        (&admin, json!({ "role": "admin" }), false),
        (&admin, json!({ "disabled": false }), false),
        (&admin, json!({ "name": "Sara", "role": "sender" }), true),
        (OPERATOR, reset, true),
    ];

    for (token, change, keeps) in cases {
        let start = json!({ "manages_accounts": true, "role": "sender", "disabled": true });
        server.dashboard("PATCH", &manager, start).await;

        let changed = server
            .call_as(token, "PATCH", &manager, change.clone())
            .await;

        assert_eq!(changed.data()["manages_accounts"], keeps, "{change}");
        assert_eq!(changed.has_cause("manager_right_removed"), !keeps);
    }
}

#[tokio::test(start_paused = true)]
async fn clients_audit_log_names_the_manager() {
    let server = TestServer::new().await;
    let (_, token) = server.manager("admin").await;
    let call = async |route, body| server.call_in(&token, "مخبز", route, body).await;

    call("POST /accounts", json!({ "name": "cafe" })).await;
    call(
        "POST /accounts/cafe/suspension",
        json!({ "suspended": true }),
    )
    .await;
    call("PATCH /accounts/cafe", json!({ "name": "مخبز" })).await;
    call("GET /suppressions/export", Value::Null).await;
    let me = call("GET /auth/me", Value::Null).await.data();
    call("POST /auth/logout", Value::Null).await;

    assert_eq!(me["account_name"], "مخبز");
    assert_eq!(me["account_suspended"], true);
    assert_eq!(me["own_account_id"], server.account.get());
    let log = server
        .call_in(OPERATOR, "مخبز", "GET /audit?actor=admin@x", Value::Null)
        .await
        .data();
    let lines = log["lines"].as_array().unwrap().iter();
    let mut actions = Vec::from_iter(lines.filter_map(|line| line["action"].as_str()));
    actions.sort_unstable();
    assert_eq!(
        actions,
        [
            "account.created",
            "account.suspended",
            "account.updated",
            "suppression.exported"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn only_the_token_suspends_a_managers_own_account() {
    let server = TestServer::new().await;
    let (_, token) = server.manager("admin").await;
    let (other, _) = server.other_account().await;
    let (path, body) = ("/accounts/default/suspension", json!({ "suspended": true }));

    let refused = server.call_as(&token, "POST", path, body.clone()).await;
    server.dashboard("POST", path, body).await;

    assert!(refused.has_cause("own_account"));
    for route in ["GET /accounts", "GET /instances"] {
        let response = server.call_in(&token, other, route, Value::Null).await;
        assert!(response.has_cause("account_suspended"), "{route}");
    }
    let deleted = server
        .dashboard(
            "POST",
            "/accounts/default/deletion",
            json!({ "name": "default" }),
        )
        .await;
    assert!(deleted.has_cause("account_has_manager"));
}

//! Tests of users: their passwords and sessions, and what their removal leaves behind.

use serde_json::{Value, json};

use crate::support::{self, OPERATOR, TestResponse, TestServer, request, send_request, text};

pub(crate) const PASSWORD: &str = "purple ladder";

impl TestServer {
    pub(crate) async fn call_as(
        &self,
        token: &str,
        method: &str,
        path: &str,
        body: Value,
    ) -> TestResponse {
        let request = request(method, &format!("/api/v1/dashboard{path}"))
            .header("authorization", format!("Bearer {token}"));
        self.send(request.body(support::json(&body)).unwrap()).await
    }

    pub(crate) async fn operate(&self, method: &str, path: &str, body: Value) {
        let request = request(method, path).header("authorization", format!("Bearer {OPERATOR}"));
        let response = send_request(
            &self.operations,
            request.body(support::json(&body)).unwrap(),
        )
        .await;
        assert_eq!(response.status, 200, "{}", response.text);
    }

    pub(crate) async fn sign_in(&self, email: &str, password: &str) -> Option<String> {
        let body = json!({ "email": email, "password": password });
        self.call_as("", "POST", "/auth/login", body).await.data()["token"]
            .as_str()
            .map(str::to_owned)
    }

    /// Creates the user `ROLE@x`. Returns their path and the token of a session.
    pub(crate) async fn user(&self, role: &str) -> (String, String) {
        let email = format!("{role}@x");
        let body = json!({ "email": email, "password": PASSWORD, "role": role });
        let id = self.dashboard("POST", "/users", body).await.data()["id"].take();
        (
            format!("/users/{id}"),
            self.sign_in(&email, PASSWORD).await.unwrap(),
        )
    }

    pub(super) async fn session_status(&self, token: &str) -> u16 {
        self.call_as(token, "GET", "/auth/me", Value::Null)
            .await
            .status
            .as_u16()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn disabling_reset_and_removal_end_sessions_for_good() {
    let server = TestServer::new().await;
    let (user, token) = server.user("sender").await;
    let change = async |body| assert_eq!(server.dashboard("PATCH", &user, body).await.status, 200);

    change(json!({ "disabled": true })).await;
    assert_eq!(server.sign_in("sender@x", PASSWORD).await, None);
    change(json!({ "disabled": false })).await;
    assert_eq!(server.session_status(&token).await, 401);

    let token = server.sign_in("sender@x", PASSWORD).await.unwrap();
    change(json!({ "role": "viewer" })).await;
    assert_eq!(
        server
            .call_as(&token, "POST", "/messages/send", text("Hi"))
            .await
            .status,
        403
    );
    change(json!({ "password": "another one" })).await;
    assert_eq!(server.session_status(&token).await, 401);

    let token = server.sign_in("sender@x", "another one").await.unwrap();
    server.dashboard("DELETE", &user, Value::Null).await;
    assert_eq!(server.session_status(&token).await, 401);
    assert_ne!(
        server.user("sender").await.0,
        user,
        "the email is free again"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn own_password_changes_only_with_the_present_one() {
    let server = TestServer::new().await;
    let (_, token) = server.user("viewer").await;
    let change = async |current| {
        let body = json!({ "current_password": current, "password": "another one" });
        server.call_as(&token, "POST", "/auth/password", body).await
    };

    assert_eq!(
        change("a guess").await.invalid_fields(),
        ["current_password"]
    );
    let session = change(PASSWORD).await.data();

    assert_eq!(server.session_status(&token).await, 401);
    assert_eq!(
        server
            .session_status(session["token"].as_str().unwrap())
            .await,
        200
    );
    assert!(server.sign_in("viewer@x", "another one").await.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_another_admin_takes_access_and_learns_of_keys() {
    let server = TestServer::new().await;
    let (user, token) = server.user("admin").await;
    let key = json!({ "name": "hers", "permissions": ["send_message"] });
    server.call_as(&token, "POST", "/api-keys", key).await;

    for body in [
        json!({ "role": "viewer" }),
        json!({ "disabled": true }),
        json!({ "password": PASSWORD }),
    ] {
        assert_eq!(
            server.call_as(&token, "PATCH", &user, body).await.status,
            409
        );
    }
    assert_eq!(
        server
            .call_as(&token, "DELETE", &user, Value::Null)
            .await
            .status,
        409
    );
    assert_eq!(
        server
            .dashboard("PATCH", &user, json!({ "disable": true }))
            .await
            .status,
        422
    );
    assert!(
        server
            .dashboard("DELETE", &user, Value::Null)
            .await
            .cause("key_stays_valid")["values"]["name"]
            == "hers"
    );
}

#[tokio::test(start_paused = true)]
async fn removal_names_the_keys_that_the_user_rotated() {
    let server = TestServer::new().await;
    let (user, token) = server.user("admin").await;
    let key = json!({ "name": "shared", "permissions": ["send_message"] });
    let id = server.dashboard("POST", "/api-keys", key).await.data()["id"].take();
    let rotate = format!("/api-keys/{id}/rotate");
    server.call_as(&token, "POST", &rotate, json!({})).await;
    let rotated = server.dashboard("POST", &rotate, json!({})).await.data();
    assert!(rotated["overlap_ends_at"].as_str() > rotated["created_at"].as_str());

    let removed = server.dashboard("DELETE", &user, Value::Null).await;

    assert_eq!(removed.json()["warnings"].as_array().unwrap().len(), 1);
    let advice = format!("zajil key rotate {id} --overlap 0s");
    assert!(removed.text.contains(&advice), "{}", removed.text);
}

#[tokio::test(start_paused = true)]
async fn easy_passwords_are_refused_and_long_ones_work() {
    let server = TestServer::new().await;
    let weak = ["password: password_weak"];
    let create = |password: &str| {
        let body = json!({ "email": "nadia@bakery", "password": password });
        server.dashboard("POST", "/users", body)
    };
    assert_eq!(create("password12345").await.field_causes(), weak);
    let user = format!("/users/{}", create(PASSWORD).await.data()["id"]);
    let reset = |password: &str| server.dashboard("PATCH", &user, json!({ "password": password }));
    let longest = format!("{PASSWORD:x<1024}");

    assert_eq!(reset("nadia@bakery").await.field_causes(), weak);
    assert_eq!(reset(&longest).await.status, 200);
    assert_eq!(reset(&format!("{longest}x")).await.status, 422);
    let token = server.sign_in("nadia@bakery", &longest).await.unwrap();
    let body = json!({ "current_password": longest, "password": "password" });
    let changed = server.call_as(&token, "POST", "/auth/password", body).await;
    assert_eq!(changed.field_causes(), weak);
    assert!(server.sign_in("nadia@bakery", &longest).await.is_some());
}

#[tokio::test(start_paused = true)]
async fn operator_is_warned_of_an_admin_by_default() {
    let server = TestServer::new().await;

    for (email, role) in [("a@x", None), ("b@x", Some("admin"))] {
        let body = json!({ "email": email, "password": PASSWORD, "role": role });
        let post = request("POST", "/users").header("authorization", format!("Bearer {OPERATOR}"));
        let created =
            send_request(&server.operations, post.body(support::json(&body)).unwrap()).await;

        assert_eq!(created.data()["role"], "admin");
        assert_eq!(created.has_cause("role_assumed"), role.is_none());
    }
}

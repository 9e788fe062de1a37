//! The console over plain HTTP: sessions, origins, roles and isolation, on every route.

mod accounts;
mod browser;
mod causes;
mod contacts;
mod drafts;
mod editing;
mod figures;
mod first_minutes;
mod forms;
mod overview;
mod rehearsal;
mod replies;
mod results;
mod review;
mod send;
mod settings;
mod start;

use anyhow::Result;
use serde_json::json;
use zajil_tests::http::RequestOptions;
use zajil_tests::node::NodeOptions;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};

use browser::{Browser, PERSON, api, in_account, manager};

fn concrete(path: &str, id: &str) -> String {
    path.replace("{id}", id).replace("{address}", PERSON)
}

fn routes_with_session() -> impl Iterator<Item = (&'static str, &'static str)> {
    let for_anyone = ["/console/login", "/console/logout", "/console/preferences"];
    zajil_console::routes()
        .filter(move |(_, path)| !for_anyone.iter().any(|own| path.starts_with(own)))
}

/// The rules of `docs/CONSOLE.md`: 0 is a viewer, 1 a sender, 2 an admin, and 3 needs a further right.
fn documented_rank(method: &str, path: &str) -> usize {
    match (method, &path.split('/').collect::<Vec<_>>()[2..]) {
        (_, ["cluster"] | ["accounts", ..]) => 3,
        (
            _,
            ["webhooks", ..]
            | ["settings", "keys" | "users" | "audit", ..]
            | ["numbers", _, _]
            | ["numbers", "new"],
        )
        | (
            _,
            [.., "export" | "export.csv" | "erase" | "unmark"]
            | ["templates" | "opt-outs", .., "delete"],
        )
        | (
            "POST",
            ["settings", "account" | "consent" | "prices" | "rules"] | ["opt-outs", "doubtful"],
        ) => 2,
        ("GET", ["contacts", "columns" | "groups" | "values"]) => 0,
        (_, [.., "import" | "retry" | "stop-buttons"]) => 1,
        (_, [_, "new" | "editor"] | ["contacts" | "drafts", _]) => 1,
        ("GET", _) | (_, ["settings", "password"]) => 0,
        _ => 1,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_needs_a_session() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let stranger = Browser::at(&scenario);
    for (method, path) in routes_with_session() {
        let response = stranger
            .send(method, &concrete(path, "1"), "")
            .await
            .expect_status(303);
        assert!(
            response
                .header("location")
                .unwrap()
                .starts_with("/console/login?"),
            "{path}"
        );
        assert!(
            response
                .header("content-security-policy")
                .unwrap()
                .starts_with("default-src 'none'")
        );
        assert_eq!(response.header("cache-control"), Some("no-store"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_post_needs_the_own_origin() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let from = |origin: &str| RequestOptions::empty().with("origin", origin);
    for (method, path) in zajil_console::routes().filter(|route| route.0 == "POST") {
        for foreign in [
            RequestOptions::empty(),
            from("null"),
            from("http://127.0.0.1:1"),
            from(&admin.origin).with("sec-fetch-site", "same-site"),
        ] {
            assert_eq!(
                admin
                    .call(method, &concrete(path, "1"), foreign)
                    .await
                    .status,
                403,
                "{path}"
            );
        }
    }
    admin.get("/console/").await.expect_status(200);
    admin
        .call("POST", "/console/logout", from(&admin.origin))
        .await
        .expect_status(303);
    admin.get("/console/").await.expect_status(303);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_admits_exactly_the_documented_roles() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    for (rank, role) in ["viewer", "sender", "admin"].into_iter().enumerate() {
        let user = Browser::signed_in(&scenario, scenario.account.id, role).await;
        for (method, path) in routes_with_session() {
            let status = user.send(method, &concrete(path, "1"), "").await.status;
            assert_eq!(
                status == 403,
                rank < documented_rank(method, path),
                "{role} {method} {path}"
            );
            assert_ne!(status, 500, "{role} {method} {path}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn no_route_reaches_another_account() -> Result<()> {
    const SECRET: &str = "confidential";
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.1");
    let scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let owner = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let made = async |path, body| api(&scenario, "POST", path, body).await["id"].take();
    let message = json!({ "instance": SECRET, "recipient": PERSON, "content": SECRET });
    let webhook = json!({ "url": format!("{}/{SECRET}", owner.origin), "enabled": false });
    let file = RequestOptions::bytes("text/plain", SECRET).with("x-api-key", &scenario.account.key);
    let ids = [
        (
            "/numbers/",
            made("/instances", json!({ "instance_name": SECRET })).await,
        ),
        (
            "/messages/",
            api(&scenario, "POST", "/messages/send", message).await["message_id"].take(),
        ),
        (
            "/campaigns/",
            made(
                "/batches",
                json!({ "name": SECRET, "instance": SECRET, "content": "Hi" }),
            )
            .await,
        ),
        (
            "/contacts/",
            made(
                "/contacts",
                json!({ "name": SECRET, "phone_number": PERSON }),
            )
            .await,
        ),
        (
            "/keys/",
            made(
                "/api-keys",
                json!({ "name": SECRET, "permissions": ["send_message"] }),
            )
            .await,
        ),
        (
            "/users/",
            made(
                "/users",
                json!({ "email": "confidential@x", "password": "long-enough" }),
            )
            .await,
        ),
        (
            "/drafts/",
            made(
                "/drafts",
                json!({ "forms": { "message": "name=confidential" } }),
            )
            .await,
        ),
        ("/webhooks/", made("/webhooks", webhook).await),
        (
            "/media/",
            owner
                .call("POST", "/integration/v1/media", file)
                .await
                .data()["id"]
                .take(),
        ),
    ];
    let other = scenario.operator.create_account("other").await.id;
    let admin = Browser::signed_in(&scenario, other, "admin").await;
    let manager = manager(&scenario, "admin").await;
    let form = format!(
        "instance={}&recipient={PERSON}&content=Hi&name=x&phone_number=%2B966501110000",
        ids[0].1
    )
    .replace('+', "%2B");

    for (method, route) in routes_with_session() {
        if route.starts_with("/console/accounts") {
            let path = concrete(route, &scenario.account.id.to_string());
            admin.send(method, &path, &form).await.expect_status(403);
            continue;
        }
        let id = route.contains("{id}").then(|| {
            ids.iter()
                .find(|it| route.contains(it.0))
                .unwrap()
                .1
                .to_string()
        });
        let path = concrete(route, id.as_deref().unwrap_or_default());
        for (user, path) in [(&admin, &path), (&manager, &in_account(other, &path))] {
            let response = user.send(method, path, &form).await;
            assert!(
                id.is_none() || response.status == 404,
                "{method} {path}: {}",
                response.status
            );
            assert!(!response.text().contains(SECRET), "{method} {path}");
        }
        if method == "GET" && route.ends_with('}') {
            assert!(owner.get(&path).await.text().contains(SECRET), "{route}");
        }
    }
    assert_eq!(api(&scenario, "GET", "/stats", json!({})).await["total"], 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cookie_is_secure_and_only_for_users_of_the_console() -> Result<()> {
    let options = NodeOptions::new().with("api.public_url", "https://zajil.example");
    let scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let mut admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;

    assert!(admin.cookie.starts_with("__Host-"));
    assert!(
        admin
            .cookie
            .ends_with("; HttpOnly; SameSite=Lax; Path=/; Secure")
    );
    admin.get("/console/").await.expect_status(200);
    admin
        .get("/api/v1/dashboard/auth/me")
        .await
        .expect_status(401);
    admin.cookie = format!("__Host-zajil_session={}", scenario.operator.token());
    admin.get("/console/").await.expect_status(303);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn setting_turns_the_console_off() -> Result<()> {
    let options = NodeOptions::new().with("console.enabled", "false");
    let scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let stranger = Browser::at(&scenario);

    stranger.get("/console/login").await.expect_status(404);
    assert_eq!(stranger.get("/").await.header("location"), Some("/docs/"));
    Ok(())
}

//! A draft starts once: also after a restore, and if one press of the button overtakes another.

use std::convert::Infallible;
use std::sync::Arc;

use anyhow::Result;
use axum::body::Body;
use axum::extract::Request;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use serde_json::{Value, json};
use tokio::sync::Barrier;
use tower::ServiceExt;
use zajil_console::Console;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::program;
use zajil_tests::scenario::Scenario;
use zajil_tests::wait::seconds;

use super::browser::{Browser, api};
use super::drafts::{TWO_PEOPLE, batch, prepare, start, target};
use super::settings::assert_has;

#[tokio::test(flavor = "multi_thread")]
async fn restored_draft_and_its_copy_need_a_confirmation() -> Result<()> {
    let mut scenario = Scenario::start_default().await?;
    let (account, folder) = (scenario.account.id, scenario.folder.path());
    let user = Browser::signed_in(&scenario, account, "sender").await;
    let draft = prepare(&user, TWO_PEOPLE).await;
    let file = json!({ "file": folder.join("backup") });
    scenario
        .operator
        .operations("/backup", file)
        .await
        .expect_status(200);
    start(&user, &draft, 2).await;
    scenario.node.kill().await;
    let [backup, data] = ["backup", "restored"].map(|name| folder.join(name).display().to_string());
    program::run(&["restore", &backup, "--data-dir", &data], folder).await?;
    let options = NodeOptions::new().with("node.first_run", "never");
    let node = Node::start(&folder.join("restored"), options).await?;
    let operator = node.operator();
    operator
        .operations("/restore/release", json!({}))
        .await
        .expect_status(200);
    let user = Browser::at_node(&node)
        .sign_in(&operator, account, "admin")
        .await;
    let copy = target(user.post(&format!("{draft}/copy"), "").await);

    for (draft, form) in [(draft, "revision=2"), (copy, "revision=1")] {
        let review = user.get(&format!("{draft}?step=review")).await;
        assert_has(&review.text(), "name=\"unsent\"");
        let path = format!("{draft}/start");
        user.post(&path, form).await.expect_status(422);
        let confirmed = user.post(&path, &format!("{form}&unsent=on")).await;
        assert_has(&target(confirmed), "/campaigns/");
    }
    let new = prepare(&user, TWO_PEOPLE).await;
    assert_has(&start(&user, &new, 2).await, "/campaigns/");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn overtaken_press_neither_cancels_nor_doubles_the_campaign() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    scenario.customer.pause(scenario.instance()).await;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    // The faster press may also follow an edit.
    for (revision, running) in [(2, 1), (3, 2)] {
        let draft = prepare(&user, TWO_PEOPLE).await;
        let gate = Arc::new(Barrier::new(2));
        let slow = press_and_wait_before("/start", &user, &draft, Arc::clone(&gate));
        let fast = async {
            gate.wait().await;
            if revision == 3 {
                user.post(&draft, "step=schedule&rate=7&per=second").await;
            }
            let campaign = start(&user, &draft, revision).await;
            gate.wait().await;
            campaign
        };

        let both = Box::pin(async { tokio::join!(slow, fast) });
        let (location, campaign) = tokio::time::timeout(seconds(60), both).await?;

        assert_eq!(batch(&scenario, &campaign).await["state"], "running");
        let all = api(&scenario, "GET", "/batches", Value::Null).await;
        let all = all["data"].as_array().unwrap().iter();
        assert_eq!(
            all.filter(|batch| batch["state"] != "cancelled").count(),
            running
        );
        assert_has(&location, &campaign);
    }
    Ok(())
}

/// Presses the button in a second console, which passes the `gate` twice before one of its requests
/// to the node. Returns where it leads.
async fn press_and_wait_before(
    path_end: &'static str,
    user: &Browser,
    draft: &str,
    gate: Arc<Barrier>,
) -> String {
    let origin = user.origin.clone();
    let node = tower::service_fn(move |mut request: Request| {
        *request.uri_mut() = format!("{origin}{}", request.uri()).parse().expect("a URL");
        let gate = Arc::clone(&gate);
        async move {
            if request.uri().path().ends_with(path_end) {
                gate.wait().await;
                gate.wait().await;
            }
            let client = Client::builder(TokioExecutor::new()).build_http::<Body>();
            let response = client.request(request).await.expect("the node responds");
            Ok::<_, Infallible>(response.map(Body::new))
        }
    });
    let press = http::Request::post(format!("{draft}/start"))
        .header("cookie", user.cookie.split(';').next().unwrap_or_default())
        .header("sec-fetch-site", "same-origin")
        .body(Body::from("revision=2"))
        .expect("a request");
    let Ok(response) = Console::new(node, None).oneshot(press).await;
    format!("{:?}", response.headers().get("location"))
}

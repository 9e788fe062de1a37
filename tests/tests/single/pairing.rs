//! Pairing with the simulator, and never with a server that is not WhatsApp.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_model::problem;
use zajil_tests::customer::TextMessage;
use zajil_tests::linked_phones::{PATIENCE, WebNode};
use zajil_tests::program::{self, Program};
use zajil_web_server::{Options, TestServer};

async fn start() -> Result<WebNode> {
    start_with(Options::default()).await
}

async fn start_with(options: Options) -> Result<WebNode> {
    let server = TestServer::start_with(Options {
        without_phones: true,
        ..options
    })
    .await?;
    WebNode::start(server, Program::UnderTest).await
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_for_another_key_is_refused() -> Result<()> {
    let options = Options {
        with_foreign_certificate: true,
        ..Options::default()
    };
    assert_refuses_the_server(start_with(options).await?).await
}

/// The full build of the tests does not check who has signed a certificate. `tests/repository`
/// checks in every run that the shipped program lacks the feature which causes that.
#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(
    feature = "web-test-server",
    ignore = "needs a build with the features of the shipped program: ./test release"
)]
async fn shipped_build_refuses_the_certificate_of_the_test_server() -> Result<()> {
    assert_refuses_the_server(start().await?).await
}

async fn assert_refuses_the_server(web: WebNode) -> Result<()> {
    let instance = web.phones.create("shop", "web", &json!({})).await?;

    web.phones
        .call(Method::POST, instance, "/pairing")
        .await
        .expect_status(201);

    assert_eq!(
        web.phones.end_of_pairing(instance).await["reason"],
        "interrupted"
    );
    assert!(web.server.totals().connections > 0);
    assert!(web.node.log().contains("certificate is wrong"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn simulated_phone_sends_only_while_it_is_linked() -> Result<()> {
    let mut web = start().await?;
    let instance = web
        .phones
        .create("shop", "simulator", &json!({ "pairing": "paired" }))
        .await?;
    let message = TextMessage::to("+966501234567", "Hello");
    assert_eq!(
        web.customer.send(instance, &message).await?.error_code(),
        "instance_unavailable"
    );

    let pair = ["instance", "pair", "shop", "--json", "--data-dir", "data"];
    let lines = program::run(&pair, web.folder.path()).await?;
    assert!(
        lines.contains("<svg") && lines.contains(r#""status":"paired""#),
        "{lines}"
    );
    web.node.kill().await;
    web.node.start_again().await?;

    web.customer
        .await_read(web.customer.must_send(instance, &message).await, PATIENCE)
        .await;
    web.phones
        .call(Method::POST, instance, "/pairing")
        .await
        .expect_status(409);
    web.phones
        .call(Method::POST, instance, "/logout")
        .await
        .expect_status(200);
    web.phones
        .call(Method::POST, instance, "/connect")
        .await
        .expect_status(200);
    assert_eq!(web.phones.state(instance).await, "logged_out");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pairings_are_checked_and_limited() -> Result<()> {
    let web = start().await?;
    let settings = json!({ "pairing": "+966501234567" });
    let instance = web.phones.create("shop", "simulator", &settings).await?;
    let other = web.phones.create("other", "simulator", &settings).await?;

    let pair = [
        "instance",
        "pair",
        "shop",
        "--number",
        "+966501234568",
        "--data-dir",
        "data",
    ];
    let failed = program::run(&pair, web.folder.path()).await;
    assert!(failed.is_err_and(|error| error.to_string().contains("wrong_number")));

    for status in [201, 201, 201, 201, 429] {
        web.phones
            .call(Method::POST, instance, "/pairing")
            .await
            .expect_status(status);
        let cancelled = web.phones.call(Method::DELETE, instance, "/pairing").await;
        assert_eq!(cancelled.data()["reason"], "interrupted");
    }
    let batch = json!({ "name": "Two", "instances": [instance, other], "content": "Hello" });
    let refused = web
        .customer
        .post("/batches", &batch)
        .await
        .expect_status(422);
    assert!(
        refused
            .text()
            .contains(&problem::one_linked_phone().to_string())
    );
    Ok(())
}

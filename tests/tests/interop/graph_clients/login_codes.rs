//! A bot that sends templates. Its own command `/cancel` is no opt-out of its login codes.

use anyhow::{Context, Result};
use serde_json::json;
use zajil_tests::eventually;
use zajil_tests::wait::seconds;

use super::bot::Library;
use super::start;

#[tokio::test(flavor = "multi_thread")]
async fn pywa_sends_a_second_login_code_after_cancel() -> Result<()> {
    let (scenario, bot) = start(Library::PywaLogin).await?;
    let meta = &scenario.cloud_api;
    let write = async |text: &str| meta.receive_text("+966501234567", text).await;

    write("/verify").await;
    bot.events("waiting", 1).await;
    write("/cancel").await;
    assert_eq!(
        bot.events("result", 1).await[0],
        json!({ "event": "result", "text": "Cancelled" })
    );
    write("/verify").await;

    // The first code, the answer to the command, and the second code.
    eventually(seconds(60), 3, async || meta.request_count()).await;
    let second = meta.ledger().remove(2);
    assert!(second.accepted);
    let code = &second.body["template"]["components"][0]["parameters"][0]["text"];
    assert_eq!(&bot.events("waiting", 2).await[1]["code"], code);
    write(code.as_str().context("the code is a text")?).await;
    assert_eq!(bot.events("result", 2).await[1]["text"], "Welcome");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pywa_sends_an_offer_through_the_marketing_route() -> Result<()> {
    let (scenario, bot) = start(Library::PywaLogin).await?;
    let meta = &scenario.cloud_api;

    meta.receive_text("+966501234567", "/offer").await;

    bot.events("offered", 1).await;
    eventually(seconds(60), 1, async || meta.request_count()).await;
    assert_eq!(meta.ledger()[0].billed.as_deref(), Some("marketing_lite"));
    Ok(())
}

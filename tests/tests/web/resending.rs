//! A phone that cannot decrypt a message asks for it again. Opt-outs apply to that copy, too.

use anyhow::Result;
use serde_json::json;
use zajil_tests::eventually;
use zajil_tests::linked_phones::PATIENCE;
use zajil_web_server::{Body, Receipt};

use crate::support::{Linked, SARA};

/// Lets Sara's phone ask for both messages, and demands that only the second comes again.
async fn assert_resent(linked: &Linked, blocked: &str, allowed: &str) -> Result<()> {
    let server = &linked.web.server;
    let copies = async |id: &str| {
        let delivered = server.ledger().await.delivered;
        delivered.iter().filter(|message| message.id == id).count()
    };
    let before = copies(blocked).await;
    for id in [blocked, allowed] {
        server.receipt(SARA, id, Receipt::Retry)?;
    }
    eventually(PATIENCE, 2, async || copies(allowed).await).await;
    assert_eq!(copies(blocked).await, before);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_lets_only_a_deletion_be_sent_again() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let text = linked.decrypted(linked.text_to(SARA).await?).await?.id;
    let mistake = linked.text_to(SARA).await?;
    linked.decrypted(mistake).await?;

    linked.receive(linked.by_sara(Body::text("STOP"))).await?;

    let deletion = linked.send(&format!("{mistake}/delete"), json!({})).await?;
    assert_resent(&linked, &text, &linked.decrypted(deletion).await?.id).await
}

#[tokio::test(flavor = "multi_thread")]
async fn opt_out_of_marketing_lets_a_reminder_be_sent_again() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let offer = json!({ "content": "Sale", "purpose": "marketing" });
    let offer = linked.decrypted(linked.send("send", offer).await?).await?;
    let reminder = linked.decrypted(linked.text_to(SARA).await?).await?;

    let opt_out = json!({ "phone_number": format!("+{SARA}"), "scope": "marketing" });
    let added = linked.web.customer.post("/suppressions", &opt_out).await;
    added.expect_status(201);

    assert_resent(&linked, &offer.id, &reminder.id).await
}

//! The budget of first contacts, and the locks and bans of the server. No restart gets round them.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::clock::wall_micros;
use zajil_tests::eventually;
use zajil_tests::linked_phones::PATIENCE;
use zajil_tests::program;
use zajil_web_server::{Body, ConnectFailure, Fault, Limits};

use crate::support::{Linked, SARA};

const STRANGERS: [&str; 2] = ["966550000001", "966550000002"];

#[tokio::test(flavor = "multi_thread")]
async fn budget_holds_only_strangers_until_it_is_raised() -> Result<()> {
    let mut linked = Linked::start(json!({ "first_contacts_per_day": 1 })).await?;
    linked.receive(linked.by_sara(Body::text("Hello"))).await?;
    linked
        .decrypted(linked.text_to(STRANGERS[0]).await?)
        .await?;
    linked.kill_and_start().await?;

    let (server, long_ago) = (
        &linked.web.server,
        wall_micros().unsigned_abs() / 1_000_000 - 400 * 86_400,
    );
    server.reveal_number(&linked.number, STRANGERS[1]);
    server.give_privacy_token_at(&linked.number, STRANGERS[1], long_ago);
    server
        .until(&linked.number, |report| report.unacked == 0)
        .await?;
    let held = linked.text_to(STRANGERS[1]).await?;
    linked.await_field(held, "status", "scheduled").await;
    assert_eq!(linked.message(held).await["waiting_for"], "restricted");
    for known in [SARA, STRANGERS[0]] {
        linked.decrypted(linked.text_to(known).await?).await?;
    }

    let id = linked.instance.to_string();
    let raise = [
        "number",
        "update",
        &id,
        "--option",
        "first_contacts_per_day=2",
        "--data-dir",
        "data",
    ];
    program::run(&raise, linked.web.folder.path()).await?;
    assert_eq!(linked.decrypted(held).await?.to, STRANGERS[1]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn time_lock_holds_only_strangers_until_it_ends() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    linked.receive(linked.by_sara(Body::text("Hello"))).await?;
    linked
        .decrypted(linked.text_to(STRANGERS[0]).await?)
        .await?;
    let locked_until = Some(wall_micros().unsigned_abs() / 1_000_000 + 3_600);
    linked.web.server.set_limits(
        &linked.number,
        Limits {
            locked_until,
            ..Limits::default()
        },
    );
    let scope = async || {
        linked
            .web
            .phones
            .call(Method::GET, linked.instance, "")
            .await
            .data()["holds"][0]["scope"]
            .clone()
    };
    eventually(PATIENCE, json!("first_contacts"), scope).await;

    let held = linked.text_to(STRANGERS[0]).await?;
    linked.await_field(held, "status", "scheduled").await;
    linked.decrypted(linked.text_to(SARA).await?).await?;
    assert_eq!(linked.web.server.report(&linked.number).messages, 2);

    linked
        .web
        .server
        .set_limits(&linked.number, Limits::default());
    assert_eq!(linked.decrypted(held).await?.to, STRANGERS[0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_ban_is_waited_out() -> Result<()> {
    let mut linked = Linked::start(json!({})).await?;
    let (phones, instance, banned_at) = (linked.web.phones.clone(), linked.instance, wall_micros());
    let ban = ConnectFailure {
        reason: 402,
        expire: Some(15),
        code: Some(101),
        url: None,
        times: Some(1),
    };
    linked.web.server.fault(&linked.number, Fault::Connect(ban));
    linked.web.server.fault(&linked.number, Fault::CloseSocket);
    phones.await_state(instance, "temporarily_banned").await;
    assert_eq!(
        phones.call(Method::GET, instance, "").await.data()["ban"]["code"],
        101
    );
    let waiting = linked.text_to(SARA).await?;

    linked.web.node.stop(PATIENCE).await?;
    linked.web.node.start_again().await?;
    phones.call(Method::POST, instance, "/disconnect").await;
    phones.call(Method::POST, instance, "/connect").await;

    linked
        .web
        .server
        .until(&linked.number, |report| report.connected)
        .await?;
    assert!(wall_micros() - banned_at >= 15_000_000);
    assert_eq!(linked.decrypted(waiting).await?.to, SARA);
    Ok(())
}

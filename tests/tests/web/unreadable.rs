//! Requests to stop that a linked phone cannot read when they are written.

use std::time::UNIX_EPOCH;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_model::problem;
use zajil_tests::linked_phones::PATIENCE;
use zajil_tests::{eventually, program};
use zajil_web_server::{Body, CallKind, Chat, Form, Incoming, OwnPhone, PastMessage};

use crate::support::{Linked, SARA};

const OMAR: &str = "966557654321";

#[tokio::test(flavor = "multi_thread")]
async fn undecryptable_message_is_possible_opt_out_until_read() -> Result<()> {
    let mut linked = Linked::start(json!({})).await?;
    let silent = OwnPhone {
        silent: true,
        ..OwnPhone::default()
    };
    linked.web.server.set_own_phone(&linked.number, silent);
    let (first, shown) = damaged(&linked, "One").await?;
    let (second, _) = damaged(&linked, "Two").await?;
    assert_eq!(shown["sender"]["phone_number"], format!("+{SARA}"));
    await_list(
        &linked,
        "/possible-opt-outs",
        "message_type",
        json!(["undecryptable"]),
    )
    .await;
    let offer = json!({ "content": "Sale", "purpose": "marketing" });
    assert_suppressed(linked.send("send", offer.clone()).await);

    linked.web.server.supply(&second).await?;
    await_list(
        &linked,
        "/possible-opt-outs",
        "message_id",
        json!([shown["id"]]),
    )
    .await;
    let page = linked.console_page(&format!("/people/+{SARA}")).await?;
    assert_eq!(page.matches("Read it on the phone").count(), 1, "{page}");
    linked.kill_and_start().await?;
    linked.web.server.write_again(&first).await?;
    await_list(&linked, "/possible-opt-outs", "text", json!([])).await;
    linked.send("send", offer).await?;

    linked.web.server.write_again(&first).await?;
    let (stop, _) = damaged(&linked, "STOP").await?;
    linked.web.server.supply(&stop).await?;
    await_list(
        &linked,
        "/messages/inbound",
        "content",
        json!(["STOP", null, "One", "Two", null, null]),
    )
    .await;
    assert_suppressed(linked.text_to(SARA).await);

    linked
        .web
        .server
        .call(OMAR, &linked.number, CallKind::Video);
    await_list(
        &linked,
        "/messages/inbound?per_page=1",
        "message_type",
        json!(["call"]),
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_in_the_history_counts_before_anything_is_sent() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let (server, now) = (&linked.web.server, UNIX_EPOCH.elapsed()?.as_secs());
    pair_again_without_history(&linked).await?;
    let own = PastMessage {
        from_me: true,
        ..PastMessage::text("STOP", now)
    };
    for (person, messages) in [
        (
            SARA,
            vec![
                PastMessage::text("STOP", now),
                PastMessage::text("Bye", now),
            ],
        ),
        (OMAR, vec![PastMessage::text("Cancel", now - 86_400), own]),
    ] {
        server.add_chat(
            &linked.number,
            Chat {
                person: person.into(),
                messages,
                ..Chat::default()
            },
        );
    }
    let (stopped, wanted) = (linked.text_to(SARA).await?, linked.text_to(OMAR).await?);

    server.send_history(&linked.number).await?;

    linked.await_field(stopped, "status", "suppressed").await;
    assert_eq!(linked.decrypted(wanted).await?.to, OMAR);
    await_list(&linked, "/messages/inbound", "content", json!(["STOP"])).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_releases_sending_and_late_history_still_counts() -> Result<()> {
    let mut linked = Linked::start(json!({})).await?;
    pair_again_without_history(&linked).await?;
    let waiting = linked.text_to(SARA).await?;
    linked.kill_and_start().await?;
    assert_awaits_history(&linked).await;
    assert_eq!(linked.web.server.report(&linked.number).messages, 0);

    linked
        .web
        .phones
        .call(Method::POST, linked.instance, "/resume")
        .await
        .expect_status(200);

    assert_eq!(linked.decrypted(waiting).await?.to, SARA);
    let messages = vec![PastMessage::text(
        "Wrong number",
        UNIX_EPOCH.elapsed()?.as_secs(),
    )];
    linked.web.server.add_chat(
        &linked.number,
        Chat {
            person: SARA.into(),
            messages,
            ..Chat::default()
        },
    );
    linked.web.server.send_history(&linked.number).await?;
    await_list(
        &linked,
        "/possible-opt-outs",
        "text",
        json!(["Wrong number"]),
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn wait_for_the_history_is_named_wherever_it_shows() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    pair_again_without_history(&linked).await?;
    let (message, home) = (linked.text_to(SARA).await?, linked.web.folder.path());
    let run = async |command: &str| {
        let words = Vec::from_iter(command.split(' ').chain(["--data-dir", "data"]));
        program::run(&words, home).await
    };
    std::fs::write(home.join("list.csv"), format!("phone\n+{OMAR}\n"))?;
    let instance = linked.instance;
    run(&format!(
        "batch send list.csv --instance {instance} --content Sale --no-follow -y"
    ))
    .await?;
    let batch = linked.web.customer.must_get("/batches").await["data"][0]["id"].clone();

    for shown in [
        run(&format!("message status {message}")).await?,
        run(&format!("batch show {batch}")).await?,
    ] {
        assert!(
            shown.contains(&problem::awaits_history().to_string())
                && !shown.contains("If the number is paused"),
            "{shown}"
        );
    }
    // The console has its own words for the states of a number.
    let page = linked.console_page(&format!("/campaigns/{batch}")).await?;
    assert!(
        page.contains("may have replied STOP") && !page.contains("Resume it to"),
        "{page}"
    );
    let status = run("status").await?;
    assert!(status.contains("waits for the phone's history"), "{status}");
    eventually(PATIENCE, true, async || {
        linked.web.node.log().contains("awaits_history")
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_in_the_history_of_a_first_pairing_counts() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let messages = vec![PastMessage::text("STOP", UNIX_EPOCH.elapsed()?.as_secs())];
    linked.web.server.add_chat(
        &linked.number,
        Chat {
            person: SARA.into(),
            messages,
            ..Chat::default()
        },
    );

    linked.web.server.send_history(&linked.number).await?;

    await_list(&linked, "/messages/inbound", "content", json!(["STOP"])).await;
    assert_suppressed(linked.text_to(SARA).await);
    Ok(())
}

async fn damaged(linked: &Linked, text: &str) -> Result<(String, Value)> {
    linked
        .receive(Incoming {
            form: Form::Damaged,
            ..linked.by_sara(Body::text(text))
        })
        .await
}

async fn pair_again_without_history(linked: &Linked) -> Result<()> {
    let (server, phones) = (&linked.web.server, &linked.web.phones);
    server
        .until(&linked.number, |report| report.histories == 2)
        .await?;
    server.unlink(&linked.number);
    phones.await_state(linked.instance, "logged_out").await;
    server.set_own_phone(
        &linked.number,
        OwnPhone {
            withholds_history: true,
            ..OwnPhone::default()
        },
    );
    phones
        .call(Method::POST, linked.instance, "/pairing")
        .await
        .expect_status(201);
    server.scan(&phones.code(linked.instance).await, &linked.number)?;
    assert_awaits_history(linked).await;
    server
        .until(&linked.number, |report| report.has_keys)
        .await?;
    Ok(())
}

async fn assert_awaits_history(linked: &Linked) {
    let phones = &linked.web.phones;
    phones.await_state(linked.instance, "open").await;
    let shown = phones.call(Method::GET, linked.instance, "").await.data();
    assert_eq!(shown["pause_cause"], "awaits_history");
}

async fn await_list(linked: &Linked, path: &str, field: &str, wanted: Value) {
    eventually(PATIENCE, wanted, async || {
        let page = linked.web.customer.must_get(path).await;
        let rows = page["data"].as_array().into_iter().flatten();
        rows.map(|row| row[field].clone()).collect::<Value>()
    })
    .await;
}

#[track_caller]
fn assert_suppressed(sent: Result<u64>) {
    assert!(sent.is_err_and(|error| error.to_string().contains("recipient_suppressed")));
}

//! The routes of the guide and those for linked phones, from the pairing to the answers.

use std::process::Stdio;

use anyhow::{Context, Result};
use http::Method;
use serde_json::json;
use zajil_model::problem;
use zajil_tests::eventually;
use zajil_tests::http::RequestOptions;
use zajil_tests::linked_phones::{PATIENCE, WebNode, own_number};
use zajil_tests::program::{self, Program};
use zajil_web_server::{Addressing, Body, FileKind, Group, Incoming, Person, TestServer};

use crate::support::{Linked, SARA, assert_all_decrypted, texts};

const GROUP: &str = "120363000000000001@g.us";
const OMAR: &str = "966557654321";
/// The header of a picture of 3 by 2 pixels.
pub(crate) const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x03\0\0\0\x02\x08\x02\0\0\0";
const PDF: &[u8] = b"%PDF-1.4\nmenu\n%%EOF\n";

#[tokio::test(flavor = "multi_thread")]
async fn terminal_states_the_risk_draws_the_code_and_links() -> Result<()> {
    let web = WebNode::start(TestServer::start().await?, Program::UnderTest).await?;
    let (instance, number) = (
        web.phones.create("shop", "web", &json!({})).await?,
        own_number(0),
    );
    assert_eq!(web.phones.state(instance).await, "unpaired");
    assert_eq!(web.server.totals().connections, 0);
    let mut command = program::command(
        &["instance", "pair", "shop", "--data-dir", "data"],
        web.folder.path(),
    );
    let screen = web.folder.path().join("screen");
    let pairing = command
        .stdout(std::fs::File::create(&screen)?)
        .stderr(Stdio::piped())
        .spawn()?;
    let shown = || std::fs::read_to_string(&screen).unwrap_or_default();
    eventually(PATIENCE, true, async || shown().contains("█▀▀▀▀▀█")).await;

    let code = web.phones.code(instance).await;
    web.server.scan(&code, &number)?;

    let ended = pairing.wait_with_output().await?;
    assert!(ended.status.success(), "{ended:?}");
    assert!(String::from_utf8(ended.stderr)?.contains(&problem::phone_may_be_banned().to_string()));
    assert!(shown().ends_with(&format!("shop is linked to +{number}\n")));
    web.phones.await_state(instance, "open").await;
    assert_eq!(
        web.server.report(&number).device_name.as_deref(),
        Some("Zajil")
    );
    assert!(!web.node.log().contains(&code) && !web.node.log().contains(&number));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_the_guide_arrive_and_are_answered() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let (customer, bulk) = (&linked.web.customer, texts("bulk", 0..3));
    customer.must_send_bulk(linked.instance, &bulk).await;
    assert_all_decrypted(&linked.web.server, &bulk).await;

    let list = json!({
        "instance": linked.instance, "recipient": format!("+{SARA}"), "title": "Menu",
        "description": "Today", "button_text": "Open",
        "sections": [{ "title": "Drinks", "rows": [{ "title": "Tea", "rowId": "t" }] }],
    });
    let response = customer.post("/messages/send-list", &list).await;
    assert!(
        response.json()["warnings"].to_string().contains("numbered"),
        "{}",
        response.text()
    );
    let list = response.data()["message_id"].as_u64().context("no id")?;
    let shown = linked.decrypted(list).await?;
    assert!(
        matches!(&shown.body, Body::Text { text } if text.contains("1. Tea")),
        "{shown:?}"
    );

    let answer = Incoming {
        quoted: Some(shown.id),
        ..linked.by_sara(Body::text("شاي"))
    };
    let (target, answer) = linked.receive(answer).await?;
    assert_eq!(
        (&answer["content"], &answer["reply_to"]),
        (&json!("شاي"), &json!(list))
    );
    let quote = linked
        .send(
            "send",
            json!({ "content": "Soon", "reply_to": answer["message_key"] }),
        )
        .await?;
    assert_eq!(
        linked.decrypted(quote).await?.quoted.as_ref(),
        Some(&target)
    );
    customer
        .must_post(&format!("/messages/inbound/{}/read", answer["id"]))
        .await;
    linked
        .web
        .server
        .until(&linked.number, |it| it.read.contains(&target))
        .await?;
    let reaction = json!({ "message_key": answer["message_key"], "reaction": "👍" });
    let (reaction, emoji) = (
        linked.send("send-reaction", reaction).await?,
        "👍".to_owned(),
    );
    assert_eq!(
        linked.decrypted(reaction).await?.body,
        Body::Reaction { target, emoji }
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn latest_vote_counts_also_after_a_crash() -> Result<()> {
    let mut linked = Linked::start(json!({})).await?;
    let poll = json!({ "name": "When?", "values": ["Sunday", "الاثنين"], "selectable_count": 1 });
    let id = linked.send("send-poll", poll).await?;
    let poll = linked.decrypted(id).await?.id;
    linked.kill_and_start().await?;

    for (chosen, counts) in [
        (&["Sunday"][..], [1, 0]),
        (&["الاثنين"], [0, 1]),
        (&[], [0, 0]),
    ] {
        let (poll, options) = (
            poll.clone(),
            chosen.iter().map(|it| (*it).to_owned()).collect(),
        );
        let (_, vote) = linked
            .receive(linked.by_sara(Body::Vote { poll, options }))
            .await?;

        assert_eq!(
            (&vote["options"], &vote["reply_to"]),
            (&json!(chosen), &json!(id))
        );
        let votes = linked
            .web
            .customer
            .must_get(&format!("/messages/{id}/votes"))
            .await;
        assert_eq!(
            [0, 1].map(|at| votes["options"][at]["count"].clone()),
            counts
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pictures_have_their_size_and_voice_notes_their_length() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let page = |seconds: u64, content: &[u8]| {
        [
            &b"OggS\0\0"[..],
            &(seconds * 48_000).to_le_bytes(),
            &[1; 14],
            content,
        ]
        .concat()
    };
    let sound = vec![0; 40_000];
    let voice = [
        page(0, b"OpusHead"),
        page(3, &sound),
        page(6, &sound),
        page(7, b"end"),
    ]
    .concat();
    for (mime_type, content, field, value) in [
        ("image/png", PNG, "/imageMessage/width", Some(3)),
        ("image/png", PNG, "/imageMessage/height", Some(2)),
        ("image/png", &PNG[..18], "/imageMessage/width", None),
        ("audio/ogg", &voice[..], "/audioMessage/seconds", Some(7)),
    ] {
        let upload = RequestOptions::bytes(mime_type, content.to_vec());
        let file = linked
            .web
            .customer
            .call(Method::POST, "/media", upload)
            .await?;
        let sent = linked
            .send("send-media", json!({ "media_id": file.data()["id"] }))
            .await?;
        assert_eq!(
            json!(linked.decrypted(sent).await?.raw.pointer(field)),
            json!(value)
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn files_arrive_in_both_directions() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let (customer, upload) = (
        &linked.web.customer,
        RequestOptions::bytes("application/pdf", PDF),
    );
    let file = customer
        .call(Method::POST, "/media?filename=menu.pdf", upload)
        .await?
        .expect_status(201);

    let sent = linked
        .send("send-media", json!({ "media_id": file.data()["id"] }))
        .await?;
    let body = linked.decrypted(sent).await?.body;
    assert!(matches!(&body, Body::File { kind: FileKind::Document, data, .. } if data == PDF));

    let path = format!(
        "/messages/inbound/{}",
        linked.receive(linked.by_sara(body)).await?.1["id"]
    );
    let media = async || customer.must_get(&path).await["media"].take();
    eventually(PATIENCE, json!("available"), async || {
        media().await["status"].take()
    })
    .await;
    assert_eq!(
        customer
            .get(&format!("/media/{}/content", media().await["id"]))
            .await
            .body,
        PDF
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_and_deletions_name_their_message() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let sent = linked.text_to(SARA).await?;
    let (target, text) = (linked.decrypted(sent).await?.id, "Hi".to_owned());

    let edit = linked
        .send(&format!("{sent}/edit"), json!({ "content": text }))
        .await?;
    assert_eq!(
        linked.decrypted(edit).await?.body,
        Body::Edit {
            target: target.clone(),
            text
        }
    );

    let (hers, stop) = linked.receive(linked.by_sara(Body::text("STOP"))).await?;
    let (_, deleted) = linked
        .receive(linked.by_sara(Body::Delete { target: hers }))
        .await?;
    assert_eq!(
        (&deleted["message_type"], &deleted["target"]),
        (&json!("delete"), &stop["id"])
    );
    let (path, late) = (
        format!("/messages/{sent}/edit"),
        json!({ "content": "Buy" }),
    );
    linked
        .web
        .customer
        .post(&path, &late)
        .await
        .expect_status(403);
    let deletion = linked.send(&format!("{sent}/delete"), json!({})).await?;
    assert_eq!(
        linked.decrypted(deletion).await?.body,
        Body::Delete { target }
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_of_a_hidden_id_reaches_its_number() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    let other = linked
        .web
        .phones
        .create("other", "simulator", &json!({}))
        .await?;
    let stop = Incoming {
        addressing: Addressing::Hidden,
        ..linked.by_sara(Body::text("STOP"))
    };
    assert_eq!(
        linked.receive(stop).await?.1["sender"]["phone_number"],
        json!(null)
    );

    linked.web.server.reveal_number(&linked.number, SARA);

    let message = json!({ "instance": other, "recipient": format!("+{SARA}"), "content": "Hi" });
    let refusal = async || {
        linked
            .web
            .customer
            .post("/messages/send", &message)
            .await
            .error_code()
    };
    eventually(PATIENCE, "recipient_suppressed".to_owned(), refusal).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn message_that_reveals_the_link_to_a_stop_is_not_sent() -> Result<()> {
    let linked = Linked::start(json!({})).await?;
    linked
        .receive(Incoming {
            addressing: Addressing::Hidden,
            ..linked.by_sara(Body::text("STOP"))
        })
        .await?;

    linked
        .await_field(linked.text_to(SARA).await?, "status", "suppressed")
        .await;

    assert_eq!(linked.web.server.report(&linked.number).messages, 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn group_gets_messages_and_has_no_opt_outs() -> Result<()> {
    let linked = Linked::start(json!({ "receive_groups": true })).await?;
    let members = [&linked.number, SARA, OMAR].map(str::to_owned).into();
    let (id, name) = (GROUP.to_owned(), "Team".to_owned());
    linked.web.server.set_group(Group {
        id,
        name,
        members,
        ..Group::default()
    });

    let groups = linked
        .web
        .customer
        .must_get(&format!("/instances/{}/groups", linked.instance))
        .await;
    assert_eq!(
        groups,
        json!([{ "id": GROUP, "name": "Team", "size": 3, "can_send": true }])
    );
    let sent = linked
        .send("send", json!({ "recipient": GROUP, "content": "All" }))
        .await?;
    assert_eq!(linked.decrypted(sent).await?.group.as_deref(), Some(GROUP));

    let stop = Incoming {
        group: Some(GROUP.to_owned()),
        ..linked.by_sara(Body::text("STOP"))
    };
    assert_eq!(linked.receive(stop).await?.1["group_id"], GROUP);
    assert_eq!(
        linked.decrypted(linked.text_to(SARA).await?).await?.to,
        SARA
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn session_checks_numbers_and_shows_typing() -> Result<()> {
    let Linked {
        web,
        instance,
        number,
    } = Linked::start(json!({})).await?;
    web.server.set_person(
        OMAR,
        Person {
            not_on_whatsapp: true,
            ..Person::default()
        },
    );
    let post = async |route, body| {
        web.customer
            .post(&format!("/instances/{instance}/{route}"), &body)
            .await
    };

    let numbers = [SARA, OMAR].map(|digits| format!("+{digits}"));
    let checked = post("check-numbers", json!({ "phone_numbers": numbers }))
        .await
        .data();
    assert_eq!(
        [0, 1].map(|at| checked[at]["exists"].as_bool()),
        [Some(true), Some(false)]
    );
    post("typing", json!({ "recipient": numbers[0] }))
        .await
        .expect_status(200);
    let report = web
        .server
        .until(&number, |it| !it.chat_states.is_empty())
        .await?;
    assert_eq!(report.chat_states[0].state, "composing");

    web.phones.call(Method::POST, instance, "/disconnect").await;
    let refused = post("typing", json!({ "recipient": numbers[0] })).await;
    assert_eq!(refused.error_code(), "instance_unavailable");
    Ok(())
}

//! What the transport stores of the messages that Baileys writes.

use futures_util::TryStreamExt;
use serde_json::json;
use zajil_transport::TransportEvent::{Inbound, Linked};
use zajil_transport::TransportFactory;
use zajil_transport::device::DeviceCall;
use zajil_web_server::{Addressing, Body, FileKind, Incoming};

use crate::memory::{file_content, sha256};
use crate::support::{ALI, GROUP, OWN, Rig, address, message, take, text};

fn from_ali(body: Body) -> Incoming {
    Incoming::new(ALI, OWN, body)
}

fn hello() -> Incoming {
    Incoming {
        id: Some("A1".into()),
        ..from_ali(Body::text("Hello"))
    }
}

#[tokio::test]
async fn every_kind_has_its_text_and_target() {
    let rig = Rig::with_phones().await;
    let own = rig.deliver(text(ALI)).await.id;
    let first = rig
        .receive(Incoming {
            quoted: Some(own.clone()),
            ..hello()
        })
        .await;
    assert_eq!(first.reply_to.as_deref(), Some(&*own));
    let once = json!({ "viewOnceMessageV2": { "message": { "conversation": "Secret" } } });
    let timed = json!({ "ephemeralMessage": { "message": { "conversation": "Soon" } } });
    for (body, expected) in [
        (
            Body::Reaction {
                target: own.clone(),
                emoji: "👍".into(),
            },
            ["reaction", "👍", &own],
        ),
        (
            Body::Edit {
                target: "A1".into(),
                text: "Hi".into(),
            },
            ["edit", "Hi", &first.channel_id],
        ),
        (
            Body::Delete {
                target: "A1".into(),
            },
            ["delete", "", &first.channel_id],
        ),
        (
            Body::Location {
                latitude: 1.5,
                longitude: 2.5,
                name: Some("Home".into()),
            },
            ["location", "1.5,2.5\nHome", ""],
        ),
        (
            Body::Contact {
                name: "Sara".into(),
                vcard: "item1.TEL;waid=1:+1".into(),
            },
            ["contacts", "Sara\n+1", ""],
        ),
        (Body::Raw { message: once }, ["unsupported", "", ""]),
        (Body::Raw { message: timed }, ["text", "Soon", ""]),
    ] {
        let got = rig.receive(from_ali(body)).await;
        assert_eq!(
            [
                &*got.kind,
                &got.text.unwrap_or_default(),
                &got.reply_to.unwrap_or_default()
            ],
            expected
        );
    }
}

#[tokio::test]
async fn file_is_downloaded_by_its_id() {
    let (rig, data) = (Rig::with_phones().await, file_content(70_000));
    let body = Body::File {
        kind: FileKind::Image,
        mime_type: "image/png".into(),
        caption: None,
        file_name: None,
        data: data.clone(),
    };
    let id = rig.receive(from_ali(body)).await.media.unwrap().id;
    let parts = rig.factory.download_for_device(&id).await.unwrap();
    assert_eq!(parts.try_collect::<Vec<_>>().await.unwrap().concat(), data);
}

#[tokio::test]
async fn vote_is_decrypted_under_either_address() {
    let rig = Rig::with_phones().await;
    for (count, addressing) in [(1, Addressing::Number), (0, Addressing::Hidden)] {
        let poll = json!({ "question": "?", "options": ["a", "b"], "selectable_count": count });
        let poll = rig.deliver(message(ALI, &json!({ "poll": poll }))).await.id;
        let vote = from_ali(Body::Vote {
            poll: poll.clone(),
            options: vec!["b".into()],
        });
        let got = rig.receive(Incoming { addressing, ..vote }).await;
        assert_eq!(*got.reply_to.unwrap(), poll);
        assert_eq!(
            got.options.concat(),
            sha256(b"b").map(|byte| format!("{byte:02x}")).concat()
        );
    }
}

#[tokio::test]
async fn hidden_writer_stays_one_person_when_linked() {
    let rig = Rig::with_phones().await;
    let first = rig
        .receive(Incoming {
            addressing: Addressing::Hidden,
            ..hello()
        })
        .await;
    assert_eq!(first.sender.phone, None);
    assert!(!rig.transport().knows(&address(ALI)).await);
    rig.server.reveal_number(OWN, ALI);
    assert_eq!(
        take!(rig, Linked(it) => (it.phone, it.user)),
        (address(ALI).phone(), first.sender.user)
    );
    assert!(rig.transport().knows(&address(ALI)).await);
    assert_eq!(rig.receive(hello()).await.channel_id, first.channel_id);
}

#[tokio::test]
async fn channel_id_serves_quotes_and_read_marks() {
    let rig = Rig::with_phones().await;
    let name = rig.receive(hello()).await.channel_id;
    rig.transport()
        .call(DeviceCall::MarkRead(name.clone()))
        .await
        .unwrap();
    let mut answer = text(ALI);
    answer.reply_to = Some(name);
    let context = &rig.deliver(answer).await.raw["extendedTextMessage"]["contextInfo"];
    assert_eq!(context["stanzaId"], "A1");
    assert_eq!(context["quotedMessage"]["conversation"], "Hello");
    assert_eq!(rig.server.report(OWN).read, ["A1"]);
}

#[tokio::test]
async fn message_comes_again_if_storing_fails() {
    let rig = Rig::with_phones().await;
    rig.device.0.lock().fails_events = true;
    rig.server.write(hello()).await.unwrap();
    rig.offline().await;
    rig.device.0.lock().fails_events = false;
    assert_eq!(&*take!(rig, Inbound(it) => it.text.unwrap()), "Hello");
    rig.server
        .until(OWN, |report| report.unacked == 0)
        .await
        .unwrap();
}

#[tokio::test]
async fn group_messages_need_the_setting() {
    let mut rig = Rig::with_phones().await;
    rig.set_group(true);
    let in_group = |text| Incoming {
        group: Some(GROUP.into()),
        ..from_ali(Body::text(text))
    };
    rig.server.write(in_group("One")).await.unwrap();
    rig.server
        .until(OWN, |report| report.unacked == 0)
        .await
        .unwrap();
    rig.settings.set("receive_groups", "true");
    rig.reopen().await;
    let got = rig.receive(in_group("Two")).await;
    assert_eq!(
        (&*got.text.unwrap(), &*got.group.unwrap().to_string()),
        ("Two", GROUP)
    );
    assert!(!rig.transport().knows(&address(ALI)).await);
}

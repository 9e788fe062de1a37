//! Tests of the keywords that a template offers for unsubscribing.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope, REPLY, Wish};
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use super::{OMAR, SARA, change_account, decide, doubtful, lift, statuses, template};
use crate::batches::audience_checks::{SOON, fates};
use crate::batches::audiences::create;
use crate::contacts::import;
use crate::support::TestServer;

const PIZZA: &str = "Semana da pizza! Responda 2 para não receber mais.";

/// Returns a server that has sent a template with this text to both people.
async fn after_offer(text: &str) -> TestServer {
    let (server, mut offer) = (TestServer::new().await, template("sale", "Thanks"));
    offer["components"][0]["text"] = json!(text);
    server.post("/channel-templates", offer).await;
    for phone in [SARA, OMAR] {
        send_offer(&server, phone).await;
    }
    server
}

async fn send_offer(server: &TestServer, phone: &str) {
    let message = json!({ "instance": "my-instance", "recipient": phone, "name": "sale" });
    let accepted = server.post("/messages/send-template", message).await;
    assert_eq!(accepted.status, 201, "{}", accepted.text);
    let path = format!("/messages/{}/status", accepted.data()["message_id"]);
    let sent = async {
        while server.get(&path).await.data()["sent_at"].is_null() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), sent)
        .await
        .unwrap();
}

fn reply(phone: &str, text: &str, at: Timestamp) -> Value {
    json!({
        "channel_id": format!("{phone} {text} {at}"), "at": at, "kind": "text", "text": text,
        "sender": { "phone": phone.parse::<u64>().unwrap() },
    })
}

/// Reports replies in one callback.
async fn report(server: &TestServer, replies: Vec<Value>) {
    let instances = server.engine.directory().instances(server.account, None, 1);
    let instance = instances.await.unwrap().remove(0);
    let event = |reply| TransportEvent::Inbound(serde_json::from_value(reply).unwrap());
    let events = replies.into_iter().map(event).collect();
    server
        .engine
        .callbacks()
        .store(&instance, events)
        .await
        .unwrap();
}

async fn answer(server: &TestServer, phone: &str, texts: &[&str]) {
    let now = server.engine.clock().now();
    report(
        server,
        texts.iter().map(|text| reply(phone, text, now)).collect(),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offered_keyword_stops_only_marketing_until_it_is_dismissed() {
    for (offer, keyword) in [
        (
            "The school trip is on Friday. Reply YES to join or NO to opt out.",
            "No",
        ),
        (
            "Responda 1 para confirmar ou 2 para cancelar sua inscrição.",
            "2",
        ),
        (
            "Antworten Sie mit JA zum Bestätigen oder NEIN zum Abmelden.",
            "Nein",
        ),
        ("للتجديد أرسل 1، لإلغاء الاشتراك أرسل 2", "2"),
        ("Responda SAIR para não receber mais mensagens.", "Sair"),
    ] {
        let server = after_offer(offer).await;

        answer(&server, SARA, &[keyword]).await;

        assert_eq!(statuses(&server, SARA).await, [403, 201], "{offer}");
        assert_eq!(decide(&server, "dismiss").await, 200);
        assert_eq!(statuses(&server, SARA).await, [201, 201], "{offer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_short_keyword_must_be_the_first_reply() {
    for (offer, keyword, marketing) in [(PIZZA, "2", 201), ("Reply PIZZA to opt out", "Pizza", 403)]
    {
        let server = after_offer(offer).await;

        answer(&server, SARA, &["Quero pizza de calabresa"]).await;
        answer(&server, SARA, &[keyword]).await;
        answer(&server, OMAR, &["Quero pizza de calabresa", keyword]).await;

        for phone in [SARA, OMAR] {
            assert_eq!(statuses(&server, phone).await, [marketing, 201], "{offer}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_offer_has_its_own_first_reply() {
    let server = after_offer(PIZZA).await;
    answer(&server, SARA, &["Oi"]).await;
    send_offer(&server, SARA).await;

    answer(&server, SARA, &["2", "Obrigada"]).await;

    assert_eq!(statuses(&server, SARA).await, [403, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn answer_to_staff_is_no_answer_to_an_earlier_offer() {
    let server = after_offer(PIZZA).await;
    let mut question = reply(SARA, "Quantas?", server.engine.clock().now());
    question["origin"] = json!("echo");
    report(&server, vec![question]).await;

    answer(&server, SARA, &["2"]).await;

    assert_eq!(statuses(&server, SARA).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn keyword_that_quotes_a_forgotten_id_is_a_possible_opt_out() {
    let server = after_offer(PIZZA).await;
    for (phone, days_later, marketing) in [(SARA, 10, 403), (OMAR, 1, 201)] {
        let at = server.engine.clock().now() + Duration::from_secs(days_later * 86_400);
        let mut quoting = reply(phone, "2", at);
        quoting["reply_to"] =
            json!("wamid.HBgMOTY2NTAxMjM0NTY3FQIAERgSMEExQjJDM0Q0RTVGNjA3MTgyAA==");

        report(&server, vec![quoting]).await;

        assert_eq!(statuses(&server, phone).await, [marketing, 201]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn offered_stop_word_stays_a_clear_stop() {
    let server = after_offer("Reply STOP to stop our offers. Reply 9 to opt out.").await;
    change_account(&server, json!({ "stop_words": ["9"] })).await;
    for (phone, word) in [(SARA, "Stop"), (OMAR, "9")] {
        answer(&server, phone, &[word]).await;

        assert_eq!(lift(&server, phone).await, 409);
        assert_eq!(statuses(&server, phone).await, [403, 403]);
    }
    assert_eq!(doubtful(&server).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_that_an_earlier_version_guessed_can_be_lifted() {
    let server = after_offer(PIZZA).await;
    let at = server.engine.clock().now();
    // "Blue" stands for a stop word that the account has removed since.
    for (phone, word) in [(SARA, "2"), (OMAR, "Blue")] {
        report(
            &server,
            vec![reply(phone, "Bom dia", at), reply(phone, word, at)],
        )
        .await;
        let stop = OptOutRequest {
            recipient: phone.parse().unwrap(),
            wish: Wish::Stop(OptOutScope::All),
            at,
            source: REPLY.to_owned(),
            reason: None,
            is_copy: false,
        };
        let entered = server.engine.opt_outs().enter(server.account, vec![stop]);
        entered.await.unwrap();
    }
    assert_eq!(doubtful(&server).await, json!([[SARA, "2"]]));
    server
        .post("/channel-templates/edit", template("sale", "Thanks"))
        .await;

    assert_eq!(
        [lift(&server, SARA).await, lift(&server, OMAR).await],
        [200, 409]
    );

    assert_eq!(statuses(&server, SARA).await, [201, 201]);
}

#[tokio::test(start_paused = true)]
async fn keyword_counts_in_the_language_that_a_row_has_left_in() {
    let server = TestServer::new().await;
    for (language, text) in [
        ("en", "Our sale begins today."),
        ("pt_BR", "Responda SAIR para não receber mais mensagens."),
    ] {
        let mut offer = template("sale", "Thanks");
        (offer["language"], offer["components"][0]["text"]) = (json!(language), json!(text));
        server.post("/channel-templates", offer).await;
    }
    let reads = async |language: &str| {
        import(
            &server,
            "?group_id=5",
            &format!("phone,Language\n{SARA},{language}"),
        )
        .await
    };
    reads("en").await;
    let campaign = json!({
        "name": "Sale", "instance": "my-instance", "audience": { "group_id": 5 }, "start_at": SOON,
        "channel_template": { "name": "sale", "language": "en", "language_column": "Language" },
    });
    let id = create(&server, campaign).await;
    reads("pt_BR").await;
    assert!(fates(&server, id).await[0].ends_with("sent"));

    answer(&server, SARA, &["Sair"]).await;

    assert_eq!(statuses(&server, SARA).await, [403, 201]);
}

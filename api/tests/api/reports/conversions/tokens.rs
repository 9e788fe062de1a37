//! Tests of the token in the links of a campaign, and of the warnings about its placeholder.

use serde_json::json;
use zajil_contract::conversions::{TOKEN_IN_BRACES, link_with_token};

use super::{LIST, OFFER, SARA, click, message_of, report, start, token_of};
use crate::batches::audiences::{batch, cancel_and_retry, create, filled, messages};
use crate::batches::upload;
use crate::support::TestServer;

#[tokio::test(start_paused = true)]
async fn retry_sends_tokens_of_its_own() {
    let server = TestServer::new().await;
    let first = filled(&server, batch(OFFER), LIST).await;
    let retry = cancel_and_retry(&server, first).await;
    start(&server, retry).await;
    let (unsent, sent) = (
        token_of(&server, first, 0).await,
        message_of(&server, retry, 0).await,
    );

    let events = [click("1", &unsent), click("2", &sent["token"])];

    assert_eq!(report(&server, &events).await, ["token_unknown", "counted"]);
    let link = OFFER.replace(TOKEN_IN_BRACES, sent["token"].as_str().unwrap());
    assert_eq!(sent["payload"]["content"], link);
    let merged = server.get(&format!("/overview/batches/{first}")).await;
    assert_eq!(merged.data()["batch"]["conversions"]["clicked"], 1);
}

#[tokio::test]
async fn column_with_the_name_of_the_token_keeps_its_meaning() {
    let server = TestServer::new().await;
    let id = create(&server, batch(OFFER)).await;
    let (path, list) = (
        format!("/batches/{id}/recipients"),
        "phone,zajil_token\n+966501234560,own\n",
    );

    let added = upload(&server, &path, "text/csv", list).await;

    assert!(added.has_cause("column_hides_token"), "{}", added.text);
    let (_, texts) = messages(&server, id).await;
    assert_eq!(texts, ["https://shop.example/?t=own"]);
}

#[tokio::test]
async fn placeholder_in_a_value_that_is_sent_warns() {
    let server = TestServer::new().await;
    let plain = "https://shop.example/";

    for (column, cell, default, warns) in [
        ("link", OFFER, plain, true),
        ("note", plain, OFFER, true),
        ("note", OFFER, plain, false),
    ] {
        let mut new = batch("{{link}}");
        new["template_variables"] = json!({ "link": default });
        let path = format!("/batches/{}/recipients", create(&server, new).await);
        let list = format!("phone,{column}\n{SARA},{cell}\n");

        let added = upload(&server, &path, "text/csv", &list).await;

        assert_eq!(added.has_cause("token_in_value"), warns, "{}", added.text);
    }
}

#[tokio::test(start_paused = true)]
async fn lists_show_a_personal_link_as_it_was_sent() {
    let server = TestServer::new().await;
    let list = "phone,link\n+966501234560,https://shop.example/sara?key=5#cart\n";
    let id = filled(&server, batch(&link_with_token("{{link}}")), list).await;
    start(&server, id).await;
    let token = token_of(&server, id, 0).await;
    let link = format!("sara?key=5&t={}#cart", token.as_str().unwrap());

    for path in [
        "/messages".to_owned(),
        format!("/batches/{id}/messages"),
        "/people/966501234560".to_owned(),
    ] {
        let listed = server.get(&path).await.text;
        assert!(listed.contains(&link), "{path}: {listed}");
    }
}

#[tokio::test]
async fn placeholder_in_a_single_message_warns() {
    let server = TestServer::new().await;
    let encoded = "https://shop.example/?t=%7B%7Bzajil_token%7D%7D";

    for (content, warns) in [(OFFER, true), (encoded, true), ("Hello {{name}}", false)] {
        let body = json!({ "instance": "my-instance", "recipient": SARA, "content": content });

        let sent = server.post("/messages/send", body).await;

        assert!(sent.status.is_success(), "{}", sent.text);
        assert_eq!(sent.has_cause("token_needs_campaign"), warns, "{content}");
    }
}

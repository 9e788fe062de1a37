//! Webhooks in Meta's format get Meta's own changes. Every callback here is posted twice.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, phone_number_id};
use zajil_model::message::lifecycle::Status;
use zajil_tests::cloud_api::{
    CloudScenario, CloudScenarioBuilder, appointment_template, instance_request,
    post_signed_webhook,
};
use zajil_tests::customer::{Customer, TextMessage};
use zajil_tests::node::NodeOptions;
use zajil_tests::until;
use zajil_tests::wait::seconds;
use zajil_tests::webhook_receiver::WebhookReceiver;

use crate::meta_posts::{
    SARA, call, callback, callback_of, change, echo, foreign_failure, inbound, now, post_twice,
    text,
};

mod stored;

/// A webhook and its server.
pub(crate) struct Bot {
    pub(crate) receiver: WebhookReceiver,
    path: String,
}

impl Bot {
    pub(crate) async fn register(customer: &Customer, mut webhook: Value) -> Result<Self> {
        let receiver = WebhookReceiver::start().await?;
        webhook["url"] = receiver.webhook()["url"].take();
        let created = customer
            .post("/webhooks", &webhook)
            .await
            .expect_status(201);
        let path = format!("/webhooks/{}", created.data()["id"]);
        Ok(Self { receiver, path })
    }

    /// Waits for at least so many posts, and returns all.
    pub(crate) async fn posts(&self, count: usize) -> Vec<Value> {
        until("the webhook has its posts", seconds(60), async || {
            let posts = self.receiver.requests().into_iter().map(|post| post.body);
            Some(Vec::from_iter(posts)).filter(|posts| posts.len() >= count)
        })
        .await
    }

    /// Waits until so many deliveries are listed, and returns them.
    pub(crate) async fn deliveries(&self, customer: &Customer, count: usize) -> Value {
        let path = format!("{}/deliveries", self.path);
        until("the deliveries are listed", seconds(60), async || {
            let listed = customer.must_get(&path).await["data"].take();
            listed.get(count - 1).is_some().then_some(listed)
        })
        .await
    }

    /// Asserts that the webhook has got exactly these posts, in any order.
    async fn assert_has(&self, expected: &[Value]) {
        let posts = self.posts(expected.len()).await;
        let is_same =
            posts.len() == expected.len() && expected.iter().all(|post| posts.contains(post));
        assert!(is_same, "{posts:#?} instead of {expected:#?}");
    }
}

/// The simulator posts no statuses, so that the scenarios can post their own.
pub(crate) async fn start() -> Result<CloudScenario> {
    let faults = json!([{ "fault": "statuses_lost", "probability": 1 }]);
    CloudScenarioBuilder::new()
        .script(json!({ "limits": { "window": false }, "faults": faults }))
        .node_options(NodeOptions::new().with("webhooks.allow_networks", "127.0.0.1"))
        .start()
        .await
}

fn meta() -> Value {
    json!({ "format": "meta" })
}

fn all_changes() -> Value {
    json!({ "format": "meta", "all_changes": true })
}

/// Returns a body with one text in place of another.
fn replaced(body: &Value, old: &str, new: &str) -> Value {
    let body = body
        .to_string()
        .replace(&json!(old).to_string(), &json!(new).to_string());
    serde_json::from_str(&body).expect("it is still JSON")
}

/// Returns a body with the ids that the account's inbound messages have in Zajil.
async fn with_own_ids(customer: &Customer, body: &Value) -> Value {
    let mut body = body.clone();
    for message in customer.inbound().await {
        let wamid = message["message_key"]["id"].as_str().expect("it has a key");
        body = replaced(&body, wamid, &format!("wamid.zajil.{}", message["id"]));
    }
    body
}

fn template_approved() -> Value {
    let value = json!({ "event": "APPROVED", "message_template_id": 7,
        "message_template_name": "appointment", "message_template_language": "ar" });
    json!({ "field": "message_template_status_update", "value": value })
}

#[tokio::test(flavor = "multi_thread")]
async fn statuses_and_reactions_differ_only_in_ids_and_reference() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let bot = Bot::register(customer, meta()).await?;
    let hello = inbound(&text("wamid.hello", SARA, "Hello"));
    post_twice(&scenario, &hello).await;
    let mut expected = vec![with_own_ids(customer, &hello).await];
    let message = TextMessage::to(&format!("+{SARA}"), "order-1");
    let id = customer.must_send(scenario.instance, &message).await;
    customer.await_status(id, Status::Sent, seconds(20)).await;
    let request = scenario.cloud_api.ledger().remove(0);
    let (wamid, reference) = (request.wamid.unwrap(), request.id.unwrap());
    let status = |status: &str| {
        let status = json!({
            "id": wamid, "status": status, "timestamp": now(), "recipient_id": SARA,
            "biz_opaque_callback_data": reference, "conversation": { "id": "c1" },
            "pricing": { "category": "marketing_lite", "type": "free_entry_point" },
        });
        let contact = json!({ "wa_id": SARA, "profile": { "username": "sara" } });
        callback(
            "messages",
            json!({ "contacts": [contact], "statuses": [status] }),
        )
    };
    let reaction = json!({ "id": "wamid.thumb", "from": SARA, "timestamp": now(),
        "type": "reaction", "reaction": { "message_id": wamid, "emoji": "👍" } });

    for body in [
        status("sent"),
        status("delivered"),
        status("read"),
        inbound(&reaction),
    ] {
        post_twice(&scenario, &body).await;
        let body = replaced(&body, &wamid, &format!("wamid.zajil.{id}"));
        expected.push(with_own_ids(customer, &replaced(&body, &reference, "order-1")).await);
        // Otherwise the next status could overtake this one.
        bot.posts(expected.len()).await;
    }

    assert_eq!(bot.posts(5).await, expected);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sent_is_translated_if_meta_posts_no_status() -> Result<()> {
    let scenario = start().await?;
    let bot = Bot::register(&scenario.customer, meta()).await?;
    post_twice(&scenario, &inbound(&text("wamid.hello", SARA, "Hello"))).await;

    let message = TextMessage::to(&format!("+{SARA}"), "order-1");
    let id = scenario
        .customer
        .must_send(scenario.instance, &message)
        .await;

    let status = bot.posts(2).await[1]["entry"][0]["changes"][0]["value"]["statuses"][0].take();
    assert_eq!(status["id"], format!("wamid.zajil.{id}"));
    assert_eq!(status["status"], "sent");
    Ok(())
}

/// Returns the only message or status of a post.
pub(crate) fn item<'a>(post: &'a Value, list: &str) -> &'a Value {
    &post["entry"][0]["changes"][0]["value"][list][0]
}

#[tokio::test(flavor = "multi_thread")]
async fn held_message_is_sent_only_when_meta_says_so() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let faults = json!([
        { "fault": "statuses_lost", "probability": 1 },
        { "fault": "held_then_dropped", "probability": 1 },
    ]);
    scenario.cloud_api.set_faults(faults).await;
    let bot = Bot::register(customer, meta()).await?;
    let native = Bot::register(customer, json!({ "events": ["message.sent"] })).await?;
    post_twice(&scenario, &inbound(&text("wamid.1", SARA, "Hello"))).await;
    let (sara, template) = (format!("+{SARA}"), appointment_template());
    let accepted = scenario.send_template(&sara, &template).await;
    let id = accepted.expect_status(201).data()["message_id"].take();
    assert_eq!(native.posts(1).await[0]["data"]["held_back"], true);
    // The posts about one person keep their order, so a `sent` would come before this message.
    post_twice(&scenario, &inbound(&text("wamid.2", SARA, "Well?"))).await;
    assert_eq!(
        item(&bot.posts(2).await[1], "messages")["text"]["body"],
        "Well?"
    );
    let request = scenario.cloud_api.ledger().remove(0);
    let sent = json!({
        "id": request.wamid, "status": "sent", "timestamp": now(), "recipient_id": SARA,
        "biz_opaque_callback_data": request.id, "conversation": { "id": "c1" },
    });

    post_twice(
        &scenario,
        &callback("messages", json!({ "statuses": [sent] })),
    )
    .await;
    post_twice(&scenario, &inbound(&text("wamid.3", SARA, "Thanks"))).await;

    let posts = bot.posts(4).await;
    let status = item(&posts[2], "statuses");
    assert_eq!(status["id"], format!("wamid.zajil.{id}"));
    assert_eq!(status["conversation"]["id"], "c1");
    assert_eq!(item(&posts[3], "messages")["text"]["body"], "Thanks");
    assert_eq!(bot.receiver.requests()[2].id, format!("message-{id}-sent"));
    assert_eq!(native.posts(1).await.len(), 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn quote_by_user_id_names_the_id_that_the_program_knows() -> Result<()> {
    let scenario = start().await?;
    let (customer, sara) = (&scenario.customer, format!("+{SARA}"));
    let bot = Bot::register(customer, json!({ "format": "meta", "statuses": "none" })).await?;
    let write = async |mut message: Value| {
        (message["from"], message["ids_with"]) = (json!(sara), json!("user_id"));
        let written = scenario
            .cloud_api
            .command(Method::POST, "inbound", &message);
        written.await.json()["id"].take()
    };
    let hello = write(json!({ "text": "Hello" })).await;
    let hello_in_zajil = item(&bot.posts(1).await[0], "messages")["id"].clone();
    let message = TextMessage::to(&sara, "order-1");
    let id = customer.must_send(scenario.instance, &message).await;
    customer.await_status(id, Status::Sent, seconds(20)).await;
    let wamid = scenario.cloud_api.ledger().remove(0).wamid;

    write(json!({ "text": "When?", "reply_to": wamid })).await;
    bot.posts(2).await;
    let revoke = json!({ "type": "revoke", "revoke": { "original_message_id": hello } });
    write(json!({ "message": revoke })).await;

    let posts = bot.posts(3).await;
    let [quote, deletion] = [1, 2].map(|at| item(&posts[at], "messages"));
    assert_eq!(quote["context"]["id"], format!("wamid.zajil.{id}"));
    assert_eq!(deletion["revoke"]["original_message_id"], hello_in_zajil);
    let stored = customer.inbound().await;
    assert_eq!(stored[1]["reply_to"], id);
    assert_eq!(stored[0]["target"], stored[2]["id"]);
    assert_eq!(stored[0]["reply_to"], json!(null));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn content_of_a_placeholder_arrives_once() -> Result<()> {
    let scenario = start().await?;
    let bot = Bot::register(&scenario.customer, meta()).await?;
    let placeholder = |id: &str| {
        json!({ "id": id, "from": SARA, "timestamp": now(), "type": "unsupported",
            "errors": [{ "code": 131_060 }] })
    };
    let together = [text("wamid.2", SARA, "Price?"), placeholder("wamid.2")];

    for body in [
        inbound(&placeholder("wamid.1")),
        inbound(&text("wamid.1", SARA, "Size?")),
        callback("messages", json!({ "messages": together })),
    ] {
        post_twice(&scenario, &body).await;
    }

    let posts = bot.posts(3).await;
    let texts = posts
        .iter()
        .map(|post| item(post, "messages")["text"]["body"].as_str());
    assert_eq!(Vec::from_iter(texts), [None, Some("Size?"), Some("Price?")]);
    assert_eq!(scenario.customer.inbound().await.len(), 3);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn large_flow_reply_and_username_arrive_whole() -> Result<()> {
    let scenario = start().await?;
    let bot = Bot::register(&scenario.customer, meta()).await?;
    let form = json!({ "response_json": json!({ "notes": "a".repeat(40_000) }).to_string() });
    let message = json!({ "id": "wamid.form", "from_user_id": "SA.1", "timestamp": now(),
        "type": "interactive", "interactive": { "type": "nfm_reply", "nfm_reply": form } });
    let contact = json!({ "user_id": "SA.1", "parent_user_id": "SA.ENT.1",
        "profile": { "name": "Sara", "username": "sara" } });
    let body = callback(
        "messages",
        json!({ "contacts": [contact], "messages": [message] }),
    );

    post_twice(&scenario, &body).await;

    bot.assert_has(&[with_own_ids(&scenario.customer, &body).await])
        .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_is_marked_and_its_stop_counts() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let bot = Bot::register(customer, meta()).await?;
    let native = Bot::register(customer, json!({ "events": ["message.received"] })).await?;
    let content = json!({ "messages": [text("wamid.stop", SARA, "STOP")] });
    let body = callback("standby", json!({ "standby": content }));

    post_twice(&scenario, &body).await;

    bot.assert_has(&[with_own_ids(customer, &body).await]).await;
    assert_eq!(native.posts(1).await[0]["data"]["standby"], true);
    let sara = customer.must_get(&format!("/people/{SARA}")).await;
    assert_eq!(sara["opt_outs"][0]["scope"], "all");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn other_changes_go_once_to_webhooks_that_ask() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    // A change about the business account concerns both numbers.
    let second = instance_request("second", &phone_number_id(1));
    scenario
        .operator
        .create_instance(scenario.account.id, &second)
        .await
        .expect_status(201);
    let earlier = Bot::register(customer, meta()).await?;
    let asking = Bot::register(customer, meta()).await?;
    let update = asking
        .path
        .replace("/webhooks/", "webhook update --all-changes ");
    scenario.run_command(&update, &[]).await?;
    let preference = json!({ "wa_id": SARA, "category": "marketing_messages", "value": "stop",
        "timestamp": now() });
    let mut changes = vec![
        callback_of(&[template_approved()]),
        callback(
            "user_preferences",
            json!({ "user_preferences": [preference] }),
        ),
        callback(
            "holograms",
            json!({ "holograms": [{ "from": SARA, "timestamp": now() }] }),
        ),
        echo("Size 42 is in stock"),
        call("connect"),
        foreign_failure(),
    ];
    let hello = inbound(&text("wamid.hello", SARA, "Hello"));

    for body in changes.iter().chain([&hello]) {
        post_twice(&scenario, body).await;
    }

    changes.push(with_own_ids(customer, &hello).await);
    asking.assert_has(&changes).await;
    earlier.assert_has(&changes[6..]).await;
    // The changes about Sara arrive in their order.
    let mut of_sara = asking.posts(7).await;
    for posts in [&mut of_sara, &mut changes] {
        posts.retain(|post| post.to_string().contains(SARA));
    }
    assert_eq!(of_sara, changes);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn account_gets_only_its_verified_numbers_under_its_secret() -> Result<()> {
    let scenario = start().await?;
    let own = Bot::register(&scenario.customer, all_changes()).await?;
    let (mut others, mut customers) = (Vec::new(), Vec::new());
    // The neighbour has another number of the app. The others only claim the first number and its
    // business account, without a token for them: one shares the app, and one does not.
    for (name, place, secret) in [
        ("neighbour", 1, APP_SECRET),
        ("claimant", 0, APP_SECRET),
        ("stranger", 0, "guessed"),
    ] {
        let account = scenario.operator.create_account(name).await;
        let mut instance = instance_request(name, &phone_number_id(place));
        if place == 0 {
            instance["secrets"] = json!({ "access_token": "other", "app_secret": secret });
        }
        scenario
            .operator
            .create_instance(account.id, &instance)
            .await
            .expect_status(201);
        let customer = scenario.operator.customer(&account.key);
        others.push(Bot::register(&customer, all_changes()).await?);
        customers.push(customer);
    }
    let about = |place: u32, words: &str| change(place, "holograms", json!({ "words": words }));
    let mut mixed = callback_of(&[about(0, "mine"), about(1, "theirs"), template_approved()]);
    let of_other_business = json!({ "id": "77", "changes": [template_approved()] });
    mixed["entry"]
        .as_array_mut()
        .unwrap()
        .push(of_other_business);
    let forged = callback_of(&[about(0, "forged")]);

    for (secret, status) in [("unknown", 403), ("guessed", 200)] {
        let response = post_signed_webhook(&scenario.node, secret, &forged.to_string()).await;
        response.expect_status(status);
    }
    post_twice(&scenario, &mixed).await;

    let with_template = |change| [callback_of(&[change]), callback_of(&[template_approved()])];
    own.assert_has(&with_template(about(0, "mine"))).await;
    others[0]
        .assert_has(&with_template(about(1, "theirs")))
        .await;
    let hello = inbound(&text("wamid.hello", SARA, "Hello"));
    post_twice(&scenario, &hello).await;
    own.posts(3).await;
    assert_eq!(customers[1].inbound().await, [] as [Value; 0]);
    for other in &others[1..] {
        other.assert_has(&[]).await;
    }
    Ok(())
}

pub(crate) async fn stored_about(customer: &Customer, person: &str) -> Value {
    let mut export = customer.must_get(&format!("/people/{person}/export")).await;
    export["callbacks"].take()
}

//! Tests of people who change their phone number: what stops, and whose data is whose.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_transport::TransportEvent;

use crate::batches::audience_checks::{
    CLUB, SOON, contact_path, fates, number, post, to_club, with_club,
};
use crate::batches::audiences::{
    batch, cancel_and_retry, create, filled, join_group, rows_of, take,
};
use crate::contacts::import;
use crate::support::{TestResponse, TestServer};

const SECOND: Duration = Duration::from_secs(1);

/// The addresses under which Meta names a person. The user id 0 stands for none.
fn named(phone: u8, user: u8) -> Value {
    let digits: u64 = number(phone)[1..].parse().unwrap();
    json!({ "phone": digits, "user": (user > 0).then(|| format!("SA.{user}")) })
}

/// Returns a message that was written `age` seconds ago.
fn inbound(server: &TestServer, sender: Value, text: &str, age: u64) -> Value {
    let at = server.engine.clock().now() - Duration::from_secs(age);
    let id = format!("{sender} {text} {at}");
    let mut message = json!({ "channel_id": id, "at": at, "kind": "text", "text": text });
    message["sender"] = sender;
    message
}

fn notice(server: &TestServer, old: Value, new: Value, age: u64) -> Value {
    let mut notice = inbound(server, old, "changed", age);
    (notice["kind"], notice["moved_to"]) = (json!("system"), new);
    notice
}

/// Lets a second pass before and after, so that the order of a test is that of its times.
async fn report(server: &TestServer, message: Value) {
    let instances = server.engine.directory().instances(server.account, None, 1);
    let instance = instances.await.unwrap().remove(0);
    let event = TransportEvent::Inbound(serde_json::from_value(message).unwrap());
    sleep(SECOND).await;
    let stored = server.engine.callbacks().store(&instance, vec![event]);
    stored.await.unwrap();
    sleep(SECOND).await;
}

/// Reports Meta's notice that a person has changed their addresses, `age` seconds ago.
pub(crate) async fn announce_move(server: &TestServer, old: Value, new: Value, age: u64) {
    report(server, notice(server, old, new, age)).await;
}

async fn write(server: &TestServer, sender: Value, text: &str) {
    report(server, inbound(server, sender, text, 0)).await;
}

async fn send(server: &TestServer, mut message: Value, content: &str) -> TestResponse {
    (message["instance"], message["content"]) = (json!("my-instance"), json!(content));
    server.post("/messages/send", message).await
}

/// Returns the path of a message that is due [`SOON`].
async fn schedule(server: &TestServer, person: u8) -> String {
    let message = json!({ "recipient": number(person), "send_at": SOON });
    let sent = send(server, message, "Later").await;
    format!("/messages/{}", sent.data()["message_id"])
}

/// Returns a message after its time has come.
async fn ended(server: &TestServer, path: &str) -> Value {
    sleep(310 * SECOND).await;
    server.get(path).await.data()
}

async fn is_sent(server: &TestServer, path: &str) -> bool {
    server.get(&format!("{path}/status")).await.data()["sent_at"].is_string()
}

async fn contact_id(server: &TestServer, person: u8) -> u64 {
    let path = contact_path(server, person).await;
    path.rsplit('/').next().unwrap().parse().unwrap()
}

/// Whether a message by the id of the contact with a phone number is accepted.
async fn reaches_contact(server: &TestServer, person: u8) -> bool {
    let message = json!({ "contact_id": contact_id(server, person).await });
    let sent = send(server, message, "Hi").await;
    if !sent.status.is_success() {
        assert_eq!(sent.field_causes(), ["contact_id: recipient_moved"]);
    }
    sent.status.is_success()
}

async fn export(server: &TestServer, address: &str) -> TestResponse {
    let export = server.get(&format!("/people/{address}/export")).await;
    assert_eq!(export.status, 200, "{}", export.text);
    export
}

/// Returns those of the markers that a text contains.
fn found(text: &str) -> String {
    let markers = "old-name old-cell old-refused to-old from-old to-new from-new \
                   next-cell next-refused to-next from-next";
    let found = markers.split(' ').filter(|marker| text.contains(marker));
    Vec::from_iter(found).join(" ")
}

/// Sara moves from the phone number 1 to 7, and then Omar gets the number 1. With `has_ids`, Meta
/// also names their user ids.
async fn with_two_owners(has_ids: bool) -> TestServer {
    let server = TestServer::new().await;
    let [old, new, next] =
        [(1, 1), (7, 7), (1, 3)].map(|(phone, user)| named(phone, if has_ids { user } else { 0 }));
    let converse = async |sender: &Value, phone: u8, name: &str| {
        let to = json!({ "recipient": number(phone) });
        send(&server, to, &format!("to-{name}")).await;
        write(&server, sender.clone(), &format!("from-{name}")).await;
    };
    let list = async |name: &str| {
        let (phone, mut new) = (number(1), batch("Hi {{name}}"));
        new["duplicates"] = json!("keep");
        let rows = format!("phone,name,note\n{phone},A,{name}-cell\n{phone},B,{name}-refused,x\n");
        filled(&server, new, &rows).await;
    };
    join_group(&server, &number(1), "old-name", CLUB).await;
    list("old").await;
    converse(&old, 1, "old").await;
    announce_move(&server, old, new.clone(), 0).await;
    converse(&new, 7, "new").await;
    list("next").await;
    converse(&next, 1, "next").await;
    server
}

const OF_SARA: &str = "old-name old-cell old-refused to-old from-old to-new from-new";
const OF_OMAR: &str = "next-cell next-refused to-next from-next";

#[tokio::test(start_paused = true)]
async fn scheduled_message_is_skipped_and_a_new_one_leaves() {
    let server = TestServer::new().await;
    let before = schedule(&server, 1).await;

    announce_move(&server, named(1, 1), named(7, 7), 0).await;
    let after = schedule(&server, 1).await;

    let skipped = ended(&server, &before).await;
    assert_eq!(skipped["error"]["code"], "recipient_moved", "{skipped}");
    let remedy = skipped["error"]["remedy"].as_str().unwrap();
    assert!(remedy.contains("zajil person show"), "{remedy}");
    assert!(is_sent(&server, &after).await);
}

#[tokio::test(start_paused = true)]
async fn late_notice_counts_from_its_first_arrival() {
    let server = TestServer::new().await;
    let late = notice(&server, named(1, 1), named(7, 7), 3_600);
    let before = schedule(&server, 1).await;

    report(&server, late.clone()).await;
    let after = schedule(&server, 1).await;
    report(&server, late).await;

    let skipped = ended(&server, &before).await;
    assert_eq!(skipped["error"]["code"], "recipient_moved", "{skipped}");
    assert!(is_sent(&server, &after).await);
}

#[tokio::test(start_paused = true)]
async fn notice_that_is_dated_ahead_stops_no_new_message() {
    let server = TestServer::new().await;
    let mut ahead = notice(&server, named(1, 1), named(7, 7), 0);
    ahead["at"] = json!(server.engine.clock().now() + 60 * SECOND);

    report(&server, ahead).await;

    let after = schedule(&server, 1).await;
    ended(&server, &after).await;
    assert!(is_sent(&server, &after).await);
}

#[tokio::test(start_paused = true)]
async fn campaign_from_before_the_move_skips_the_person() {
    for mode in [None, Some("growing"), Some("fixed")] {
        let server = with_club(2).await;
        let id = to_club(&server, json!({ "start_at": SOON, "audience_mode": mode })).await;

        announce_move(&server, named(1, 1), named(7, 7), 0).await;

        assert_eq!(fates(&server, id).await, ["01 recipient_moved", "02 sent"]);
    }
}

#[tokio::test(start_paused = true)]
async fn retry_and_follow_up_are_as_old_as_their_list() {
    let server = TestServer::new().await;
    let list = format!("phone\n{}\n{}\n", number(1), number(2));
    let first = filled(&server, batch("Hi"), &list).await;
    post(&server, first, "seal", json!({})).await;
    announce_move(&server, named(1, 0), named(7, 0), 0).await;

    let retry = cancel_and_retry(&server, first).await;
    post(&server, retry, "start", json!({})).await;
    let retried = fates(&server, retry).await;
    let follow_up = create(&server, batch("Again")).await;
    let taken = take(&server, follow_up, rows_of(first, "all")).await;
    let new = filled(&server, batch("Welcome"), &list).await;
    post(&server, new, "start", json!({})).await;

    assert_eq!(retried, ["01 recipient_moved", "02 sent"]);
    assert_eq!([&taken.data()["taken"], &taken.data()["refused"]], [1, 1]);
    assert!(taken.has_cause("recipient_moved"), "{}", taken.text);
    assert_eq!(fates(&server, new).await, ["01 sent", "02 sent"]);
}

#[tokio::test(start_paused = true)]
async fn contact_gets_nothing_until_it_has_the_new_number() {
    let server = with_club(2).await;
    let (moved, other) = (contact_id(&server, 1).await, contact_id(&server, 2).await);
    announce_move(&server, named(1, 1), named(7, 7), 0).await;

    let code = json!({
        "instance": "my-instance", "contact_id": moved, "name": "login_code",
        "parameters": { "1": "482913" },
    });
    let code = server.post("/messages/send-template", code).await;
    let bulk = json!({
        "instance": "my-instance", "content": "Hi", "on_invalid": "skip",
        "messages": [{ "contact_id": moved }, { "contact_id": other }],
    });
    let bulk = server.post("/messages/send-bulk", bulk).await.data();

    assert!(code.has_cause("recipient_moved"), "{}", code.text);
    let error = bulk["results"][0]["errors"]["contact_id"].to_string();
    assert!(error.contains("zajil person show"), "{bulk}");
    assert_eq!(bulk["queued_count"], 1);
    let path = contact_path(&server, 1).await;
    for (change, phone, is_reached) in [
        (json!({ "name": "Sara" }), 1, false),
        (json!({ "phone_number": number(7) }), 7, true),
    ] {
        assert_eq!(server.call("PATCH", &path, change).await.status, 200);
        assert_eq!(reaches_contact(&server, phone).await, is_reached);
    }
}

#[tokio::test(start_paused = true)]
async fn contact_that_gets_the_number_later_is_the_next_owner() {
    let server = with_club(2).await;
    for person in [1, 3, 4] {
        announce_move(&server, named(person, 0), named(person + 10, 0), 0).await;
    }
    join_group(&server, &number(3), "New", CLUB).await;
    let change = json!({ "phone_number": number(4) });
    let path = contact_path(&server, 2).await;
    server.call("PATCH", &path, change).await;

    let id = create(&server, batch("Hi")).await;
    take(&server, id, json!({ "group_id": CLUB })).await;
    post(&server, id, "start", json!({})).await;

    assert_eq!(fates(&server, id).await, ["03 sent", "04 sent"]);
    let refused = server.get(&format!("/batches/{id}/refused.csv")).await.text;
    assert!(refused.contains(&number(1)), "{refused}");
    assert!(reaches_contact(&server, 3).await && reaches_contact(&server, 4).await);
}

#[tokio::test(start_paused = true)]
async fn import_brings_only_noes_to_the_old_contact() {
    let server = with_club(1).await;
    announce_move(&server, named(1, 1), named(7, 7), 0).await;
    let (phone, path) = (number(1), contact_path(&server, 1).await);
    let list = format!("phone,name,City,Status\n{phone},Omar,next-cell,Blocked\n");

    let imported = import(&server, "", &list).await;

    assert_eq!(imported.cause("contacts_moved")["values"]["rows"], "1");
    assert!(!server.get(&path).await.text.contains("next-cell"));
    let offer = json!({ "recipient": phone, "purpose": "marketing" });
    assert_eq!(send(&server, offer, "Sale").await.status, 403);
    server.delete(&path).await;
    sleep(SECOND).await;
    let again = import(&server, "", &list).await;
    assert_eq!(again.data()["added"], 1);
    assert!(again.has_cause("new_contacts_moved"), "{}", again.text);
    assert!(reaches_contact(&server, 1).await);
}

#[tokio::test(start_paused = true)]
async fn mark_of_the_old_contact_holds_at_the_new_number() {
    let server = with_club(1).await;
    sleep(5 * SECOND).await;
    announce_move(&server, named(1, 1), named(7, 7), 0).await;
    sleep(5 * SECOND).await;
    let path = contact_path(&server, 1).await;

    for (status, expected) in [("Blocked", 403), ("Active", 201)] {
        let change = json!({ "columns": { "Status": status } });
        server.call("PATCH", &path, change).await;
        let offer = json!({ "recipient": number(7), "purpose": "marketing" });
        assert_eq!(send(&server, offer, "Sale").await.status, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_person_who_comes_back_frees_their_contact() {
    // Each move has the old and the new phone number and user id. The oldest comes first.
    let cases: [(&[[u8; 4]], bool); 7] = [
        (&[[1, 1, 1, 2]], true),
        (&[[1, 1, 7, 7], [7, 7, 1, 2]], true),
        (&[[1, 0, 7, 0], [7, 0, 8, 0], [8, 0, 1, 0]], true),
        (&[[1, 1, 7, 7], [8, 8, 1, 2]], false),
        (&[[1, 1, 7, 7], [1, 3, 1, 4]], false),
        (&[[1, 1, 7, 7], [7, 7, 1, 2], [1, 2, 8, 8]], false),
        (&[[1, 1, 7, 1], [7, 1, 8, 1]], false),
    ];
    for ((moves, is_reached), is_reversed) in
        cases.iter().flat_map(|case| [(case, false), (case, true)])
    {
        let server = with_club(1).await;
        write(&server, named(1, moves[0][1]), "Hello").await;
        let mut notices = Vec::new();
        for (&[old, old_id, new, new_id], age) in moves.iter().zip([30, 20, 10]) {
            notices.push(notice(&server, named(old, old_id), named(new, new_id), age));
        }
        if is_reversed {
            notices.reverse();
        }

        for notice in notices {
            report(&server, notice).await;
        }

        let reached = reaches_contact(&server, 1).await;
        assert_eq!(reached, *is_reached, "{moves:?}, reversed: {is_reversed}");
    }
}

#[tokio::test(start_paused = true)]
async fn export_gives_each_owner_their_own_data() {
    for has_ids in [true, false] {
        let server = with_two_owners(has_ids).await;

        let (sara, omar) = (
            export(&server, &number(7)).await,
            export(&server, &number(1)).await,
        );

        assert_eq!([found(&sara.text), found(&omar.text)], [OF_SARA, OF_OMAR]);
        assert!(sara.text.contains("number_left") && !sara.text.contains("SA.3"));
        for of_sara in [&number(7)[1..], "SA.1", "SA.7", "number_left"] {
            assert!(!omar.text.contains(of_sara), "{of_sara} in {}", omar.text);
        }
        if has_ids {
            assert_eq!(found(&export(&server, "SA.7").await.text), OF_SARA);
            assert_eq!(found(&export(&server, "SA.3").await.text), OF_OMAR);
            assert_eq!(found(&export(&server, "SA.1").await.text), OF_SARA);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn export_is_whole_after_a_return_or_a_new_user_id() {
    for moves in [&[[1, 1, 1, 2]][..], &[[1, 1, 7, 7], [7, 7, 1, 2]]] {
        let server = TestServer::new().await;
        write(&server, named(1, 1), "from-old").await;
        for &[old, old_id, new, new_id] in moves {
            announce_move(&server, named(old, old_id), named(new, new_id), 0).await;
        }
        write(&server, named(1, 2), "from-new").await;

        let export = export(&server, &number(1)).await;

        assert_eq!(found(&export.text), "from-old from-new");
    }
}

#[tokio::test(start_paused = true)]
async fn erasure_of_the_person_spares_the_next_owner() {
    for (has_ids, sara) in [(true, &*number(7)), (false, &*number(7)), (true, "SA.1")] {
        let server = with_two_owners(has_ids).await;

        let erased = server.delete(&format!("/people/{sara}")).await;

        let counts = ["outbound", "inbound", "contacts"].map(|name| erased.data()[name].take());
        assert_eq!(counts, [3, 3, 1], "{}", erased.text);
        assert_eq!(found(&export(&server, &number(7)).await.text), "");
        assert_eq!(found(&export(&server, &number(1)).await.text), OF_OMAR);
        let shown = server.get(&format!("/people/{}", number(1))).await.text;
        assert_eq!(found(&shown), "to-next from-next");
        assert!(
            !shown.contains("SA.1") && !shown.contains(&number(7)),
            "{shown}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn erasure_of_the_old_number_spares_only_the_new_one() {
    let server = with_two_owners(true).await;

    server.delete(&format!("/people/{}", number(1))).await;

    assert_eq!(found(&export(&server, &number(1)).await.text), "");
    let sara = export(&server, &number(7)).await.text;
    assert_eq!(found(&sara), "to-new from-new");
    assert!(!sara.contains(&number(1)), "{sara}");
}

//! Tests of people: their messages and opt-outs, also if their phone number has two valid forms,
//! such as +521… and +52… in Mexico.

use serde_json::{Value, json};
use zajil_transport::TransportEvent;

use crate::batches::{draft, upload};
use crate::support::{TestServer, text};

pub(crate) mod moves;
pub(crate) mod phone_numbers;

#[tokio::test(flavor = "multi_thread")]
async fn opt_out_holds_for_both_spellings() {
    let server = TestServer::new().await;
    for (out, other) in [
        ("+5215512340000", "+525512340000"),
        ("+557588250000", "+5575988250000"),
        ("+5491123450000", "+541123450000"),
    ] {
        let mut message = text("Hello");
        message["recipient"] = json!(other);

        let optout = json!({"phone_number": out});
        assert_eq!(server.post("/suppressions", optout).await.status, 201);
        let stopped = server.post("/messages/send", message.clone()).await;
        let path = format!("/suppressions/{other}");
        let lifted = server.delete(&path).await;
        let sent = server.post("/messages/send", message).await;

        assert_eq!(stopped.code(), "recipient_suppressed", "{other}");
        assert_eq!(lifted.status, 200, "{}", lifted.text);
        assert_eq!(sent.data()["recipient"], other, "{}", sent.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_writes_once_to_person_with_two_spellings() {
    let server = TestServer::new().await;
    let path = format!("{}/recipients", draft(&server).await);
    let rows = "phone,name\n+5215512340000,Ana\n+525512340000,Ana\n+557588250000,Rui\n\
                +5575988250000,Rui\n+5491123450000,Eva\n+541123450000,Eva\n\
                +22997123456,Awa\n+2290197123456,Awa\n";

    let uploaded = upload(&server, &path, "text/csv", rows).await;

    let data = uploaded.data();
    assert_eq!(
        (&data["taken"], &data["duplicates"]),
        (&json!(5), &json!(3)),
        "{data}"
    );
}

const SARA: &str = "+966501234567";

/// Reports a text that a person wrote just now.
pub(crate) async fn receive(server: &TestServer, sender: Value, text: &str) {
    let instances = server.engine.directory().instances(server.account, None, 1);
    let (instance, at) = (
        instances.await.unwrap().remove(0),
        server.engine.clock().now(),
    );
    let message =
        json!({"channel_id": text, "sender": sender, "at": at, "kind": "text", "text": text});
    let event = TransportEvent::Inbound(serde_json::from_value(message).unwrap());
    server
        .engine
        .callbacks()
        .store(&instance, vec![event])
        .await
        .unwrap();
}

fn column(list: &Value, name: &str) -> Vec<Value> {
    list.as_array()
        .unwrap()
        .iter()
        .map(|one| one[name].clone())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn person_is_shown_under_every_address() {
    let server = TestServer::with_window_of_a_day().await;
    receive(
        &server,
        json!({"phone": 5_215_512_340_000_u64, "user": "MX.1"}),
        "Hola",
    )
    .await;
    let mut message = text("Welcome");
    message["recipient"] = json!("+525512340000");
    assert_eq!(server.post("/messages/send", message).await.status, 201);
    receive(&server, json!({"user": "MX.1"}), "STOP").await;
    let block = json!({"phone_number": "+525512340000", "scope": "marketing"});
    server.post("/suppressions", block).await;

    for address in ["525512340000", "MX.1", "5215512340000"] {
        let path = format!("/people/{address}?per_page=2");
        let person = server.get(&path).await.data();
        let cursor = person["next_cursor"].as_str().unwrap();
        let rest = server.get(&format!("{path}&cursor={cursor}")).await.data();

        assert_eq!(
            column(&person["messages"], "content"),
            ["STOP", "Welcome"],
            "{address}"
        );
        assert_eq!(
            column(&person["messages"], "direction"),
            ["inbound", "outbound"]
        );
        assert_eq!(column(&rest["messages"], "content"), ["Hola"]);
        assert_eq!(rest["next_cursor"], Value::Null);
        assert_eq!(column(&person["opt_outs"], "source"), ["reply", "api"]);
        assert_eq!(person["windows"][0]["instance"]["name"], "my-instance");
    }
    let (_, other_key) = server.other_account().await;
    let unknown = server.get_as(&other_key, "/people/MX.1").await.data();
    assert_eq!(
        [&unknown["messages"], &unknown["opt_outs"]],
        [&json!([]); 2]
    );
    assert_eq!(server.get("/people/12").await.invalid_fields(), ["address"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn import_of_opt_outs_counts_rows_and_can_be_repeated() {
    let server = TestServer::new().await;
    let list =
        "\u{feff}name;Phone\r\nSara;0501234567\r\nAli;12\r\nSara;+966 50 123 4567\r\nNoor;SA.7\r\n";
    let path = "/suppressions/import?country=SA&reason=old%20system";
    let counts =
        |data: &Value| ["rows", "added", "existing", "refused"].map(|name| data[name].clone());

    let first = upload(&server, path, "text/csv", list).await;
    let again = upload(&server, path, "text/csv", list).await;

    assert_eq!(first.status, 201, "{}", first.text);
    assert_eq!(counts(&first.data()), [4, 2, 1, 1]);
    assert_eq!(first.data()["first_refusals"][0]["line"], 3);
    assert_eq!(counts(&again.data()), [4, 0, 3, 1]);
    let listed = server.get("/suppressions").await.data();
    assert_eq!(column(&listed["data"], "phone_number"), ["SA.7", SARA]);
    assert_eq!(listed["data"][1]["reason"], "old system");
}

#[tokio::test(flavor = "multi_thread")]
async fn cursor_of_opt_outs_keeps_its_place_when_the_list_changes() {
    let server = TestServer::new().await;
    let number = |n: u32| format!("+96650123456{n}");
    let add = async |n| {
        server
            .post("/suppressions", json!({"phone_number": number(n)}))
            .await
    };
    let page = async |query: &str| {
        server
            .get(&format!("/suppressions?per_page=2{query}"))
            .await
    };
    for n in 1..=4 {
        add(n).await;
    }
    let cursor = page("").await.data()["next_cursor"].take();

    add(9).await;
    let next = page(&format!("&cursor={}", cursor.as_str().unwrap()))
        .await
        .data();

    assert_eq!(column(&next["data"], "phone_number"), [2, 1].map(number));
    assert_eq!(
        (&next["from"], &next["next_cursor"]),
        (&json!(3), &Value::Null)
    );
    let released = page("&cursor=a2").await.data();
    assert_eq!(
        column(&released["data"], "phone_number"),
        [3, 2].map(number)
    );
    assert_eq!(page("&cursor=a2-x").await.invalid_fields(), ["cursor"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_contact_takes_its_name_from_an_arabic_column() {
    let server = TestServer::new().await;

    upload(
        &server,
        "/contacts/import",
        "text/csv",
        "الاسم;phone\nسارة;+966501234567\n",
    )
    .await;

    assert_eq!(
        server.get("/contacts").await.data()["data"][0]["name"],
        "سارة"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn contacts_are_imported_once_and_paged_by_key() {
    let server = TestServer::new().await;
    let list = "Phone,Name,group_id\n0501234561,Sara,\n0501234562,Ali,3\n0501234563,Noor,x\n\
                SA.7,Omar,\n0501234561,Twice,\n0501234564,,\n";

    let imported = upload(
        &server,
        "/contacts/import?country=SA&group_id=9",
        "text/csv",
        list,
    )
    .await;
    let first = server.get("/contacts?per_page=2").await.data();
    server
        .post("/contacts", json!({"phone_number": SARA}))
        .await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = server
        .get(&format!("/contacts?cursor={cursor}"))
        .await
        .data();

    let counts = ["added", "existing", "refused"].map(|name| imported.data()[name].clone());
    assert_eq!(counts, [3, 1, 2], "{}", imported.text);
    assert_eq!(column(&imported.data()["first_refusals"], "line"), [4, 5]);
    let fields = |one: &Value| format!("{} {}", one["name"], one["group_id"]);
    let pages = [&first, &rest].map(|page| page["data"].as_array().unwrap());
    let mut all: Vec<_> = pages.into_iter().flatten().map(fields).collect();
    all.sort();
    assert_eq!(all, ["\"Ali\" 3", "\"Sara\" 9", "null 9"]);
}

//! Tests of recipients whose phone number has two valid forms, such as +521… and +52… in Mexico.

use serde_json::json;

use crate::batches::{draft, upload};
use crate::support::{TestServer, text};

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
                +5575988250000,Rui\n+5491123450000,Eva\n+541123450000,Eva\n";

    let uploaded = upload(&server, &path, "text/csv", rows).await;

    let data = uploaded.data();
    assert_eq!(
        (&data["taken"], &data["duplicates"]),
        (&json!(4), &json!(2)),
        "{data}"
    );
}

//! Tests of columns of consent, in batches and imports.

use serde_json::{Value, json};

use crate::lists::{batch, preview, send, texts, upload};
use crate::opt_outs;
use crate::support::{TestResponse, TestServer};

mod asked;
mod assumed;
mod by_contact_id;
mod contact_cuts;
mod contacts;
mod cuts;
mod groups;
mod imports;
mod manual;
mod marks;
mod never_asked;
mod stored;

const EXPORT: &str = "Phone,Name,WhatsApp Opted\n+966501110021,Sara,TRUE\n\
                      +966501110022,Omar,FALSE\n+966501110023,Noor,maybe\n+966501110024,Ali\n";

async fn preview_cell(
    server: &TestServer,
    purpose: &str,
    column: &str,
    cell: &str,
) -> TestResponse {
    let batch =
        json!({"name": "b", "instance": "my-instance", "content": "Hi", "purpose": purpose});
    preview(
        server,
        &batch,
        format!("phone,{column}\n+966501110001,{cell}\n").as_bytes(),
    )
    .await
}

fn counts(imported: &Value) -> [u64; 3] {
    ["added", "left_out", "refused"].map(|name| imported[name].as_u64().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_takes_only_rows_with_consent() {
    let server = TestServer::new().await;
    let path = batch(&server, "Hi {{name}}").await;

    let uploaded = send(&server, &format!("{path}/recipients"), "text/csv", EXPORT).await;

    let counts =
        ["taken", "suppressed", "left_out", "refused"].map(|name| uploaded.data()[name].take());
    assert_eq!(counts, [1, 2, 2, 1]);
    assert!(uploaded.text.contains("because of `WhatsApp Opted`: 2."));
    assert_eq!(texts(&server, &path).await, ["Hi Sara"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn cells_are_obeyed_refused_or_pointed_out() {
    let server = TestServer::new().await;
    for (column, cell, count, is_named) in [
        ("status", "Unsubscribed", "suppressed", false),
        ("status", "shipped", "taken", false),
        ("status", "blocked", "suppressed", false),
        ("Status", "Stopped", "suppressed", false),
        ("SMS Marketing: Status", "pending", "taken", true),
        ("WhatsApp_Opt_Out__c", "true", "suppressed", false),
        ("WhatsApp_Opt_Out__c", "false", "taken", false),
        ("Block WhatsApp Messages", "Yes", "suppressed", false),
        ("Bloquear mensagens", "Sim", "suppressed", false),
        ("Tags", "Unsubscribe", "suppressed", false),
        ("Etiquetas", "VIP; whatsapp-opt-out", "suppressed", false),
        ("Tags", "VIP", "taken", false),
        ("Notes", "Will stop by on Monday", "taken", false),
        ("Last Name", "Stop", "taken", false),
        ("Block", "7", "taken", false),
        ("Email status", "unsubscribed", "taken", true),
        ("Send me offers (opt out at any time)", "Yes", "taken", true),
        ("هل ترغب في استلام العروض؟", "لا", "suppressed", false),
        ("do not contact", "x", "suppressed", false),
        ("opt_out", "1", "suppressed", false),
        ("opt_out", "", "taken", false),
        ("opt_out", "active", "refused", false),
        ("HasOptedOutOfSMS", "true", "suppressed", false),
        (
            "unsubscribed_at",
            "2026-03-05T10:00:00Z",
            "suppressed",
            false,
        ),
        ("unsubscribed_at", "0000-00-00 00:00:00", "taken", false),
        ("unsubscribed_at", "NULL", "taken", false),
        ("unsubscribed_at", "3/1/24", "suppressed", false),
        ("unsubscribed_at", "1709251200", "suppressed", false),
        ("Opt-in", "1-Mar-24", "taken", false),
        ("Opt-in", "\"March 1, 2024\"", "taken", false),
        ("Opt-in", "1/1/70", "refused", false),
        ("Opt out", "STOP", "suppressed", false),
        ("AllowBroadcast,AllowSMS", "TRUE,FALSE", "taken", false),
        ("WhatsApp Opt-out,AllowSMS", ",no", "suppressed", false),
        (
            "Marketing contact status",
            "Non-marketing contact",
            "suppressed",
            false,
        ),
        ("Unsubscribe", "https://example.com/u", "taken", false),
        ("$consent", "sms", "taken", true),
        ("Accepts SMS Marketing", "no", "suppressed", false),
        ("Accepts Email Marketing", "no", "taken", true),
        ("Consentimento", "NÃO", "suppressed", false),
        ("الموافقة", "نعم", "taken", false),
        ("Opt-in", "x", "refused", false),
        ("Opt-in", "#N/A", "refused", false),
        ("opt_in,opt_out", "yes,yes", "suppressed", false),
        ("unsubscribe_url", "https://example.com/u", "taken", false),
        ("paid", "no", "taken", true),
    ] {
        let shown = preview_cell(&server, "marketing", column, cell).await;

        assert_eq!(shown.data()["counts"][count], 1, "{column} {cell}");
        assert_eq!(shown.data()["left_out"], u64::from(count == "suppressed"));
        assert_eq!(
            shown.has_cause("consent_doubted"),
            is_named,
            "{column} {cell}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn consent_to_marketing_does_not_stop_service() {
    let server = TestServer::new().await;
    for (column, taken) in [("Accepts Marketing", 1), ("WhatsApp Opt-in", 0)] {
        let shown = preview_cell(&server, "service", column, "no").await;

        assert_eq!(shown.data()["counts"]["taken"], taken, "{column}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn guessed_stop_only_warns_a_service_batch() {
    let server = TestServer::new().await;
    for (column, cell) in [("Status", "Stopped"), ("Blocked", "1"), ("Tags", "DNC")] {
        let shown = preview_cell(&server, "service", column, cell).await;

        assert_eq!(shown.data()["counts"]["taken"], 1, "{column}");
        assert!(shown.has_cause("consent_doubted"), "{column}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn upload_names_every_column_of_answers_however_late_they_begin() {
    let server = TestServer::new().await;
    let path = batch(&server, "Hi {{Paid}}").await + "/recipients";
    let question = "Você deseja participar do nosso programa de fidelidade este ano";
    let rows = String::from_iter((0..2_500).map(|row| format!("+96650111{row:04},yes,,Abha,\n")));
    let list = format!("phone,Paid,{question},City,VIP\n{rows}+966502220000,no,Não,Fes,x\n");

    let uploaded = send(&server, &path, "text/csv", list).await;

    assert_eq!(uploaded.data()["taken"], 2_501);
    let named = &uploaded.cause("consent_doubted")["values"]["columns"];
    assert_eq!(*named, format!("`{question}`, `VIP`"));
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_and_flags_of_json_rows_count() {
    let server = TestServer::new().await;
    let path = batch(&server, "Hi").await + "/recipients";
    let rows = json!([
        {"phone": "+966501110001", "tags": ["VIP"]},
        {"phone": "+966501110002", "tags": ["VIP", "Opted out"]},
        {"phone": "+966501110003", "wantsNews": false},
    ]);

    let uploaded = send(&server, &path, "application/x-ndjson", rows.to_string()).await;

    assert_eq!(uploaded.data()["left_out"], 1);
    let named = &uploaded.cause("consent_doubted")["values"]["columns"];
    assert_eq!(named, "`wantsNews`");
}

#[tokio::test(flavor = "multi_thread")]
async fn null_is_no_consent() {
    let server = TestServer::new().await;
    let rows = json!([
        {"phone": "+966501110001", "opt_in": null},
        {"phone": "+966501110002", "variables": {"opt_in": false}},
    ]);
    let path = batch(&server, "Hi").await;

    let counts = upload(
        &server,
        &path,
        "application/x-ndjson",
        rows.to_string().into(),
    )
    .await;

    assert_eq!(counts, [0, 0, 2, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn export_gives_all_its_contacts_and_only_its_opt_outs() {
    let server = TestServer::new().await;
    for (path, expected, ignored) in [
        ("/suppressions", [1, 1, 2], json!(["Name"])),
        ("/contacts", [4, 0, 0], json!([])),
    ] {
        let imported = send(&server, &format!("{path}/import"), "text/csv", EXPORT)
            .await
            .data();

        assert_eq!(counts(&imported), expected, "{path}");
        assert_eq!(imported["ignored_columns"], ignored);
        assert!(
            server.get(path).await.text.contains("966501110022"),
            "{path}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn opt_outs_are_read_from_exports_of_gateways() {
    let server = TestServer::new().await;
    let import =
        async |list: &'static str| send(&server, "/suppressions/import", "text/csv", list).await;
    for (list, expected) in [
        ("+966501110051\n+966501110052\n", [2, 0, 0]),
        (
            "phone\n966501110053@s.whatsapp.net\nwhatsapp:+966501110054\n",
            [2, 0, 0],
        ),
        ("966501110055@c.us\n", [1, 0, 0]),
        ("phone,Opt-in\n+966501110058,2023-01-01\n", [0, 0, 1]),
        ("phone,Consent date\n+966501110058,2023-01-01\n", [0, 0, 1]),
        (
            "phone,Opt-in,Tags\n+966501110058,2023-01-01,STOP\n",
            [1, 0, 0],
        ),
        ("phone\n+22507123456\n", [1, 0, 0]),
        (
            "phone,status,opt_in\n+966501110059,blocked,yes\n",
            [0, 0, 1],
        ),
        ("phone,Reason,opt_in\n+966501110059,STOP,yes\n", [0, 0, 1]),
        (
            "phone,status\n+966501110056,active\n+966501110057,subscribed\n",
            [0, 1, 1],
        ),
    ] {
        assert_eq!(counts(&import(list).await.data()), expected, "{list}");
    }
    assert_eq!(import("").await.invalid_fields(), ["file"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_of_an_opt_out_comes_from_its_column_unless_named() {
    let server = TestServer::new().await;
    let cases = [
        ("Accepts Marketing", "no", "", "marketing"),
        ("Accepts Marketing", "no", "scope=all", "all"),
        (
            "Accepts Marketing",
            "no",
            "only=Accepts+Marketing%3Dno",
            "marketing",
        ),
        (
            "Accepts Marketing",
            "",
            "only=Accepts+Marketing%3D",
            "marketing",
        ),
        (
            "Accepts Marketing",
            "no",
            "only=Accepts+Marketing%3D*",
            "all",
        ),
        ("Accepts Marketing,Tags", "no,Blocked", "", "marketing"),
        ("Accepts Marketing,Opt-in", "no,no", "", "all"),
        (
            "Accepts WhatsApp Marketing,SMS opt-in",
            "no,no",
            "",
            "marketing",
        ),
        ("Stop promotions", "yes", "", "marketing"),
        ("Accepts Email Marketing", "no", "", "marketing"),
        ("Want offers?", "", "", "marketing"),
        ("Offers sent", "0", "", "all"),
        ("Accepts Email Marketing,Status", "no,STOP", "", "all"),
        ("Newsletter", "No", "", "marketing"),
        ("Want offers?", "No", "only=Want+offers%3DNo", "marketing"),
        ("Newsletter,Unsubscribed", "Yes,yes", "", "all"),
        ("Opt-in", "no", "", "all"),
        ("Opt-in", "no", "scope=marketing", "marketing"),
        ("Campaign", "Autumn", "only=Campaign%3DAutumn", "all"),
    ];
    for (person, (columns, cells, query, scope)) in (10..).zip(cases) {
        let phone = format!("+9665011100{person}");
        let list = format!("phone,{columns}\n{phone},{cells}\n");

        send(
            &server,
            &format!("/suppressions/import?{query}"),
            "text/csv",
            list,
        )
        .await;

        let mut statuses = Vec::new();
        for purpose in ["marketing", "service"] {
            statuses.push(opt_outs::send(&server, &phone, purpose).await.status);
        }
        let of_service = if scope == "all" { 403 } else { 201 };
        assert_eq!(statuses, [403, of_service], "{columns} {query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn guess_does_not_change_who_is_opted_out() {
    let server = TestServer::new().await;
    for (list, expected) in [
        ("phone,Has WhatsApp\n+966501110002,Yes\n", [1, 0, 0]),
        ("phone,Newsletter,Opt-in\n+966501110001,No,yes\n", [0, 1, 0]),
    ] {
        let imported = send(&server, "/suppressions/import", "text/csv", list).await;

        assert_eq!(counts(&imported.data()), expected, "{list}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn date_of_consent_is_refused_unless_a_condition_decides() {
    let server = TestServer::new().await;
    let list = "phone,Opt-in\n+966501110001,no\n+966501110002,2023-01-01\n";
    for (query, expected) in [
        ("", [1, 0, 1]),
        ("?only=Opt-in%3Dno", [0, 1, 0]),
        ("?only=Opt-in%3D*", [1, 0, 0]),
    ] {
        let path = format!("/suppressions/import{query}");

        let imported = send(&server, &path, "text/csv", list).await;

        assert_eq!(counts(&imported.data()), expected, "{query}");
        assert_eq!(
            imported.text.contains("opt_ins_as_opt_outs"),
            query.is_empty()
        );
        assert!(!imported.text.contains("=*"), "{}", imported.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_covers_earlier_and_later_rows() {
    let server = TestServer::new().await;
    let path = batch(&server, "{{Opted For}}").await;
    let list = "phone,opt_in,Opted For\n+966501110001,no,Tin\n+966501110001,yes,Iron\n\
                +966501110002,yes,Gold\n+966501110002,no,Lead\n";

    let uploaded = send(&server, &format!("{path}/recipients"), "text/csv", list).await;

    assert_eq!(uploaded.data()["left_out"], 4);
    assert!(uploaded.has_cause("consent_refused_earlier"));
    assert_eq!(texts(&server, &path).await, [""; 0]);
}

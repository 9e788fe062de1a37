//! Tests of batches: uploads, commands, lists and downloads.

use axum::body::Body;
use serde_json::{Value, json};

use crate::support::{TestResponse, TestServer, request};

pub(crate) mod all_contacts;
pub(crate) mod attempts;
pub(crate) mod attempts_at_sending;
pub(crate) mod audience_checks;
pub(crate) mod audience_filters;
pub(crate) mod audience_limits;
pub(crate) mod audience_waits;
pub(crate) mod audiences;
pub(crate) mod auto_retry;
pub(crate) mod changed_values;
pub(crate) mod deleted_groups;
pub(crate) mod drafts;
pub(crate) mod flow_answers;
pub(crate) mod languages;
pub(crate) mod lines;
pub(crate) mod names;
pub(crate) mod phases;
pub(crate) mod placeholders;
pub(crate) mod previews;
pub(crate) mod reminders;
pub(crate) mod replacements;
pub(crate) mod report;
pub(crate) mod results;
pub(crate) mod retries;
pub(crate) mod rules;
pub(crate) mod shown_columns;
pub(crate) mod whole_campaigns;

pub(crate) async fn draft(server: &TestServer) -> String {
    let body = json!({"name": "Eid", "instance": "my-instance", "content": "Hello {{name}}"});
    let made = server.post("/batches", body).await;
    assert_eq!(made.status, 201, "{}", made.text);
    assert_eq!(made.data()["state"], "draft");
    format!("/batches/{}", made.data()["id"])
}

pub(crate) async fn upload(
    server: &TestServer,
    path: &str,
    kind: &str,
    rows: &str,
) -> TestResponse {
    let path = format!("/integration/v1{path}");
    let request = http::Request::post(&path)
        .header("x-api-key", &server.key)
        .header("content-type", kind)
        .body(Body::from(rows.to_owned()));
    server.send(request.unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_rows_are_refused_and_repeated_uploads_add_nothing() {
    let server = TestServer::new().await;
    let path = draft(&server).await;
    let rows = "\u{feff}phone;name\n+966501234567;Sara\n9.66E+11;Ali\n+966501234567;Sara\n+966501234568;Omar\n";

    let first = upload(&server, &format!("{path}/recipients"), "text/csv", rows).await;
    let again = upload(
        &server,
        &format!("{path}/recipients?from_row=0"),
        "text/csv",
        rows,
    )
    .await;
    let gap = upload(
        &server,
        &format!("{path}/recipients?from_row=9"),
        "text/csv",
        rows,
    )
    .await;
    let refused = server.get(&format!("{path}/refused.csv")).await;

    assert_eq!(first.status, 200, "{}", first.text);
    let data = first.data();
    assert_eq!(
        (&data["rows_received"], &data["taken"]),
        (&json!(4), &json!(2)),
        "{data}"
    );
    assert_eq!(
        (&data["refused"], &data["duplicates"]),
        (&json!(1), &json!(1))
    );
    assert_eq!(data["first_refusals"][0]["row"], 1);
    assert_eq!(
        (&again.data()["rows_received"], &again.data()["taken"]),
        (&json!(4), &json!(2))
    );
    assert_eq!((gap.status.as_u16(), gap.code().as_str()), (409, "row_gap"));
    assert_eq!(gap.json()["expected_row"], 4);
    assert!(
        refused
            .text
            .starts_with("row,field,error,recipient,zajil_line,name\n1,recipient,"),
        "{}",
        refused.text
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_rows_cause_a_warning() {
    let server = TestServer::new().await;
    let path = format!("{}/recipients", draft(&server).await);
    let first = "phone,name\n+966501234561,Sara\n+966501234562,Omar\n";
    let second = "phone,name\n+966501234561,Sara\n+966501234562,Omar\n+966501234565,Nora\n";

    let first = upload(&server, &path, "text/csv", first).await;
    let second = upload(&server, &path, "text/csv", second).await;

    assert_eq!(first.json()["warnings"], Value::Null);
    assert_eq!(second.data()["taken"], 3, "{}", second.text);
    let warning = second.json()["warnings"][0].to_string();
    assert!(warning.contains("list: 2."), "{warning}");
    assert!(warning.contains("from_row=3"), "{warning}");
}

#[tokio::test(flavor = "multi_thread")]
async fn upload_without_new_messages_says_so() {
    let server = TestServer::new().await;
    let path = format!("{}/recipients", draft(&server).await);
    let message = async |query: &str, rows: &str| {
        let answer = upload(&server, &format!("{path}{query}"), "text/csv", rows).await;
        assert_eq!(answer.status, 200, "{}", answer.text);
        answer.json()["message"].clone()
    };

    let refused = message("", "phone,name\n123,Sara\n").await;
    let corrected = message("?from_row=1", "phone,name\n+966501234567,Sara\n").await;

    assert_eq!(refused, "No recipients added");
    assert_eq!(corrected, "Recipients uploaded");
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_change_the_state_of_a_batch() {
    let server = TestServer::new().await;
    let path = draft(&server).await;
    let rows =
        "{\"recipient\":\"+966501234567\",\"variables\":{\"name\":\"Sara\"}}\n{\"recipient\":5}\n";
    upload(
        &server,
        &format!("{path}/recipients"),
        "application/x-ndjson",
        rows,
    )
    .await;

    let early = server.post(&format!("{path}/pause"), Value::Null).await;
    let mut states = Vec::new();
    for step in ["start", "pause", "seal", "cancel"] {
        let answer = server.post(&format!("{path}/{step}"), Value::Null).await;
        assert!(answer.status.is_success(), "{step}: {}", answer.text);
        states.push(answer.data()["state"].clone());
    }
    let whole = server.get(&path).await.data();
    let listed = server.get("/batches").await.data();
    let late = server.post(&format!("{path}/start"), Value::Null).await;

    assert_eq!(
        (early.status.as_u16(), early.code().as_str()),
        (409, "wrong_state")
    );
    assert_eq!(states, ["running", "paused", "paused", "cancelled"]);
    assert_eq!(
        (&whole["sealed"], &whole["taken"]),
        (&json!(true), &json!(1))
    );
    assert_eq!(listed["total"], 1);
    assert_eq!(late.status, 409);
}

#[tokio::test(flavor = "multi_thread")]
async fn start_warns_if_rows_would_expire_unsent() {
    let server = TestServer::new().await;
    let pacing = json!({"rate": {"count": 10, "per": "second"}, "daily_cap": 1});
    let path = "/instances/my-instance";
    let paced = server
        .dashboard("PATCH", path, json!({ "pacing": pacing }))
        .await;
    assert_eq!(paced.status, 200, "{}", paced.text);
    let path = draft(&server).await;
    let people = (10..30).map(|n| format!("+9665012345{n},Sara\n"));
    let rows: String = ["phone,name\n".to_owned()]
        .into_iter()
        .chain(people)
        .collect();
    let recipients = format!("{path}/recipients");
    let uploaded = upload(&server, &recipients, "text/csv", &rows).await;
    assert_eq!(uploaded.data()["taken"], 20, "{}", uploaded.text);

    let started = server.post(&format!("{path}/start"), Value::Null).await;

    let warnings = started.json()["warnings"].to_string();
    assert!(warnings.contains("expire"), "{}", started.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_and_report_of_a_batch_are_complete() {
    let server = TestServer::new().await;
    let path = draft(&server).await;
    let rows: String = (0..1_203)
        .map(|n| format!("{{\"recipient\":\"+9665{n:08}\",\"variables\":{{\"name\":\"n\"}}}}\n"))
        .collect();
    let up = upload(
        &server,
        &format!("{path}/recipients"),
        "application/x-ndjson",
        &rows,
    )
    .await;

    let messages = server.get(&format!("{path}/messages?status=pending")).await;
    let report = server.get(&format!("{path}/report.csv")).await;

    assert_eq!(up.data()["taken"], 1_203, "{}", up.text);
    assert_eq!(messages.data().as_array().unwrap().len(), 1_203);
    assert_eq!(report.text.lines().count(), 1_204);
    assert!(
        report.headers["content-disposition"]
            .to_str()
            .unwrap()
            .contains("-report-2027-01-15.csv")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_new_batch_are_reported() {
    let server = TestServer::new().await;
    let body = json!({
        "instances": ["my-instance", "nowhere", "my-instance"], "template_id": 7, "ttl": 1,
        "duplicates": "drop",
    });

    let answer = server.post("/batches", body).await;

    let expected = [
        "duplicates",
        "instances.1",
        "instances.2",
        "name",
        "template_id",
        "ttl",
    ];
    assert_eq!(answer.invalid_fields(), expected, "{}", answer.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_with_two_texts_or_instance_fields_is_refused() {
    let server = TestServer::new().await;
    let twice = json!({
        "name": "Eid", "instance": "my-instance", "instances": ["my-instance"],
        "content": "Hello", "template_id": 7,
    });
    let texts = json!({
        "name": "Eid", "instance": "my-instance", "content": 5, "channel_template": 6,
    });

    let twice = server.post("/batches", twice).await;
    let texts = server.post("/batches", texts).await;

    assert_eq!(
        twice.invalid_fields(),
        ["content", "instances", "instances.1"]
    );
    let expected = [
        "channel_template: conflicting_fields",
        "channel_template: wrong_type",
    ];
    assert_eq!(texts.field_causes(), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn upload_with_wrong_type_or_columns_is_refused() {
    let server = TestServer::new().await;
    let path = format!("{}/recipients", draft(&server).await);

    let kind = upload(&server, &path, "application/json", "{}").await;
    let header = upload(&server, &path, "text/csv", "name\nSara\n").await;
    let unknown = request("POST", "/integration/v1/batches/12/recipients")
        .header("x-api-key", &server.key)
        .body(Body::empty());

    assert_eq!(
        (kind.status.as_u16(), kind.code().as_str()),
        (415, "unsupported_media_type")
    );
    assert_eq!(header.invalid_fields(), ["header"]);
    assert_eq!(server.send(unknown.unwrap()).await.status, 404);
}

#[tokio::test(start_paused = true)]
async fn only_identical_duplicates_are_skipped_also_in_a_later_upload() {
    let server = TestServer::new().await;
    let batch = json!({
        "name": "Monday", "instance": "my-instance", "content": "Hi {{child}}",
        "duplicates": "keep", "skip_identical": true,
    });
    let id = server.post("/batches", batch).await.data()["id"].take();
    let upload = async |from_row: u8, children: &[&str]| {
        let rows = String::from_iter(
            children
                .iter()
                .map(|child| format!("+966501110001,{child}\n")),
        );
        let path = format!("/batches/{id}/recipients?from_row={from_row}");
        crate::lists::send(&server, &path, "text/csv", format!("phone,child\n{rows}"))
            .await
            .data();
        let shown = server.get(&format!("/batches/{id}")).await.data();
        json!([shown["taken"], shown["duplicate_rows"]])
    };

    assert_eq!(upload(0, &["Sara", "Omar", "Sara"]).await, json!([2, 1]));
    // By then, the batch has forgotten its rows, and reads them again.
    tokio::time::sleep(std::time::Duration::from_secs(600)).await;
    assert_eq!(upload(3, &["Omar", "Lina"]).await, json!([3, 2]));
}

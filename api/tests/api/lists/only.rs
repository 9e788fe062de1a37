//! Tests of the option `only`, with which a sender says what a column means.

use serde_json::{Value, json};

use crate::batches::audiences::filled;
use crate::lists::{preview, send, texts};
use crate::support::{TestResponse, TestServer};

const FORM: &str = "phone,name,\"Offers, news (1=yes)?\",Tags\n\
    +966501110001,Sara,Yes,VIP\n\
    +966501110002,Omar,No,VIP\n\
    +966501110003,Noor, YES ,Staff;Unsubscribed\n\
    +966501110004,Ali,,Staff\n";

const QUESTION: &str = "Offers, news (1=yes)?";

fn batch(only: &[&str]) -> Value {
    json!({ "name": "b", "instance": "my-instance", "content": "{{name}}", "only": only })
}

/// Uploads a list to a new batch. Returns the response, and the names of those who get a message.
async fn upload(server: &TestServer, only: &[&str], list: &'static str) -> (TestResponse, String) {
    let created = server.post("/batches", batch(only)).await;
    assert_eq!(created.data()["only"], json!(only), "{}", created.text);
    let path = format!("/batches/{}", created.data()["id"]);
    let uploaded = send(server, &format!("{path}/recipients"), "text/csv", list).await;
    (uploaded, texts(server, &path).await.join(" "))
}

#[tokio::test(flavor = "multi_thread")]
async fn row_needs_one_value_of_each_column() {
    let server = TestServer::new().await;
    let (yes, empty) = (format!("{QUESTION}=yes"), format!("{QUESTION}="));
    for (only, expected) in [
        (vec![yes.as_str()], "Sara"),
        (vec![yes.as_str(), empty.as_str()], "Sara Ali"),
        (vec![yes.as_str(), "tags=*"], "Sara Noor"),
        (vec!["Tags=staff"], "Ali"),
        (vec!["Tags=Staff;Unsubscribed"], "Noor"),
    ] {
        let (uploaded, names) = upload(&server, &only, FORM).await;

        assert_eq!(names, expected, "{only:?}");
        assert_eq!(uploaded.data()["left_out"], 4 - names.split(' ').count());
        let is_answered = only[0].starts_with(QUESTION);
        assert_eq!(uploaded.has_cause("consent_assumed"), !is_answered);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_offers_the_values_of_open_columns() {
    let server = TestServer::new().await;

    let shown = preview(&server, &batch(&[]), FORM.as_bytes()).await.data();

    let expected = json!([
        { "column": QUESTION, "values": ["Yes", "No", ""] },
        { "column": "Tags", "values": ["VIP", "Staff;Unsubscribed", "Staff"] },
    ]);
    assert_eq!(shown["answer_columns"], expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_conditions_are_refused_or_pointed_out() {
    let server = TestServer::new().await;

    let malformed = server.post("/batches", batch(&["Tags"])).await;
    let (unknown, nobody) = upload(&server, &["Blocked="], FORM).await;
    let previewed = preview(&server, &batch(&["Blocked="]), FORM.as_bytes()).await;
    let (unmet, _) = upload(&server, &["Tags=VIP", "Tags=Gold"], FORM).await;

    assert_eq!(malformed.field_causes(), ["only: condition_malformed"]);
    for refused in [unknown, previewed] {
        assert_eq!(refused.field_causes(), ["only: condition_column_unknown"]);
    }
    assert_eq!(nobody, "");
    let warning = unmet.cause("condition_unmet");
    assert_eq!(warning["values"]["condition"], "Tags=Gold");
}

#[tokio::test(flavor = "multi_thread")]
async fn condition_judges_each_row_of_a_person() {
    let server = TestServer::new().await;
    let list = "phone,name,Paid\n+966501110001,Sara,No\n+966501110001,Sara,Yes\n\
                +966501110002,Omar,Yes\n+966501110002,Omar,No\n";

    let (uploaded, names) = upload(&server, &["Paid=Yes"], list).await;

    assert_eq!(names, "Sara Omar");
    let warning = uploaded.cause("condition_unmet_late");
    assert_eq!(warning["values"]["person"], "+966501110002");
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_cells_are_judged_like_those_of_a_list() {
    let server = TestServer::new().await;
    let earlier = filled(&server, batch(&["Tags=*", &format!("{QUESTION}=*")]), FORM).await;
    let audience = json!({ "batches": [{ "batch_id": earlier.get(), "outcome": "all" }] });
    let yes = format!("{QUESTION}=Yes");

    for (only, taken) in [(vec![], 2), (vec![yes.as_str()], 1)] {
        let body = json!({ "batch": batch(&only), "audience": audience });
        let shown = server.post("/batches/audience/preview", body).await;

        assert_eq!(shown.data()["counts"]["taken"], taken);
        assert_eq!(shown.has_cause("consent_assumed"), only.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn form_opts_out_nobody_who_said_yes() {
    let server = TestServer::new().await;
    let form = "phone,Do you want offers?\n+966501110001,\"Yes, please\"\n+966501110002,No\n";
    let import = async |query: &str| {
        let path = format!("/suppressions/import{query}");
        send(&server, &path, "text/csv", form).await
    };

    let unexplained = import("").await;
    let explained = import("?only=Do%20you%20want%20offers%3DNo").await;

    assert_eq!(unexplained.data()["refused"], 1);
    assert!(unexplained.has_cause("consent_doubted"));
    assert_eq!(explained.data()["refused"], 0);
    assert_eq!(explained.data()["left_out"], 1);
    let opt_outs = server.get("/suppressions").await.text;
    assert!(opt_outs.contains("966501110002") && !opt_outs.contains("966501110001"));
}

#[tokio::test(flavor = "multi_thread")]
async fn import_of_contacts_takes_several_conditions() {
    let server = TestServer::new().await;
    let path = "/contacts/import?only=name%3DSara&only=name%3DAli";

    let imported = send(&server, path, "text/csv", FORM).await;
    let unknown = send(&server, "/contacts/import?only=City%3D", "text/csv", FORM).await;

    assert_eq!(imported.data()["added"], 2);
    assert_eq!(unknown.field_causes(), ["only: condition_column_unknown"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_to_a_selected_question_covers_the_person() {
    let server = TestServer::new().await;
    let list = "phone,name,Want offers?\n+966501110001,Sara,Yes\n+966501110001,Sara,\n\
                +966501110002,Omar,Yes\n+966501110002,Omar,No\n";

    assert_eq!(upload(&server, &["Want offers?=Yes"], list).await.1, "Sara");
}

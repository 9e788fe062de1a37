//! Tests of the clicks and purchases in the files that users download.

use serde_json::json;

use super::{OFFER, SARA, order, report, send, start};
use crate::batches::audiences::{batch, filled};
use crate::support::TestServer;

#[tokio::test(start_paused = true)]
async fn report_has_the_purchases_behind_its_released_columns() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    report(&server, &[order("1", &json!(SARA), "5 SAR")]).await;

    let path = format!("/batches/{id}/report.csv?order=list&conversions=true");
    let csv = server.get(&path).await.text;

    let ends = [
        ",last_button,clicked,converted,attributed_by,revenue,revenue_currency",
        ",,true,recipient,5.00,SAR",
        ",,,,,",
    ];
    assert_eq!(csv.lines().count(), ends.len(), "{csv}");
    for (line, end) in csv.lines().zip(ends) {
        assert!(line.ends_with(end), "{csv}");
    }
}

#[tokio::test(start_paused = true)]
async fn first_purchase_changes_no_column_of_the_report() {
    let server = TestServer::new().await;
    let id = filled(&server, batch(OFFER), "phone,revenue\n+966501234560,7\n").await;
    start(&server, id).await;
    let headers = async || {
        let path = format!("/batches/{id}/report.csv?columns=list");
        let plain = server.get(&path).await.text;
        let asked = server.get(&format!("{path}&conversions=true")).await.text;
        [plain, asked].map(|csv| csv.lines().next().unwrap().to_owned())
    };
    let before = headers().await;

    let said = report(&server, &[order("1", &json!(SARA), "5 SAR")]).await;

    assert_eq!(said, ["counted"]);
    assert_eq!(headers().await, before);
    assert!(before[0].ends_with(",revenue,last_button"), "{before:?}");
    assert!(before[1].ends_with(",revenue_currency"), "{before:?}");
}

#[tokio::test(start_paused = true)]
async fn local_spreadsheets_follow_the_language_of_the_account() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    report(&server, &[order("1", &json!(SARA), "149.50 BRL")]).await;
    server
        .dashboard("PATCH", "/account", json!({ "list_language": "pt-BR" }))
        .await
        .data();
    let of_campaign = format!("/batches/{id}/report.csv?conversions=true&format=");

    for (path, expected) in [
        (
            "/stats/report.csv?format=excel_local".to_owned(),
            ";149,50;",
        ),
        ("/stats/report.csv".to_owned(), ",149.50,"),
        (format!("{of_campaign}excel_local"), ";149,50;"),
        (format!("{of_campaign}excel_semicolon"), ";149,50;"),
        (
            "/suppressions/export?format=excel_local".to_owned(),
            "\";\"",
        ),
    ] {
        let file = server.get(&path).await.text;
        assert!(file.contains(expected), "{path}: {file}");
    }
}

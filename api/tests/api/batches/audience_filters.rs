//! Tests of the filter of a batch, and of the columns of contacts in its rows.

use serde_json::{Value, json};
use zajil_model::id::BatchId;

use crate::batches::audience_checks::{
    CLUB, SOON, contact_path, fates, number, post, shown, to_club, with_club,
};
use crate::batches::audiences::{
    batch, cancel_and_retry, create, filled, join_group, messages, preview, rows_of, take,
};
use crate::batches::replacements::replace;
use crate::batches::upload;
use crate::contacts::import;
use crate::lists;
use crate::support::TestServer;

const SHOP: &str = "phone,name,City,Last order\n\
    +966501110101,P1,Jeddah,2026-12-31 23:59\n\
    +966501110102,P2,Jeddah,03/12/2026\n\
    +966501110103,P3,Riyadh,2026-12-05\n\
    +966501110104,P4,Jeddah,soon\n\
    +966501110105,P5,,\n";

async fn with_shop() -> TestServer {
    let server = with_club(5).await;
    let imported = upload(&server, "/contacts/import", "text/csv", SHOP).await;
    assert_eq!(imported.data()["existing"], 5, "{}", imported.text);
    server
}

async fn set(server: &TestServer, person: u8, columns: Value) {
    let path = contact_path(server, person).await;
    let changed = server
        .call("PATCH", &path, json!({ "columns": columns }))
        .await;
    assert_eq!(changed.status, 200, "{}", changed.text);
}

fn filtered(only: &[&str]) -> Value {
    let mut new = batch("{{name}}");
    new["only"] = json!(only);
    new
}

fn club() -> Value {
    json!({ "group_id": CLUB })
}

async fn texts(server: &TestServer, id: BatchId) -> Vec<String> {
    let mut texts = messages(server, id).await.1;
    texts.sort();
    texts
}

#[tokio::test(flavor = "multi_thread")]
async fn file_group_and_campaign_are_filtered_alike() {
    let server = with_shop().await;
    let earlier = filled(&server, batch("Hi"), SHOP).await;
    let previews = async |new: &Value| {
        [
            lists::preview(&server, new, SHOP.as_bytes()).await,
            preview(&server, new.clone(), club()).await,
            preview(&server, new.clone(), rows_of(earlier, "all")).await,
        ]
    };
    let mut new = filtered(&[
        "city!=Riyadh",
        "Last order>=2026-12-01",
        "Last order<=2026-12-31",
    ]);

    for refused in previews(&new).await {
        assert_eq!(refused.field_causes(), ["date_order: date_order_needed"]);
    }
    for misspelt in ["Ctiy!=Riyadh", "Ctiy=Riyadh"] {
        for refused in previews(&filtered(&[misspelt])).await {
            assert_eq!(refused.field_causes(), ["only: condition_column_unknown"]);
        }
    }
    new["date_order"] = json!("day_first");
    for response in previews(&new).await {
        let data = response.data();
        assert_eq!(
            [&data["counts"]["taken"], &data["counts"]["not_in_filter"]],
            [2, 3]
        );
        assert_eq!(
            data["uncompared"],
            json!([{ "column": "Last order", "cells": 1, "examples": ["soon"] }])
        );
        let values = json!([{ "value": "Jeddah", "rows": 3 }, { "value": "Riyadh", "rows": 1 }]);
        let cities = json!({ "column": "City", "values": values, "empty": 1, "has_more": false });
        assert!(
            data["column_values"].as_array().unwrap().contains(&cities),
            "{data}"
        );
        assert!(!response.has_cause("rows_without_consent"));
    }
}

#[tokio::test(start_paused = true)]
async fn later_part_of_a_list_gets_the_question_too() {
    let server = TestServer::new().await;
    let id = filled(
        &server,
        filtered(&["At>2026-01-01"]),
        "phone,name,At\n+966501110101,A,2027-01-01",
    )
    .await;

    let path = format!("/batches/{id}/recipients?from_row=1");
    let refused = upload(
        &server,
        &path,
        "text/csv",
        "phone,name,At\n+966501110102,B,3/4/2027",
    )
    .await;

    assert_eq!(refused.field_causes(), ["date_order: date_order_needed"]);
    assert_eq!(texts(&server, id).await, ["A"]);
}

#[tokio::test(start_paused = true)]
async fn other_operators_never_override_a_no() {
    let server = TestServer::new().await;
    let list = "phone,name,Opt-in\n+966501110101,A,1\n+966501110102,B,0\n";

    for only in ["Opt-in!=", "Opt-in!=maybe", "Opt-in>=0"] {
        let id = filled(&server, filtered(&[only]), list).await;
        assert_eq!(texts(&server, id).await, ["A"], "{only}");
    }
}

#[tokio::test(start_paused = true)]
async fn columns_of_contacts_fill_placeholders() {
    let server = with_club(2).await;
    let columns = json!({ "City": "Abha", "Code": "A7", "content": "x", "client_ref": "y" });
    set(&server, 1, columns).await;
    let content = "{{name}}{{label}} {{city|home}} {{code}} [{{content}}{{client_ref}}]";

    let id = to_club(
        &server,
        json!({ "content": content, "template_variables": { "code": "ALL" } }),
    )
    .await;
    let misspelt = preview(&server, batch("{{ctiy}}"), club()).await;

    assert_eq!(
        texts(&server, id).await,
        ["P1 Abha A7 [xy]", "P2 home ALL []"]
    );
    assert_eq!(misspelt.status, 422);
}

#[tokio::test(start_paused = true)]
async fn check_judges_contacts_as_they_are_now() {
    for (mode, expected) in [
        ("fixed", "01 sent, 02 sent, 04 no_consent"),
        ("checked", "01 sent, 02 not_in_filter, 04 no_consent"),
        (
            "growing",
            "01 sent, 02 not_in_filter, 03 sent, 04 no_consent",
        ),
    ] {
        let server = with_shop().await;
        let fields = json!({ "only": ["City=Jeddah"], "start_at": SOON, "audience_mode": mode, "content": "{{city}}" });
        let id = to_club(&server, fields).await;
        set(&server, 2, json!({ "City": "Riyadh" })).await;
        set(&server, 3, json!({ "City": "Jeddah" })).await;
        for person in [4, 5] {
            set(
                &server,
                person,
                json!({ "City": "Jeddah", "Tags": "VIP, Unsubscribed" }),
            )
            .await;
        }
        join_group(&server, &number(6), "P6", CLUB).await;

        assert_eq!(fates(&server, id).await.join(", "), expected);
        assert_eq!(shown(&server, id).await["not_in_filter"], 2);
    }
}

#[tokio::test(start_paused = true)]
async fn retry_and_follow_up_inherit_the_filter() {
    for is_retry in [true, false] {
        let server = with_shop().await;
        let first = to_club(&server, json!({ "only": ["City!=Riyadh", "City!="] })).await;
        set(&server, 2, json!({ "City": "Riyadh" })).await;

        let id = if is_retry {
            cancel_and_retry(&server, first).await
        } else {
            post(&server, first, "cancel", json!({})).await;
            let id = create(&server, batch("Again")).await;
            take(&server, id, rows_of(first, "cancelled")).await;
            id
        };
        post(&server, id, "start", json!({})).await;

        assert_eq!(
            fates(&server, id).await,
            ["01 sent", "02 not_in_filter", "04 sent"]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn edited_draft_keeps_or_changes_its_filter() {
    let server = with_shop().await;
    let mut id = to_club(&server, json!({ "only": ["City=Riyadh"] })).await;

    for (change, expected) in [
        (json!({ "content": "{{name}}", "exclude": null }), "P3"),
        (json!({ "only": ["City!=Jeddah"] }), "P3 P5"),
        (json!({ "only": [] }), "P1 P2 P3 P4 P5"),
    ] {
        id = replace(&server, id, change).await;
        assert_eq!(texts(&server, id).await.join(" "), expected);
    }
    let of_file = filled(&server, filtered(&["City=Riyadh"]), SHOP).await;
    let widened = post(&server, of_file, "replace", json!({ "only": [] })).await;
    assert!(widened.has_cause("filtered_rows_stay_out"));
}

#[tokio::test(start_paused = true)]
async fn widened_filter_warns_only_of_rows_of_files() {
    for has_file in [false, true] {
        let server = with_shop().await;
        let id = create(&server, filtered(&["City=Riyadh"])).await;
        if has_file {
            upload(
                &server,
                &format!("/batches/{id}/recipients"),
                "text/csv",
                SHOP,
            )
            .await;
        }
        take(&server, id, club()).await;

        let widened = post(&server, id, "replace", json!({ "only": [] })).await;

        assert_eq!(widened.has_cause("filtered_rows_stay_out"), has_file);
    }
}

#[tokio::test(start_paused = true)]
async fn check_pauses_for_an_unclear_date() {
    let cells = ["2026-12-05", "05/12/2026"];
    for (query, expected) in [
        ("?date_order=day_first", "01 sent, 02 sent"),
        ("", "01 sent, 02 not_in_filter"),
    ] {
        let server = with_club(2).await;
        let list =
            |[one, two]: [&str; 2]| format!("phone,At\n{},{one}\n{},{two}", number(1), number(2));
        import(&server, "", &list(["2026-12-05"; 2])).await;
        let id = to_club(
            &server,
            json!({ "only": ["At>=2026-12-01"], "start_at": SOON }),
        )
        .await;
        import(&server, "", &list(cells)).await;

        assert_eq!(fates(&server, id).await, ["01 pending", "02 pending"]);
        assert_eq!(
            shown(&server, id).await["pause"]["cause"]["code"],
            "paused_by_unclear_cells"
        );

        import(&server, query, &list(cells)).await;
        post(&server, id, "resume", json!({})).await;
        assert_eq!(fates(&server, id).await.join(", "), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn batch_finishes_if_nobody_meets_its_filter_any_more() {
    let server = with_shop().await;
    let id = to_club(
        &server,
        json!({ "only": ["City=Riyadh"], "start_at": SOON }),
    )
    .await;

    set(&server, 3, json!({ "City": "Abha" })).await;

    assert_eq!(fates(&server, id).await, ["03 not_in_filter"]);
    assert_eq!(shown(&server, id).await["state"], "finished");
}

#[tokio::test(start_paused = true)]
async fn contact_with_an_unknown_zone_follows_its_number() {
    let server = with_club(1).await;
    let imported = import(&server, "", &format!("phone,Time zone\n{},AST", number(1))).await;
    let hours = json!({ "time_zone": "recipient", "windows": [{ "days": ["fri"], "from": "08:00", "to": "20:00" }] });

    let id = to_club(&server, json!({ "sending_hours": hours })).await;

    assert!(imported.has_cause("contact_zone_unknown"));
    assert_eq!(
        shown(&server, id).await["time_zones"][0]["time_zone"],
        "Asia/Riyadh"
    );
}

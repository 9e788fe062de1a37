//! Contacts in several groups, and their import.

use serde_json::{Value, json};
use zajil_model::problem;

use crate::lists::send;
use crate::support::{TestResponse, TestServer};

pub(crate) mod changes;
pub(crate) mod column_deletion;
pub(crate) mod columns;
pub(crate) mod exports;
pub(crate) mod filter_values;
pub(crate) mod filters;

const ANN: &str = "+966501110001";
const EVERYBODY: &str = "phone,name\n+966501110001,Ann\n+966501110002,Bob\n+966501110003,Cem";

/// Has everybody in group 1.
async fn server() -> TestServer {
    let server = TestServer::new().await;
    let recounted = server.engine.contacts().recount(&[], &|_| {}).await;
    assert_eq!(recounted, Ok(()));
    import(&server, "?group_id=1", EVERYBODY).await;
    server
}

pub(crate) async fn import(server: &TestServer, rest: &str, list: &str) -> TestResponse {
    send(
        server,
        &format!("/contacts/import{rest}"),
        "text/csv",
        list.to_owned(),
    )
    .await
}

/// Returns the sorted names, and asserts that the total is their number.
async fn names(server: &TestServer, group: i64) -> Vec<String> {
    let page = server
        .get(&format!("/contacts?group_id={group}"))
        .await
        .data();
    let name = |contact: &Value| contact["name"].as_str().unwrap_or_default().to_owned();
    let mut names: Vec<_> = page["data"].as_array().unwrap().iter().map(name).collect();
    assert_eq!(page["total"], names.len());
    names.sort();
    names
}

pub(crate) async fn found(server: &TestServer, text: &str) -> Value {
    server.get(&format!("/contacts?search={text}")).await.data()["data"][0].take()
}

#[tokio::test]
async fn import_does_what_its_preview_says() {
    let server = server().await;
    let list = "phone,name,group_id\n+966501110001,Anna,\n+966501110002,,\n+966501110009,Ida,\n+966501110009,Ida,3";

    let preview = import(&server, "/preview?group_id=2", list).await;
    assert!(names(&server, 2).await.is_empty());
    let done = import(&server, "?group_id=2", list).await;

    let mut preview = preview.data();
    let previewed = preview["contacts"].as_object_mut().unwrap();
    assert_eq!(previewed.remove("can_get_marketing").unwrap(), 3);
    assert_eq!(preview, done.data());
    assert_eq!([&done.data()["added"], &done.data()["existing"]], [1, 3]);
    let counts = json!({
        "joined": 3, "not_joined": 0, "moved": 0,
        "other_group": 1, "renamed": 0, "not_renamed": 1,
        "declined": 0, "agreed_again": 0, "columns": [], "updated": 0, "over_limit": 0,
        "dropped_columns": [], "faulty_columns": [], "changed_columns": [], "answer_columns": [],
        "declined_other_channel": 0, "unclear": 0, "still_declined": 0, "kept_marks": 0,
        "said_yes": 0, "said_no": 0, "said_nothing": 4, "taken_back": 0, "opt_in_columns": [],
        "overruling_columns": [], "unrecorded_noes": 0, "unrecorded_taken_back": 0,
        "lost_yes": 0,
    });
    assert_eq!(done.data()["contacts"], counts);
    assert_eq!(done.json()["warnings"].as_array().unwrap().len(), 2);
    assert_eq!(names(&server, 1).await, ["Ann", "Bob", "Cem"]);
    assert_eq!(names(&server, 2).await, ["Ann", "Bob", "Ida"]);
    assert_eq!(names(&server, 3).await, ["Ida"]);
}

#[tokio::test]
async fn update_of_names_clears_none_and_keeps_the_notation() {
    let server = server().await;
    import(&server, "?group_id=1", "phone,name\n+5215512345678,Ines").await;
    let before = found(&server, "Ines").await;

    let list = "phone,name\n+525512345678,Inés\n+966501110002,";
    let done = import(&server, "?update_names=true", list).await;

    assert_eq!(done.data()["contacts"]["renamed"], 1);
    assert_eq!(names(&server, 1).await, ["Ann", "Bob", "Cem", "Inés"]);
    assert_eq!(
        found(&server, "Ines").await["phone_number"],
        before["phone_number"]
    );
}

#[tokio::test]
async fn import_stores_every_row_and_names_kept_columns() {
    let server = server().await;
    let list = "Phone,First Name,Last Name,Group Id,WhatsApp Opted,Company Name\n\
        +966501110021,Guest,One,5,TRUE,A\n+966501110022,Guest,Two,5,FALSE,B\n+966501110001,,,5,FALSE,C";

    let done = import(&server, "", list).await.data();

    assert_eq!([&done["added"], &done["contacts"]["declined"]], [2, 2]);
    assert_eq!(
        done["contacts"]["columns"],
        json!(["First Name", "Last Name", "Company Name"])
    );
    assert_eq!(names(&server, 5).await, ["Ann", "Guest One", "Guest Two"]);
}

#[tokio::test]
async fn number_of_an_order_is_no_name() {
    let server = server().await;
    let list = "Phone,Name,Billing Name\n+966501110021,#1001,Jo Doe";

    let done = import(&server, "?group_id=5", list).await.data();

    assert_eq!(done["ignored_columns"], json!(["Name"]));
    assert_eq!(names(&server, 5).await, ["Jo Doe"]);
}

#[tokio::test]
async fn usual_headers_give_the_name() {
    let server = server().await;
    let cases = [
        ("Full_Name", "A B", "A B"),
        ("Customer Name", "A B", "A B"),
        ("اسم العميل", "A B", "A B"),
        ("Nama Pelanggan", "A B", "A B"),
        ("Kundenname", "A B", "A B"),
        ("Nome do cliente", "A B", "A B"),
        (
            "Last Name,Middle Name,Customer First Name",
            "C,B,A",
            "A B C",
        ),
        ("الاسم الأول,اسم العائلة", "A,B", "A B"),
        ("Apellido Materno,Apellido Paterno,Nombre", "C,B,A", "A B C"),
        ("Name,Vorname", "B,A", "A B"),
        ("Nom,Prénom", "B,A", "A B"),
        ("Adı,Soyadı", "A,B", "A B"),
        ("Фамилия,Имя", "B,A", "A B"),
        ("Name,Surname", "Alia,Ali", "Alia Ali"),
        ("Name,Last Name", "A B,B", "A B"),
        ("First Name,Last Name,Name", "A,B,Dr B", "Dr B"),
        ("Name,First Name,Nickname", ",A,N", "A"),
        ("Display Name", "N", "N"),
        ("Product Name,ad_name,Username", "P,A,U", ""),
    ];

    for ((header, cells, name), group) in cases.into_iter().zip(10..) {
        let list = format!("phone,{header}\n+9665011100{group},{cells}");
        import(&server, &format!("?group_id={group}"), &list).await;

        assert_eq!(names(&server, group).await, [name], "{header}");
    }
}

#[tokio::test]
async fn members_are_added_removed_and_cleared() {
    let server = server().await;
    server
        .call("PUT", "/contact-groups/2", json!({"name": "Two"}))
        .await;
    let bob = found(&server, "Bob").await["id"].take();
    let body = json!({"contact_ids": [bob, bob], "phone_numbers": [ANN, "+966501110099"]});

    let added = server.post("/contact-groups/2/add", body.clone()).await;
    assert_eq!(
        added.data(),
        json!({"changed": 2, "size": 2, "not_found": ["+966501110099"]})
    );
    assert_eq!(server.get("/contact-groups").await.data()[0]["size"], 2);

    let (_, theirs) = server.other_account().await;
    let foreign = server.call_with("POST", "/contact-groups/1/remove", &theirs, body.clone());
    assert_eq!(foreign.await.data()["changed"], 0);
    server.post("/contact-groups/1/remove", body).await;
    assert_eq!(names(&server, 1).await, ["Cem"]);

    server.delete("/contact-groups/2").await;
    assert_eq!(found(&server, "Bob").await["group_id"], 2);
    let cleared = server.post("/contact-groups/2/clear", Value::Null).await;
    assert_eq!(
        cleared.data(),
        json!({"changed": 2, "size": 0, "not_found": []})
    );
    assert_eq!(found(&server, "Bob").await["group_ids"], json!([]));
}

#[tokio::test]
async fn wrong_selection_changes_no_group() {
    let server = server().await;
    for (body, field) in [
        (json!({}), "contact_ids"),
        (json!({"phone_numbers": [ANN, "x"]}), "phone_numbers.1"),
        (json!({"phone_numbers": vec![ANN; 1_001]}), "phone_numbers"),
        (json!({"phone_numbers": [ANN], "ids": [1]}), "ids"),
    ] {
        let refused = server.post("/contact-groups/1/remove", body).await;

        assert_eq!(refused.invalid_fields(), [field]);
    }
    assert_eq!(names(&server, 1).await.len(), 3);
}

#[tokio::test]
async fn group_id_reads_back_as_it_was_written() {
    let server = server().await;
    import(&server, "?group_id=2", EVERYBODY).await;
    import(&server, "?group_id=3", EVERYBODY).await;
    let path = format!("/contacts/{}", found(&server, "Ann").await["id"]);

    for (first, all) in [
        (Some(1), &[1, 2, 3][..]),
        (Some(4), &[4, 2, 3]),
        (Some(3), &[3, 2]),
        (None, &[]),
    ] {
        let ann = server
            .call("PUT", &path, json!({"group_id": first}))
            .await
            .data();

        assert_eq!(
            json!([ann["group_id"], ann["group_ids"]]),
            json!([first, all])
        );
        for group in 1..=4 {
            let is_listed = names(&server, group).await.contains(&"Ann".to_owned());
            assert_eq!(is_listed, all.contains(&group));
        }
    }
}

#[tokio::test]
async fn export_and_erasure_cover_all_groups() {
    let server = server().await;
    import(&server, "?group_id=2", EVERYBODY).await;

    let export = server.get(&format!("/people/{ANN}/export")).await.data();
    server.delete(&format!("/people/{ANN}")).await;

    assert_eq!(export["contacts"][0]["group_ids"], json!([1, 2]));
    for group in [1, 2] {
        assert_eq!(names(&server, group).await, ["Bob", "Cem"]);
    }
}

#[tokio::test]
async fn change_of_group_id_names_the_other_groups() {
    let server = server().await;
    import(&server, "?group_id=2", EVERYBODY).await;
    let path = format!("/contacts/{}", found(&server, "Ann").await["id"]);

    for (group, warning) in [
        (Some(1), None),
        (Some(3), Some(problem::groups_kept("2"))),
        (None, Some(problem::groups_left("3, 2"))),
        (Some(1), None),
        (None, None),
    ] {
        let changed = server
            .call("PATCH", &path, json!({ "group_id": group }))
            .await;
        let expected = warning.map(|warning| [warning.to_string()]);
        assert_eq!(changed.json()["warnings"], json!(expected));
    }
}

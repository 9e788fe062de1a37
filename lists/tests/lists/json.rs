//! Tests of recipient lists in JSON.

use zajil_model::problem;

use crate::support::{column, error, file, read, read_with, refused, rows, show};

#[test]
fn numbers_and_booleans_become_texts_and_null_is_absent() {
    let numbers = rows(file("31-numbers.ndjson"));
    let long =
        rows(r#"{"recipient":966501110001,"variables":{"id":12345678901234567890123,"x":1.50}}"#);

    assert_eq!(numbers, ["+966501110001 name=Sara order=4711 vip=true"]);
    assert_eq!(long, ["966501110001 id=12345678901234567890123 x=1.50"]);
}

#[test]
fn members_of_flat_rows_are_variables() {
    let sara = "+966501110001 name=Sara";

    assert_eq!(rows(file("30-flat.ndjson")), [sara]);
    assert_eq!(rows(file("32-flat-recipient.ndjson")), [sara]);
}

#[test]
fn send_at_is_part_of_the_row() {
    let (_, rows) = read(file("33-send_at.ndjson")).unwrap();

    let send_at = rows[0].content.as_ref().unwrap().send_at.as_deref();
    assert_eq!(send_at, Some("2026-12-25T09:00:00Z"));
}

#[test]
fn misspelt_members_are_refused_with_the_remedy() {
    let names = [
        ("sendAt", None),
        ("scheduled_at", None),
        ("Start At", None),
        ("clientRef", Some("client_ref")),
        ("Variables", Some("variables")),
        ("Recipient", Some("recipient")),
    ];
    for (name, meant) in names {
        let list = format!(r#"{{"recipient":"+966501110001","{name}":"x"}}"#);
        let (_, rows) = read(list).unwrap();
        let error = rows[0].content.as_ref().unwrap_err();
        let expected = match meant {
            Some(meant) => problem::member_misspelt(name, meant),
            None => problem::member_is_time(name),
        };
        assert_eq!(error.problem, expected.at(name));
    }
}

#[test]
fn arrays_and_objects_over_several_lines_are_read() {
    let sara = r#"{"recipient": "+966501110001", "variables": {"name": "Sara"}}"#;
    let ali = r#"{"recipient": "+966501110002", "variables": {"name": "A]}li"}}"#;
    let pretty = |json: &str| json.replace(", ", ",\r\n  ").replace('{', "{\r\n");
    let lists = [
        format!("[{sara},{ali}]"),
        format!("[\n{sara},\n{ali}\n]\n"),
        format!("[{},\n{}]", pretty(sara), pretty(ali)),
        format!("{}\n{}\n", pretty(sara), pretty(ali)),
        format!("\u{feff}{sara}\r\n\r\n{ali}"),
    ];
    for list in lists {
        assert_eq!(
            rows(&list),
            ["+966501110001 name=Sara", "+966501110002 name=A]}li"],
            "{list}"
        );
    }
    assert_eq!(rows(file("34-array.json")).len(), 2);
}

#[test]
fn blank_lines_are_no_rows() {
    let (_, rows) = read(file("35-blank-line.ndjson")).unwrap();

    let places: Vec<_> = rows.iter().map(|row| (row.number, row.line)).collect();
    assert_eq!(places, [(0, 1), (1, 3)]);
}

#[test]
fn damaged_line_costs_only_its_row() {
    let rows = rows("{\"recipient\":\"+1\"}\n{\"recipient\":\"+2}\n5\n{\"recipient\":\"+3\"}\n");

    assert_eq!(rows.len(), 4);
    assert!(
        rows[1].starts_with("line 2: the row is not a valid JSON object"),
        "{rows:?}"
    );
    assert!(rows[2].contains("an object"), "{rows:?}");
    assert_eq!(rows[3], "+3");
}

#[test]
fn cut_or_damaged_array_is_an_error() {
    let cut = error("[{\"recipient\":\"+1\"},\n");
    let middle = error("[{\"recipient\":\"+1\"},\n{\"recipient\"");
    let open = error("[{\"recipient\":\"+1},\n{\"recipient\":\"+2\"}]");

    assert!(cut.contains("the `]` at its end is missing"), "{cut}");
    assert!(
        middle.contains("line 2: it ends in the middle of a row"),
        "{middle}"
    );
    assert!(open.contains("line 1: a text is not closed"), "{open}");
}

#[test]
fn named_member_holds_the_phone_number() {
    let list = br#"{"to":"+966501110001","name":"Sara"}"#;
    let (_, rows) = read_with(list, &column("to")).unwrap();

    assert_eq!(show(&rows), ["+966501110001 name=Sara"]);

    let list = br#"{"recipient":"+966501110001","Parent":"+966501110002"}"#;
    let (_, rows) = read_with(list, &column("parent")).unwrap();
    assert_eq!(show(&rows), ["+966501110002 recipient=+966501110001"]);
}

#[test]
fn row_without_a_phone_number_is_refused() {
    assert_eq!(
        rows(r#"{"name":"Sara"}"#),
        [refused(1, &problem::row_lacks_member("recipient"))]
    );
}

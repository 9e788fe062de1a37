//! The example on the manual's page about consent columns is true.

use serde_json::json;

use super::by_contact_id::reached_by_id;
use super::contacts::{club_reached, import};
use super::stored::reached;
use crate::batches::audience_checks::{number, with_club};
use crate::batches::audiences::{batch, filled};
use crate::opt_outs;
use crate::support::TestServer;

const PAGE: &str = include_str!("../../../../../docs/CONSENT_COLUMNS.md");

/// Returns the example file, with the phone numbers that the tests use for its people.
fn example() -> String {
    let (_, rest) = PAGE.split_once("```csv\n").unwrap();
    let (list, _) = rest.split_once("```").unwrap();
    list.replace("+9665011100", "+9665011101")
}

/// Returns the people who get a message by one route, which is a column of the page's table.
fn promised(route: usize, purpose: &str) -> Vec<u8> {
    let gets = |(_, row): &(u8, &str)| {
        let start = format!("| {} |", row.split(',').nth(1).unwrap());
        let line = PAGE.lines().find(|line| line.starts_with(&start)).unwrap();
        match line.split('|').nth(3 + route).unwrap().trim() {
            "all" => true,
            "service" => purpose == "service",
            "none" => false,
            other => panic!("{other}"),
        }
    };
    let list = example();
    let people = (1..).zip(list.lines().skip(1)).filter(gets);
    people.map(|(person, _)| person).collect()
}

async fn file_reached(server: &TestServer, list: &str, purpose: &str) -> Vec<u8> {
    let mut new = batch("Hi");
    new["purpose"] = json!(purpose);
    reached(server, filled(server, new, list).await).await
}

#[tokio::test(start_paused = true)]
async fn each_row_receives_what_the_table_says() {
    let list = example();
    let people = list.lines().count() - 1;
    let everybody = || (1..).take(people);
    let phones = String::from_iter(everybody().map(|person| number(person) + "\n"));
    for purpose in ["marketing", "service"] {
        let server = with_club(0).await;
        let message = json!({ "content": "Hi", "purpose": purpose });

        let by_file = file_reached(&server, &list, purpose).await;
        import(&server, "", &list).await;
        let as_contacts = club_reached(&server, purpose).await;
        let by_id = reached_by_id(&server, "/messages/send", message, people).await;
        let by_other_file = file_reached(&server, &format!("phone\n{phones}"), purpose).await;
        let mut by_phone = Vec::new();
        for person in everybody() {
            let sent = opt_outs::send(&server, &number(person), purpose).await;
            by_phone.extend((sent.status == 201).then_some(person));
        }

        assert_eq!(
            [by_file, as_contacts, by_id, by_phone, by_other_file],
            [0, 1, 2, 3, 3].map(|route| promised(route, purpose)),
            "{purpose}"
        );
    }
}

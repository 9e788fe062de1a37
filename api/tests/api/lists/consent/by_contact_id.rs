//! Marketing by `contact_id` obeys the contact's consent as a campaign does.

use serde_json::{Value, json};

use super::contacts::say;
use crate::batches::audience_checks::{contact_path, number, with_club};
use crate::support::TestServer;

/// The first person agrees. None of the others has an opt-out.
const ROWS: [&str; 6] = [
    "Opt-in=yes",
    "Opt-in=",
    "Opt-in=pending",
    "Status=Blocked",
    "Tags=vip; STOP",
    "Accepts SMS Marketing=no",
];

async fn with_contacts() -> TestServer {
    let server = with_club(0).await;
    for (person, row) in (1..).zip(ROWS) {
        say(&server, person, row).await;
    }
    server
}

async fn contact_id(server: &TestServer, person: u8) -> u64 {
    let path = contact_path(server, person).await;
    path.trim_start_matches("/contacts/").parse().unwrap()
}

/// Sends a message to each of the first people, and returns those for whom it is accepted.
pub(super) async fn reached_by_id(
    server: &TestServer,
    path: &str,
    mut body: Value,
    people: usize,
) -> Vec<u8> {
    body["instance"] = json!("my-instance");
    let mut reached = Vec::new();
    for person in (1..).take(people) {
        body["contact_id"] = json!(contact_id(server, person).await);
        let sent = server.post(path, body.clone()).await;
        if sent.status == 403 {
            assert!(sent.text.contains("recipient_suppressed"), "{}", sent.text);
        } else {
            assert!(sent.status.is_success(), "{}", sent.text);
            reached.push(person);
        }
    }
    reached
}

#[tokio::test(start_paused = true)]
async fn category_of_a_template_decides_whether_the_contact_is_judged() {
    let server = with_contacts().await;

    for (category, expected) in [("MARKETING", &[1][..]), ("UTILITY", &[1, 2, 3, 4, 5, 6])] {
        let name = category.to_lowercase();
        let template = json!({
            "instance": "my-instance", "name": name, "language": "en", "category": category,
            "components": [{ "type": "BODY", "text": "We open at nine." }],
        });
        server.post("/channel-templates", template).await;
        let (path, body) = ("/messages/send-template", json!({ "name": name }));

        assert_eq!(reached_by_id(&server, path, body, 6).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn bulk_judges_each_contact_and_only_marks_of_phone_numbers() {
    let server = with_contacts().await;
    let mut messages = Vec::from([4, 6].map(|person| json!({ "recipient": number(person) })));
    for person in 1..=6 {
        messages.push(json!({ "contact_id": contact_id(&server, person).await }));
    }
    let body = json!({
        "instance": "my-instance", "content": "Sale", "purpose": "marketing", "messages": messages,
    });

    let sent = server.post("/messages/send-bulk", body).await;

    let results = sent.data()["results"].clone();
    let accepted = results.as_array().unwrap().iter();
    let accepted = Vec::from_iter(accepted.map(|result| result["success"] == true));
    assert_eq!(
        accepted,
        [false, true, true, false, false, false, false, false]
    );
    assert!(sent.text.contains("stop marketing"), "{}", sent.text);
}

//! An import has the same result wherever its list is cut into requests.

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::contacts::{club_reached, import, say};
use crate::batches::audience_checks::{contact_path, number, with_club};
use crate::support::TestServer;

const HEADER: &str =
    "phone,City,Status,Tags,Accepts SMS Marketing,Accepts Marketing,contact_groups";

/// The texts from which each column after the phone number is filled. The filter leaves Riyadh out.
const TEXTS: [&[&str]; 6] = [
    &["Abha", "Abha", "Riyadh"],
    &["Blocked", "Active", "Active", ""],
    &["STOP", "VIP", "VIP", "VIP", ""],
    &["no", "yes", "yes", "yes"],
    &["no", "yes", "yes", "yes", "yes", "maybe"],
    &["", "7", "8 | 7"],
];

/// Returns each contact without its id and its time, and the people who have opted out.
async fn stored(server: &TestServer) -> (Vec<Value>, Value) {
    let listed = server.get("/contacts?per_page=100").await;
    let mut contacts = listed.data()["data"].as_array().unwrap().clone();
    for contact in &mut contacts {
        (contact["id"], contact["created_at"]) = (Value::Null, Value::Null);
    }
    contacts.sort_by_key(|contact| contact["phone_number"].to_string());
    (
        contacts,
        server.get("/suppressions").await.data()["total"].clone(),
    )
}

#[tokio::test(start_paused = true)]
async fn random_lists_give_the_same_contacts_wherever_they_are_cut() {
    let random = &mut SmallRng::seed_from_u64(1);
    let (whole, cut) = (with_club(0).await, with_club(0).await);
    for night in 0..3 {
        let query = format!("import_id={night}&only=City%3DAbha");
        let mut row = |_| {
            let cells = TEXTS.map(|texts| *texts.choose(random).unwrap());
            format!(
                "{},{}\n",
                number(random.random_range(1..90)),
                cells.join(",")
            )
        };
        let rows = Vec::from_iter((0..150).map(&mut row));

        import(&whole, &query, &format!("{HEADER}\n{}", rows.concat())).await;
        for some in rows.chunks(7 + night) {
            import(&cut, &query, &format!("{HEADER}\n{}", some.concat())).await;
        }

        let (expected, found) = (stored(&whole).await, stored(&cut).await);
        assert!(expected.0.len() > 40);
        for (expected, found) in expected.0.iter().zip(&found.0) {
            assert_eq!(expected, found, "{night}");
        }
        assert_eq!(expected, found);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_later_import_or_change_takes_a_mark_back() {
    let server = with_club(0).await;
    say(&server, 9, "name=Somebody").await;
    for person in 1..=3 {
        say(&server, person, "Status=Blocked ?? import_id=monday").await;
        say(&server, person, "Status=Active ?? import_id=monday").await;
    }
    assert_eq!(club_reached(&server, "marketing").await, [9]);

    say(&server, 2, "Status=Active ?? import_id=tuesday").await;
    let (path, change) = (contact_path(&server, 3).await, json!({ "Status": "Paid" }));
    server
        .call("PATCH", &path, json!({ "columns": change }))
        .await;
    // The mark has ended, so its import does not bring it back.
    say(&server, 3, "Status=Active ?? import_id=monday").await;

    assert_eq!(club_reached(&server, "marketing").await, [2, 3, 9]);
}

#[tokio::test(start_paused = true)]
async fn left_out_row_stops_the_contact_that_a_later_request_creates() {
    let server = with_club(0).await;
    let query = |id| format!("?? only=City%3DAbha&import_id={id}");
    for (person, cell) in [(1, "Status=Blocked"), (2, "Accepts SMS Marketing=no")] {
        say(
            &server,
            person,
            &format!("City=Riyadh & {cell} {}", query("monday")),
        )
        .await;
    }
    say(
        &server,
        3,
        &format!("City=Riyadh & Status=Blocked {}", query("sunday")),
    )
    .await;
    let of_sunday = format!("City=Riyadh & Accepts SMS Marketing=no {}", query("sunday"));
    say(&server, 4, &of_sunday).await;

    for person in 1..=4 {
        say(&server, person, &format!("City=Abha {}", query("monday"))).await;
    }

    // A mark needs no contact, so it outlasts its import.
    assert_eq!(club_reached(&server, "marketing").await, [4]);
}

#[tokio::test(start_paused = true)]
async fn overlapping_import_makes_no_row_lose_its_no() {
    let server = with_club(0).await;
    let of = async |import: &str, person, cells: &str| {
        let row = format!("{cells} ?? only=City%3DAbha&import_id={import}");
        say(&server, person, &row).await;
    };
    let answers = [
        ("Status=Blocked", "Status=Active"),
        ("Accepts Marketing=no", "Accepts Marketing=yes"),
        ("Accepts SMS Marketing=no", "Accepts SMS Marketing=yes"),
    ];
    for (person, (no, yes)) in (1..).zip(answers) {
        for (import, cell) in [("first", no), ("other", no), ("first", yes)] {
            of(import, person, &format!("City=Abha & {cell}")).await;
        }
    }
    of("first", 4, "City=Riyadh & Status=Blocked").await;
    of("other", 4, "City=Abha").await;
    for person in [4, 5] {
        of("first", person, "City=Abha & Status=Active").await;
    }
    assert_eq!(club_reached(&server, "marketing").await, [5]);

    for (person, (_, yes)) in (1..).zip(answers) {
        of("later", person, &format!("City=Abha & {yes}")).await;
    }

    assert_eq!(club_reached(&server, "marketing").await, [1, 2, 3, 5]);
}

//! The blocked contacts of 0.8 get no marketing at any moment of the upgrade.
//!
//! The real 0.8 has written the data, with the requests in `tests/data/0.8/blocked/fill.txt`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_actors::migration;
use zajil_actors::migration_record::RECORD;
use zajil_model::message::Purpose::{Marketing, Service};
use zajil_model::migration::Stage;
use zajil_storage::transfer::{held_row_key, imported_at_row_key, last_restore_row_key};
use zajil_storage::{RowStore as _, RowWrite};
use zajil_storage_engines::transfer::{self, FeedLayout, Import};

use super::nodes::LocalNodes;
use super::nodes::disk::Disk;
use super::story::people::{Cell, Change, Column, Number, People};
use super::story::routes::{ROUTES, Route, Timing};
use super::story::{Nodes as _, Request, Story};

/// The step of the migration that brings the marks over.
const MARKS_STEP: u32 = 15;

const SECOND: Duration = Duration::from_secs(1);

/// The marketing that waits in the data, in the order of its labels.
const WAITING: [Route; 5] = [
    Route::BulkToPhones,
    Route::File,
    Route::Contacts,
    Route::ContactsOfAnyStatus,
    Route::File,
];

fn file(name: &str) -> PathBuf {
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/data");
    data.join("0.8/blocked").join(name)
}

/// Describes the contacts of `fill.txt`. Any column other than `Status` counts as `Tags`.
fn people() -> People {
    let mut people = People::default();
    let mut set = |numbers: &[u8], column, cell| {
        for number in numbers {
            people.apply(&Change::Set(Number(*number), column, cell));
        }
    };
    set(
        &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 20],
        Column::Status,
        Cell::No,
    );
    set(&[8, 9, 10], Column::Status, Cell::Empty);
    set(&[11, 12, 13], Column::Tags, Cell::No);
    set(&[14], Column::Sms, Cell::No);
    set(&[15, 16, 17, 18, 19, 21], Column::Status, Cell::Yes);
    people
}

/// Starts a node with the data. It serves, but has not begun the steps that run meanwhile.
async fn upgraded() -> Story<LocalNodes> {
    let (disk, export) = (Arc::<Disk>::default(), file("export"));
    let checked = transfer::check(&export, &mut |_| {}).unwrap();
    let import = Import {
        file: &export,
        store: disk.store.clone(),
        name: "memory".to_owned(),
        feeds: FeedLayout::Global,
        rows: Vec::new(),
        now: checked.at,
        checked: &checked,
    };
    transfer::import(import, &mut |_| {}).await.unwrap();
    // Unlike an import, an upgrade holds nothing back until an operator releases it.
    let hold = [
        held_row_key(),
        imported_at_row_key(),
        last_restore_row_key(),
    ];
    let released = disk.store.write(hold.map(RowWrite::delete).into()).await;
    released.unwrap();

    let mut story = Story::new(LocalNodes::start(disk, 1).await, people(), 1);
    for route in WAITING {
        story.ledger.on_requested(route, Marketing);
    }
    story.read_contacts().await;
    let names = std::fs::read_to_string(file("names.json")).unwrap();
    let names: Value = serde_json::from_str(&names).unwrap();
    let cancelled = names["cancelled"].as_str().unwrap();
    story.retry(cancelled.parse().unwrap()).await;
    story
}

fn begin_steps(story: &Story<LocalNodes>) {
    let engine = &story.nodes.host.running[0].engine;
    migration::while_serving(engine, engine.duties());
}

async fn has_marks(story: &Story<LocalNodes>) -> bool {
    let record = RECORD.row((), ()).get(&*story.nodes.host.disk.store).await;
    let position = record.unwrap().unwrap().position(Stage::WhileServing);
    position.finished >= MARKS_STEP
}

async fn send_marketing_by_every_route(story: &mut Story<LocalNodes>) {
    for route in ROUTES {
        story.send(route, Marketing, Timing::Now).await;
    }
}

/// Checks that the others have got their marketing, and that the marks are in force.
async fn check_end(story: &mut Story<LocalNodes>) {
    story.await_messages(Marketing).await;
    assert!(has_marks(story).await);
    story.check_refusals(&story.ledger.people).await;
    story.check_opt_outs().await;
}

#[tokio::test(start_paused = true)]
async fn service_messages_leave_while_marketing_waits() {
    let mut story = Box::pin(upgraded()).await;

    send_marketing_by_every_route(&mut story).await;
    for route in ROUTES {
        story.send(route, Service, Timing::Now).await;
    }

    story.await_messages(Service).await;
    sleep(60 * SECOND).await;
    assert!(!has_marks(&story).await);
    begin_steps(&story);
    check_end(&mut story).await;
}

#[tokio::test(start_paused = true)]
async fn changes_before_the_step_lose_no_mark() {
    let mut story = Box::pin(upgraded()).await;

    for change in changes() {
        story.carry_out(&change, None).await;
    }
    let request = Request::api(
        "POST",
        "/contact-columns/delete",
        &json!({ "column": "Tags" }),
    );
    let deleted = story.nodes.call(&request).await;
    assert_eq!(deleted.status, 200, "{deleted:?}");
    send_marketing_by_every_route(&mut story).await;

    begin_steps(&story);
    check_end(&mut story).await;
}

#[tokio::test(start_paused = true)]
async fn slow_step_neither_loses_nor_revives_a_mark() {
    let mut story = Box::pin(upgraded()).await;
    let disk = story.nodes.host.disk.clone();
    *disk.scan_delay.lock() = 4 * SECOND;
    begin_steps(&story);
    sleep(SECOND).await;
    assert!(!has_marks(&story).await);

    for change in changes() {
        story.carry_out(&change, None).await;
    }
    *disk.scan_delay.lock() = Duration::ZERO;
    send_marketing_by_every_route(&mut story).await;

    check_end(&mut story).await;
}

#[tokio::test(start_paused = true)]
async fn kill_at_each_write_of_the_step_loses_no_mark() {
    let mut story = Box::pin(upgraded()).await;

    for writes in 0.. {
        story
            .send(Route::BulkToPhones, Marketing, Timing::Now)
            .await;
        sleep(SECOND).await;
        story.nodes.host.running[0].mount.die_after(writes);
        begin_steps(&story);
        sleep(SECOND).await;
        story.nodes.host.replace(0).await;
        story.note_sent().await;
        if has_marks(&story).await {
            assert!(writes > 2, "no kill has met the step");
            break;
        }
        assert!(writes < 50, "the step does not end");
    }

    check_end(&mut story).await;
}

/// Each of these changes removes the evidence of a mark from a contact, or ends the mark.
fn changes() -> [Change; 8] {
    let (from, to) = (Number(3), Number(30));
    [
        Change::Set(Number(5), Column::Status, Cell::Yes),
        Change::Delete(Number(1)),
        Change::Erase(Number(2)),
        Change::Renumber { from, to },
        Change::Set(Number(4), Column::Status, Cell::Empty),
        Change::Import {
            began: None,
            columns: vec![Column::Status],
            rows: vec![(Number(6), vec![Cell::Yes]), (Number(8), vec![Cell::Yes])],
        },
        Change::Delete(Number(9)),
        Change::Delete(Number(20)),
    ]
}

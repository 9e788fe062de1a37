//! Tests that the steps of the migration run once, on one node, and through faults.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use zajil_actors::directory::accounts::ACCOUNTS;
use zajil_actors::directory::stored_accounts;
use zajil_actors::identity::lasting;
use zajil_actors::migration;
use zajil_actors::migration_record::RECORD;
use zajil_actors::opt_outs::earlier::CONVERTED;
use zajil_model::cluster::lease::EXPIRY_TIMEOUT;
use zajil_model::migration::{MigrationRecord, Stage};
use zajil_model::people::identity::AddressLink;
use zajil_storage::{RowWrite, Store};

use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::{World, per_second};

const SECOND: Duration = Duration::from_secs(1);

/// An engine alone stores no record, so its data looks like that of an earlier version.
async fn old_data(accounts: usize) -> (Arc<FaultyStore>, World) {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(1.0)).await;
    for number in 1..accounts {
        let (directory, name) = (world.engine.directory(), format!("shop {number}"));
        directory.create_account(&name).await.unwrap();
    }
    (faults, world)
}

/// Starts like a node of a cluster, and returns what that node has reported.
async fn start(store: &Arc<dyn Store>, world: &World) -> Vec<String> {
    let said = Mutex::new(Vec::new());
    let report = |sentence: &str| said.lock().push(sentence.to_owned());
    let migrated = migration::before_serving(store, &world.clock, true, &report);
    migrated.await.unwrap();
    said.into_inner()
}

async fn record(store: &dyn Store) -> MigrationRecord {
    RECORD.row((), ()).get(store).await.unwrap().unwrap()
}

async fn converted_accounts(world: &World) -> usize {
    let mut count = 0;
    for account in stored_accounts(&*world.store).await.unwrap() {
        let mark = CONVERTED.row(account.id, ()).get(&*world.store).await;
        count += usize::from(mark.unwrap().is_some());
    }
    count
}

#[tokio::test(start_paused = true)]
async fn new_store_runs_no_step() {
    let (_, other) = old_data(1).await;
    let (_, store) = store_with_faults();

    assert_eq!(start(&store, &other).await, [""; 0]);

    let world = World::on(store, per_second(1.0)).await;
    let (before, said) = (
        record(&*world.store).await,
        start(&world.store, &world).await,
    );
    migration::while_serving(&world.engine, world.engine.duties());
    sleep(SECOND).await;
    assert_eq!(said, [""; 0]);
    assert_eq!(record(&*world.store).await, before);
    assert_eq!(converted_accounts(&world).await, 0);
}

#[tokio::test(start_paused = true)]
async fn old_data_ends_with_the_record_of_a_new_store() {
    let (_, world) = old_data(3).await;
    let (_, new) = store_with_faults();
    start(&new, &world).await;

    let said = start(&world.store, &world).await;
    migration::while_serving(&world.engine, world.engine.duties());
    sleep(SECOND).await;

    assert_eq!(said[0], "migration, step 1: finishing interrupted writes");
    assert_eq!(converted_accounts(&world).await, 3);
    assert_eq!(record(&*world.store).await, record(&*new).await);
    assert_eq!(start(&world.store, &world).await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn moves_of_an_earlier_version_count() {
    const DAY: Duration = Duration::from_hours(24);
    let (_, world) = old_data(1).await;
    let (account, moved_at) = (world.account, world.clock.now() - 30 * DAY);
    let phone = |last: u8| format!("+96650000000{last}").parse().unwrap();
    // The second person has come back.
    for (from, to, days) in [(1, 7, 0), (2, 8, 0), (8, 2, 1)] {
        let link = AddressLink {
            from: phone(from),
            to: phone(to),
            moved_at: Some(moved_at + days * DAY),
        };
        let mut rows = lasting::rows_of(account, &[link]);
        rows.truncate(1);
        world.store.write(rows).await.unwrap();
    }

    start(&world.store, &world).await;
    migration::while_serving(&world.engine, world.engine.duties());
    sleep(SECOND).await;

    let opt_outs = world.engine.opt_outs();
    let set = opt_outs.list().suppressions(account).await.unwrap();
    let left_at = [1, 2, 7].map(|last| set.consent(&phone(last)).left_at());
    assert_eq!(left_at, [Some(moved_at + 7 * DAY), None, None]);
    let tenures = opt_outs.tenures(account, &phone(7)).await.unwrap();
    let tenures = Vec::from_iter(tenures.into_iter().map(|own| (own.address, own.until)));
    assert_eq!(tenures, [(phone(7), None), (phone(1), left_at[0])]);
}

#[tokio::test(start_paused = true)]
async fn damaged_account_keeps_no_step_from_its_end() {
    let (_, world) = old_data(3).await;
    let (_, new) = store_with_faults();
    start(&new, &world).await;
    let row = ACCOUNTS.row((), world.account);
    let damage = RowWrite::put(row.key, b"damaged".to_vec());
    world.store.write(vec![damage]).await.unwrap();

    start(&world.store, &world).await;
    migration::while_serving(&world.engine, world.engine.duties());
    sleep(SECOND).await;

    assert_eq!(record(&*world.store).await, record(&*new).await);
}

#[tokio::test(start_paused = true)]
async fn failing_step_says_why_and_resumes_by_itself() {
    let (faults, world) = old_data(1).await;
    faults.has_open_writes.store(true, Ordering::Relaxed);
    let repair = async {
        sleep(60 * SECOND).await;
        assert_eq!(converted_accounts(&world).await, 0);
        faults.has_open_writes.store(false, Ordering::Relaxed);
    };

    let (said, ()) = tokio::join!(start(&world.store, &world), repair);

    assert!(
        said[1].contains("will try again: cannot finish interrupted writes"),
        "{said:?}"
    );
    assert_eq!(converted_accounts(&world).await, 1);
}

#[tokio::test(start_paused = true)]
async fn second_node_waits_for_a_slow_runner() {
    let (faults, world) = old_data(200).await;
    faults.delay_write_starts(SECOND);
    let second = async {
        sleep(2 * SECOND).await;
        let said = start(&world.store, &world).await;
        assert_eq!(converted_accounts(&world).await, 200);
        said
    };

    let (first, second) = tokio::join!(start(&world.store, &world), second);

    assert!(
        first.iter().any(|said| said.ends_with(" of 200 accounts)")),
        "{first:?}"
    );
    assert!(second.len() > 9, "{second:?}");
    assert!(
        second
            .iter()
            .all(|said| said.ends_with("(another node runs it)")),
        "{second:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn next_node_continues_where_a_dead_runner_was() {
    let (faults, world) = old_data(200).await;
    faults.delay_write_starts(SECOND);
    timeout(12 * SECOND, start(&world.store, &world))
        .await
        .unwrap_err();
    faults.delay_write_starts(Duration::ZERO);
    sleep(2 * SECOND).await;
    let position = record(&*world.store).await.position(Stage::BeforeServing);
    let done = CONVERTED.row(position.account.unwrap(), ()).delete();
    world.store.write(vec![done]).await.unwrap();
    let begun = Instant::now();

    let said = start(&world.store, &world).await;

    assert_eq!(position.finished, 2);
    assert_eq!(said[1], "migration, step 3: converting opt-outs");
    assert_eq!(
        converted_accounts(&world).await,
        199,
        "the finished accounts are not read again"
    );
    assert!((EXPIRY_TIMEOUT..EXPIRY_TIMEOUT + SECOND).contains(&begun.elapsed()));
}

#[tokio::test(start_paused = true)]
async fn failure_in_an_old_folder_spares_the_other_accounts() {
    let (faults, world) = old_data(3).await;
    faults.fail_reads_of_partition(world.account.get().to_be_bytes().to_vec());

    let damage = migration::in_old_folder(&world.store, &world.clock)
        .await
        .unwrap();

    assert!(!damage.is_empty());
    assert_eq!(converted_accounts(&world).await, 2);
}

//! Tests of the deletion of old inbound messages, webhook deliveries, files and idempotency keys.

use std::time::Duration;

use crate::support::faulty_store::store_with_faults;
use crate::support::receiver::{Receiver, start_posting};
use crate::support::{World, per_second};
use zajil_actors::idempotency::Scope;
use zajil_model::time::Day;
use zajil_model::webhook::EventKind;
use zajil_storage::idempotency::day_entry;
use zajil_storage::{RowKey, RowWrite, Table};

const RETENTION: Duration = Duration::from_secs(45 * 86_400);

#[tokio::test(start_paused = true)]
async fn unreadable_account_keeps_no_data_of_others() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(1.0)).await;
    // Accounts are read in the order of their creation. So create the other account later, and make
    // the first one unreadable.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let directory = world.engine.directory();
    let other = directory.create_account("other").await.unwrap().id;
    let (now, first) = (world.clock.now(), world.account.get().to_be_bytes());
    let day = now.day().0;
    let partition = [&other.get().to_be_bytes()[..], &day.to_be_bytes()].concat();
    let old = RowKey::new(Table::Inbound, partition, "message");
    let row = RowWrite::put(old.clone(), b"old".to_vec());
    world.store.write(vec![row]).await.unwrap();
    world.engine.convert_earlier_data().await.unwrap();
    faults.fail_reads_of_partition(first.to_vec());

    let deleted = world
        .engine
        .delete_old_events(now + 2 * RETENTION, RETENTION)
        .await;

    assert!(deleted.is_err(), "the first account is not readable");
    assert_eq!(world.store.row(&old).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn emptied_lists_remain_readable() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(1.0)).await;
    start_posting(&world.engine);
    let receiver = Receiver::start().await;
    let (engine, account) = (&world.engine, world.account);
    let events = [EventKind::MessageSent];
    let (endpoint, _) = receiver.register(engine, account, &events).await;
    let now = world.clock.now();
    let list = |table: Table, owner: u64, days_ago: i32| {
        let day = now.day().0 - days_ago;
        let partition = [&owner.to_be_bytes()[..], &day.to_be_bytes()].concat();
        let key = move |n: u64| RowKey::new(table, partition.clone(), n.to_be_bytes());
        (1..=20).map(move |n| RowWrite::put(key(n), Vec::new()))
    };
    let deliveries = list(Table::Deliveries, endpoint.id.get(), 9);
    let files = list(Table::MediaParts, account.get(), 9);
    let rows = deliveries.chain(files).collect();
    world.store.write(rows).await.unwrap();
    faults.limit_deleted_rows(10);

    for _ in 0..2 {
        let deleted = engine.delete_old_events(now, RETENTION).await;
        assert_eq!(deleted, Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn old_idempotency_keys_are_deleted_after_an_emptied_list() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(1.0)).await;
    let today = world.clock.now().day().0;
    // All keys with the same first byte are in one list.
    let entry = |days_ago: i32, n: u8| day_entry(Day(today - days_ago), &[7, n]);
    let begin = async || {
        let scope = Scope {
            account: world.account,
            method: "POST",
            path: "/batches",
            key: "order-1",
        };
        let begun = world.engine.idempotency().begin(scope, b"{}").await;
        assert!(begun.is_ok());
        tokio::time::sleep(Duration::from_secs(3_601)).await;
    };
    let old = (0..20).map(|n| RowWrite::put(entry(20, n), Vec::new()));
    world.store.write(old.collect()).await.unwrap();
    faults.limit_deleted_rows(10);
    begin().await;

    let later = RowWrite::put(entry(15, 0), Vec::new());
    world.store.write(vec![later]).await.unwrap();
    begin().await;

    assert_eq!(world.store.row(&entry(15, 0)).await, Ok(None));
}

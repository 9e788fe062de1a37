//! Tests of the deletion of old inbound messages, webhook deliveries, files and idempotency keys.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::idempotency::{IdempotencyStatus, Scope};
use zajil_model::webhooks::EventKind;
use zajil_storage::{RowKey, RowWrite, Table};
use zajil_storage_engines::MemoryStore;

use crate::support::batches::new_batch;
use crate::support::faulty_store::store_with_faults;
use crate::support::receiver::{Receiver, start_posting};
use crate::support::{World, WrongClock, per_second};

const RETENTION: Duration = Duration::from_secs(45 * 86_400);

impl World {
    /// Starts with a clock that is this many seconds ahead.
    pub(crate) async fn with_wrong_clock(ahead: i64) -> (Self, Arc<WrongClock>) {
        let (store, clock) = (Arc::new(MemoryStore::new()), Arc::new(WrongClock::new()));
        clock.set_ahead_by(ahead);
        (
            Self::at(store, clock.clone(), per_second(10.0)).await,
            clock,
        )
    }

    pub(crate) async fn sweep(&self) {
        let swept = self.engine.run_retention_sweep(self.clock.now(), RETENTION);
        Box::pin(swept).await.unwrap();
    }
}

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
    world.migrate().await;
    faults.fail_reads_of_partition(first.to_vec());

    let deleted = world
        .engine
        .run_retention_sweep(now + 2 * RETENTION, RETENTION)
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
        let deleted = engine.run_retention_sweep(now, RETENTION).await;
        assert_eq!(deleted, Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn days_of_deleted_owners_go_on_their_date() {
    let world = World::new(per_second(1.0)).await;
    let (now, owner) = (world.clock.now(), 77_u64.to_be_bytes());
    let kinds: [(_, &[u8], &[u8], _); 6] = [
        (Table::Deliveries, &owner, &[], 7),
        (Table::Events, &owner, &[], 7),
        (Table::ChannelIds, &owner, &[], 8),
        (Table::MediaParts, &owner, &[], 0),
        (Table::IdempotencyDays, &[], &[3], 7),
        (Table::Idempotency, b"day", &[], 7),
    ];
    for (table, before, after, kept) in kinds {
        let rows = [kept, kept + 1, 100, 3_000].map(|ago| {
            let partition = [before, &(now.day().0 - ago).to_be_bytes(), after].concat();
            RowWrite::put(RowKey::new(table, partition, owner), Vec::new())
        });
        world.store.write(rows.to_vec()).await.unwrap();

        world.sweep().await;

        let mut left = Vec::new();
        for row in rows {
            left.push(world.store.row(&row.key).await.unwrap().is_some());
        }
        assert_eq!(left, [true, false, false, false], "{table:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn files_and_responses_are_deleted_after_a_long_stop() {
    let (world, clock) = World::with_wrong_clock(0).await;
    let (engine, account) = (&world.engine, world.account);
    let bytes = futures_util::stream::iter([Ok("text".into())]);
    let file = engine
        .media()
        .upload(account, Some("a.txt"), bytes)
        .await
        .unwrap();
    let scope = Scope {
        account,
        method: "POST",
        path: "/batches",
        key: "order-1",
    };
    let Ok(IdempotencyStatus::Fresh(ticket)) = engine.idempotency().begin(scope, b"{}").await
    else {
        panic!("the key is new")
    };
    ticket.complete(201, b"{}").await.unwrap();
    let list = world
        .store
        .dated_partitions(Table::IdempotencyDays)
        .await
        .unwrap()
        .remove(0);
    let entry = world
        .store
        .rows(list.table, &list.key, None, 1, false)
        .await
        .unwrap()
        .remove(0);
    let file = RowKey::new(
        Table::Media,
        account.get().to_be_bytes(),
        file.id.get().to_be_bytes(),
    );
    let response = RowKey::new(Table::Idempotency, entry.key.sort, []);

    for (days, is_kept) in [(6, true), (400, false)] {
        clock.set_ahead_by(days * 86_400);
        world.sweep().await;

        for key in [&file, &response] {
            assert_eq!(
                world.store.row(key).await.unwrap().is_some(),
                is_kept,
                "{key:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn batch_that_is_dated_ahead_keeps_no_other_list() {
    let (world, clock) = World::with_wrong_clock(0).await;
    let (batches, mut ids) = (world.engine.batches(), Vec::new());
    for days in [400, 0] {
        clock.set_ahead_by(days * 86_400);
        let new = new_batch(std::slice::from_ref(&world.instance));
        let id = batches.create(world.account, new).await.unwrap().record.id;
        let mut upload = batches.upload(world.account, id, 0).await.unwrap();
        upload
            .append_rows(vec![Err::<NewRow, RowErrors>(Vec::new())])
            .await
            .unwrap();
        ids.push(id);
    }

    for (days, left) in [(46, [1, 0]), (446, [0, 0])] {
        clock.set_ahead_by(days * 86_400);
        world.sweep().await;

        for (id, left) in ids.iter().zip(left) {
            assert_eq!(
                batches
                    .refused(world.account, *id, None, 9)
                    .await
                    .unwrap()
                    .len(),
                left
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn refused_rows_of_further_partitions_are_read_and_deleted() {
    let (world, clock) = World::with_wrong_clock(0).await;
    let (batches, new) = (
        world.engine.batches(),
        new_batch(std::slice::from_ref(&world.instance)),
    );
    let id = batches.create(world.account, new).await.unwrap().record.id;
    let mut upload = batches.upload(world.account, id, 0).await.unwrap();
    for count in [1_000; 50].into_iter().chain([2]) {
        let rows = vec![Err::<NewRow, RowErrors>(Vec::new()); count];
        upload.append_rows(rows).await.unwrap();
    }
    drop(upload);
    let second = [id.get(), 1].map(u64::to_be_bytes).concat();
    let in_second = async || {
        world
            .store
            .rows(Table::RefusedRows, &second, None, 9, false)
            .await
            .unwrap()
            .len()
    };

    for (after, next) in [
        (49_998, &[49_999][..]),
        (49_999, &[50_000, 50_001]),
        (50_001, &[]),
    ] {
        let rows = batches.refused(world.account, id, Some(after), 9).await;
        assert_eq!(
            Vec::from_iter(rows.unwrap().iter().map(|row| row.row)),
            next
        );
    }
    assert_eq!(in_second().await, 2);
    clock.set_ahead_by(46 * 86_400);
    world.sweep().await;
    assert_eq!(in_second().await, 0);
}

//! Tests of the deletion of an account. Those of the node check its rows, table by table.

use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::directory::access::users::USERS;
use zajil_actors::directory::{AuthError, NewKey, Permission, Role};
use zajil_actors::engine::Engine;
use zajil_model::batch::BatchCommand;
use zajil_model::id::{AccountId, Shard};
use zajil_model::message::lifecycle::Status;
use zajil_model::problem;
use zajil_storage::{RowKey, RowWrite, Table};

use crate::support::batches::{new_batch, rows};
use crate::support::deletion::{delete_account, finish_deletions, suspend, usage};
use crate::support::test_cluster::TestCluster;
use crate::support::{World, per_second};

/// More rows than two pages of a scan have.
const MANY: u64 = 5_000;

/// The rows are damaged, which must not hinder a deletion.
async fn write_contacts(engine: &Engine, account: AccountId, count: u64) {
    let key = |id: u64| {
        RowKey::new(
            Table::Contacts,
            account.get().to_be_bytes(),
            id.to_be_bytes(),
        )
    };
    let rows = (1..=count).map(|id| RowWrite::put(key(id), vec![0]));
    engine.rows().write(rows.collect()).await.unwrap();
}

async fn count_rows(engine: &Engine, table: Table, account: AccountId) -> u64 {
    let partition = account.get().to_be_bytes();
    let rows = engine
        .rows()
        .rows(table, &partition, None, MANY as usize, false);
    rows.await.unwrap().len() as u64
}

async fn scan_one_page(engine: &Engine) {
    engine
        .account_deletion()
        .advance(Duration::ZERO)
        .await
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_a_suspended_account_without_a_manager_is_deleted() {
    let World {
        engine, account, ..
    } = World::new(per_second(1.0)).await;
    let (directory, deletion) = (engine.directory(), engine.account_deletion());
    let user = directory
        .create_user(account, "a@b.example", "A", "a long password", Role::Admin)
        .await;
    let mut user = user.unwrap();
    assert_eq!(
        deletion.delete(account).await,
        Err(problem::account_not_suspended())
    );

    suspend(&engine, account).await;
    user.manages_accounts = true;
    USERS
        .row(account, user.id)
        .set(engine.rows(), &user)
        .await
        .unwrap();

    assert_eq!(
        deletion.delete(account).await,
        Err(problem::account_has_manager(&user.email))
    );
    assert_eq!(directory.users(account).await.unwrap(), [user]);
}

#[tokio::test(start_paused = true)]
async fn keys_numbers_and_name_end_with_the_request() {
    let World {
        engine,
        account,
        clock,
        ..
    } = World::new(per_second(1.0)).await;
    let directory = engine.directory();
    let key = NewKey {
        user: None,
        name: "Shop".to_owned(),
        permissions: Permission::ALL.into(),
        rate_limit: 1_000,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: [].into(),
    };
    let (_, secret) = directory.create_key(account, key).await.unwrap();

    let deleted = delete_account(&engine, account).await;

    let checked = directory
        .authenticate(secret.reveal(), Ipv4Addr::LOCALHOST.into(), clock.now())
        .await;
    assert_eq!(checked, Err(AuthError::Invalid));
    assert_eq!(directory.instance_ids(account).await.unwrap(), []);
    directory.create_account(&deleted.name).await.unwrap();
    // Neither a repetition nor the scan takes the name from the new account.
    assert_eq!(
        engine.account_deletion().delete(account).await.unwrap(),
        deleted
    );
    finish_deletions(&engine).await;
    assert!(directory.create_account(&deleted.name).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn restarted_node_finishes_a_deletion_of_which_only_the_mark_exists() {
    let mut world = World::new(per_second(1.0)).await;
    let (account, now) = (world.account, world.clock.now());
    suspend(&world.engine, account).await;
    let mark = world
        .engine
        .directory()
        .change_account(account, |row| row.deleted_at = Some(now));
    mark.await.unwrap();

    world.crash_and_restart().await;
    finish_deletions(&world.engine).await;

    let instances = world
        .engine
        .directory()
        .instances_ever(account)
        .await
        .unwrap();
    assert!(matches!(&instances[..], [only] if only.is_deleted));
}

#[tokio::test(start_paused = true)]
async fn rows_written_behind_the_scan_are_deleted_too() {
    let World {
        engine, account, ..
    } = World::new(per_second(1.0)).await;
    delete_account(&engine, account).await;

    for _ in 0..4 {
        scan_one_page(&engine).await;
        write_contacts(&engine, account, 1).await;
    }
    finish_deletions(&engine).await;

    assert_eq!(count_rows(&engine, Table::Contacts, account).await, 0);
}

#[tokio::test(start_paused = true)]
async fn another_node_finishes_the_deletion_of_a_sending_account() {
    let mut cluster = TestCluster::new(3).await;
    let (account, first) = (cluster.account().await, cluster.owner_of(Shard::of(0)));
    let instances = cluster.instances(account, 6, per_second(1.0)).await;
    let other = cluster.engine(first % 3 + 1).clone();
    let batches = other.batches();
    let id = batches
        .create(account, new_batch(&instances))
        .await
        .unwrap()
        .record
        .id;
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 600)).await.unwrap();
    drop(upload);
    batches
        .command(account, id, BatchCommand::Start)
        .await
        .unwrap();
    write_contacts(&other, account, MANY).await;
    sleep(Duration::from_secs(10)).await;

    delete_account(&other, account).await;
    let sent = cluster.whatsapp.frames().len() as u64;
    scan_one_page(&other).await;
    assert_eq!(count_rows(&other, Table::Contacts, account).await, MANY);
    scan_one_page(cluster.engine(first)).await;
    assert!((1..MANY).contains(&count_rows(&other, Table::Contacts, account).await));
    cluster.kill(first);
    cluster.wait_until_balanced().await;
    finish_deletions(cluster.engine(cluster.owner_of(Shard::of(0)))).await;
    sleep(Duration::from_secs(150)).await;

    assert_eq!(count_rows(&other, Table::Contacts, account).await, 0);
    assert_eq!(count_rows(&other, Table::Batches, account).await, 0);
    assert!((1..600).contains(&sent));
    assert_eq!(cluster.whatsapp.frames().len() as u64, sent);
    let figures = usage(&other, account).await.by_instance.into_values();
    let cancelled = figures.map(|figures| figures.counts[Status::Cancelled as usize]);
    assert_eq!(cancelled.sum::<u64>(), 600 - sent);
}

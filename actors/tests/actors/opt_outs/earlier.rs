//! Tests of opt-outs that version 0.2 stored.

use serde_json::json;
use zajil_actors::opt_outs::{Lifted, Suppression};
use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_storage::{RowKey, RowWrite, Store, Table};

use super::ANNA;
use crate::support::people::person;
use crate::support::{World, opt_out, per_second};

const BADR: &str = "+966509876543";

fn row_key(account: AccountId, recipient: &str) -> RowKey {
    let sort = recipient.parse::<Address>().unwrap().sort_key();
    RowKey::new(Table::Suppressions, account.get().to_be_bytes(), sort)
}

async fn put_row(store: &dyn Store, account: AccountId, entry: &Suppression) {
    let key = row_key(account, &entry.recipient.to_string());
    let write = RowWrite::put(key, rmp_serde::to_vec_named(entry).unwrap());
    store.write(vec![write]).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn earlier_rows_count_after_the_migration() {
    let mut world = World::new(per_second(1.0)).await;
    let (account, now) = (world.account, world.clock.now());
    let stop = Suppression {
        source: "reply".to_owned(),
        ..opt_out(ANNA, now)
    };
    put_row(&*world.store, account, &stop).await;
    put_row(&*world.store, account, &opt_out(BADR, now)).await;
    world.migrate().await;
    world.crash_and_restart().await;

    let list = world.engine.opt_outs().list();
    assert_eq!(list.entries(account, &stop.recipient).await, Ok(vec![stop]));
    world
        .receive(&person(Some(ANNA), Some("SA.1")), "Hello", 0)
        .await;
    assert_eq!(world.lift(BADR).await, Lifted::Yes);
    world.crash_and_restart().await;

    assert!(world.suppresses("SA.1").await && !world.suppresses(BADR).await);
}

#[tokio::test(start_paused = true)]
async fn damaged_earlier_row_still_stops_its_person() {
    let mut world = World::new(per_second(1.0)).await;
    let damaged = RowWrite::put(row_key(world.account, ANNA), vec![0xc1]);
    world.store.write(vec![damaged]).await.unwrap();

    world.migrate().await;
    world.crash_and_restart().await;

    assert!(world.suppresses(ANNA).await && !world.suppresses(BADR).await);
}

#[tokio::test(start_paused = true)]
async fn earlier_link_and_opt_in_still_count() {
    let world = World::new(per_second(1.0)).await;
    let partition = [&world.account.get().to_be_bytes()[..], b"SA.1"].concat();
    let row = json!({ "other": 966_501_234_567_u64, "all_since": world.clock.now() });
    let key = RowKey::new(Table::People, partition, []);
    let write = RowWrite::put(key, rmp_serde::to_vec_named(&row).unwrap());
    world.store.write(vec![write]).await.unwrap();
    let hidden = person(None, Some("SA.1"));

    world.receive(&hidden, "STOP", 60).await;
    assert!(!world.suppresses(ANNA).await && !world.suppresses("SA.1").await);

    world.receive(&hidden, "STOP", 0).await;
    assert!(world.suppresses(ANNA).await);
}

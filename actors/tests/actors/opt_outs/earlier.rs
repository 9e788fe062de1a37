//! Tests of opt-outs that version 0.2 stored, and of a cluster in which it still runs.

use serde_json::json;
use zajil_actors::engine::dispatch::ApplySuppression;
use zajil_actors::opt_outs::{Lifted, Suppression};
use zajil_model::address::Address;
use zajil_model::id::{AccountId, Shard};
use zajil_storage::{RowKey, RowWrite, Store, Table};

use super::ANNA;
use crate::support::batches::send_request;
use crate::support::people::{person, report, suppresses, written};
use crate::support::test_cluster::TestCluster;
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
async fn earlier_rows_count_before_and_after_their_conversion() {
    for converts in [false, true] {
        let mut world = World::new(per_second(1.0)).await;
        let (account, now) = (world.account, world.clock.now());
        let stop = Suppression {
            source: "reply".to_owned(),
            ..opt_out(ANNA, now)
        };
        put_row(&*world.store, account, &stop).await;
        put_row(&*world.store, account, &opt_out(BADR, now)).await;
        if converts {
            assert_eq!(world.engine.convert_earlier_data().await, Ok(true));
        }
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

#[tokio::test(start_paused = true)]
async fn mixed_cluster_keeps_the_earlier_rows_true() {
    // Until the newest format is allowed, these nodes must expect others of version 0.2.
    let cluster = TestCluster::new(2).await;
    let (account, engine) = (cluster.account().await, cluster.engine(1));
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (anna, now) = (person(Some(ANNA), None), cluster.clock.now());
    let has_row = async || {
        cluster
            .store
            .row(&row_key(account, ANNA))
            .await
            .unwrap()
            .is_some()
    };

    report(engine, &instance, [written(&anna, "STOP", now)])
        .await
        .unwrap();
    assert!(has_row().await);

    let later = now + std::time::Duration::from_secs(1);
    report(engine, &instance, [written(&anna, "START", later)])
        .await
        .unwrap();
    assert!(!has_row().await);
}

#[tokio::test(start_paused = true)]
async fn changes_of_an_earlier_node_outlive_the_upgrade() {
    let cluster = TestCluster::new(1).await;
    let (account, engine) = (cluster.account().await, cluster.engine(1));
    let now = cluster.clock.now();
    engine
        .opt_outs()
        .suppress(account, opt_out(ANNA, now))
        .await
        .unwrap();

    // A node of version 0.2 lifts one opt-out and enters another.
    let lift = RowWrite::delete(row_key(account, ANNA));
    cluster.store.write(vec![lift]).await.unwrap();
    put_row(&*cluster.store, account, &opt_out(BADR, now)).await;
    for recipient in [ANNA, BADR] {
        let request = ApplySuppression {
            account,
            recipient: recipient.parse().unwrap(),
            is_mirrored: false,
        };
        assert!(send_request(engine, Shard::of(0), request).await.is_empty());
    }

    for _ in 0..2 {
        assert!(
            !suppresses(engine, account, ANNA).await && suppresses(engine, account, BADR).await
        );
        cluster.allow_newest_format().await;
        assert_eq!(engine.convert_earlier_data().await, Ok(true));
        engine.opt_outs().list().forget_all();
    }
}

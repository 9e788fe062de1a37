//! Tests of nodes that still read the opt-outs.

use std::sync::Arc;

use tokio::time::sleep;
use zajil_actors::opt_outs::OptOutList;
use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;
use zajil_storage::{RowKey, RowWrite, Table};

use super::*;
use crate::support::faulty_store::FaultyStore;
use crate::support::test_cluster::TestCluster;

fn partition_of_anna(account: AccountId) -> Vec<u8> {
    [&b"requests"[..], &account.get().to_be_bytes(), &[0, 36]].concat()
}

/// Returns one ready node. Further ones cannot read the opt-outs of the account.
async fn with_unreadable_opt_outs() -> (TestCluster, Arc<FaultyStore>, AccountId) {
    let (faults, store) = store_with_faults();
    let cluster = TestCluster::on(store, 1).await;
    let (account, entry) = (cluster.account().await, opt_out(ANNA, cluster.clock.now()));
    cluster
        .engine(1)
        .opt_outs()
        .suppress(account, entry)
        .await
        .unwrap();
    faults.fail_reads_of_partition(partition_of_anna(account));
    (cluster, faults, account)
}

fn owned(cluster: &TestCluster) -> Vec<u16> {
    cluster
        .nodes
        .values()
        .map(|node| node.engine.ownership().owned())
        .collect()
}

#[tokio::test(start_paused = true)]
async fn shards_wait_for_reading_nodes_even_without_a_ready_one() {
    let (mut cluster, faults, account) = with_unreadable_opt_outs().await;
    cluster.start(2).await;
    cluster.start(3).await;
    sleep(Duration::from_secs(14)).await;
    assert_eq!(owned(&cluster), [1_024, 0, 0]);
    let entry = opt_out("+966509999999", cluster.clock.now());
    assert!(
        cluster
            .engine(1)
            .opt_outs()
            .suppress(account, entry)
            .await
            .unwrap()
            .is_confirmed()
    );

    cluster.kill(1);
    sleep(Duration::from_secs(12)).await;
    assert_eq!(owned(&cluster), [0, 0]);
    assert!(cluster.engine(2).opt_outs().list().is_loading());

    faults.fail_reads_of_partition(b"none".to_vec());
    sleep(Duration::from_secs(3)).await;
    assert_eq!(owned(&cluster).iter().sum::<u16>(), 1_024);
    cluster.wait_until_balanced().await;
    for recipient in [ANNA, "+966509999999"] {
        assert!(suppresses(cluster.engine(2), account, recipient).await);
    }
}

#[tokio::test(start_paused = true)]
async fn unreadable_account_does_not_keep_a_node_out_for_good() {
    let (mut cluster, _, account) = with_unreadable_opt_outs().await;
    cluster.start(2).await;
    cluster.kill(1);

    cluster.wait_until_balanced().await;

    let list = cluster.engine(2).opt_outs().list();
    assert!(!list.is_loading() && list.suppressions(account).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn read_continues_at_the_page_that_failed() {
    let ((faults, store), account) = (store_with_faults(), AccountId::new(1).unwrap());
    let request = |to, second| opt_out(to, Timestamp::from_seconds(second)).request();
    let requests =
        Vec::from_iter((0..2_100).flat_map(|n| [request(ANNA, n), request("+966509999999", n)]));
    OptOutList::new(store.clone())
        .store_requests(account, &requests)
        .await
        .unwrap();
    let last = RowKey::new(Table::People, partition_of_anna(account), "last");
    store
        .write(vec![RowWrite::put(last.clone(), b"damaged".to_vec())])
        .await
        .unwrap();
    let list = OptOutList::new(store.clone());
    assert!(list.suppressions(account).await.is_err());
    store.write(vec![RowWrite::delete(last)]).await.unwrap();
    let before = faults.read_cost();

    let set = list.suppressions(account).await.unwrap();

    assert_eq!(set.len(), 2);
    assert!((100..110).contains(&(faults.read_cost() - before)));
}

//! Nodes take the places of the same people at the same time. The pages of version 0.4 count too.

use sha2::{Digest as _, Sha256};
use zajil_actors::migration;
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::people::address::Address;
use zajil_storage::{RowKey, RowWrite};

use super::*;

const PEOPLE: usize = 100;

/// Sets a cap, and returns a number of each of the three nodes.
async fn set_up(cluster: &TestCluster, cap: &str) -> (AccountId, [Arc<Instance>; 3]) {
    let account = cluster.account().await;
    let caps = cluster.engine(1).marketing_caps();
    caps.set(account, cap.parse().ok()).await.unwrap();
    let all = cluster.instances(account, 16, per_second(RATE)).await;
    let of_node = |node| all.iter().find(|number| cluster.owner(number) == node);
    (
        account,
        [1, 2, 3].map(|node| of_node(node).unwrap().clone()),
    )
}

/// Lets some numbers write to the same people at once.
async fn send_offers(cluster: &mut TestCluster, numbers: &[Arc<Instance>]) {
    for number in numbers {
        let offers = (0..PEOPLE).map(|n| offer(&format!("+9665000000{n:02}")));
        let owner = cluster.owner(number);
        cluster.send(owner, number, offers.collect()).await.unwrap();
    }
    seconds(20).await;
}

/// Gives each person two places, in pages as version 0.4 stores them.
async fn store_pages(cluster: &TestCluster, account: AccountId) {
    for n in 0..PEOPLE {
        let person: Address = format!("+9665000000{n:02}").parse().unwrap();
        let hash = &Sha256::digest(person.opt_out_key().sort_key())[..8];
        let at = cluster.clock.now().as_micros().to_be_bytes();
        let place = |message: u64| [hash, &message.to_be_bytes(), &at].concat();
        let partition = [
            &b"places"[..],
            &account.get().to_be_bytes(),
            &[0, hash[5] % 16],
        ];
        let key = RowKey::new(Table::People, partition.concat(), &hash[6..]);
        let page = RowWrite::put(key, [place(1), place(2)].concat());
        cluster.store.write(vec![page]).await.unwrap();
    }
}

async fn count_pages(cluster: &TestCluster, account: AccountId) -> usize {
    let mut count = 0;
    for number in 0..16_u16 {
        let partition = [
            &b"places"[..],
            &account.get().to_be_bytes(),
            &number.to_be_bytes(),
        ];
        let partition = partition.concat();
        let pages = cluster
            .store
            .rows(Table::People, &partition, None, PEOPLE, false);
        count += pages.await.unwrap().len();
    }
    count
}

#[tokio::test(start_paused = true)]
async fn nodes_in_lockstep_fill_the_cap_exactly() {
    let (faults, store) = store_with_faults();
    let mut cluster = TestCluster::on(store, 3).await;
    let (_, numbers) = set_up(&cluster, "3/7d").await;
    send_offers(&mut cluster, &numbers[..1]).await;
    // So each node reads only after all have written.
    faults.delay_writes(Duration::from_millis(20));

    send_offers(&mut cluster, &numbers).await;

    assert_eq!(received(&cluster.whatsapp), [(3, PEOPLE)]);
}

#[tokio::test(start_paused = true)]
async fn pages_of_0_4_count_and_are_then_deleted() {
    let mut cluster = TestCluster::new(3).await;
    let (account, numbers) = set_up(&cluster, "3/7d").await;
    store_pages(&cluster, account).await;
    let damage = migration::in_old_folder(&cluster.store, &cluster.clock)
        .await
        .unwrap();
    assert_eq!(damage, []);

    send_offers(&mut cluster, &numbers).await;

    assert_eq!(received(&cluster.whatsapp), [(1, PEOPLE)]);
    let (owner, mut left) = (
        cluster.engine(cluster.owner_of(account.shard())),
        Vec::new(),
    );
    for days in [6, 8] {
        let at = cluster.clock.now() + Duration::from_secs(days * DAY);
        let swept = owner.run_retention_sweep(at, Duration::from_secs(90 * DAY));
        swept.await.unwrap();
        left.push(count_pages(&cluster, account).await);
    }
    assert_eq!(left, [PEOPLE, 0]);
}

//! Singles become a whole group, wherever a crash interrupts that.

use super::*;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn merge_survives_a_crash_after_any_request() {
    TestKeyspace::with(async |keyspace| {
        let (old, new) = (keyspace.store().await, keyspace.store().await);
        let crashing = keyspace.store().await;
        for (group, limit) in ShardGroup::all().zip((1..).step_by(3)) {
            let shards = Vec::from_iter(group.shards().take(3));
            let mut ids = Vec::new();
            for shard in &shards {
                open(&old, ShardGroup::single(*shard)).await;
                ids.push(accept(&old, *shard, 0).await);
            }
            // One single is released, one has crashed after a flush, and one was never flushed.
            old.close_shard(shards[0], Epoch(1)).await.unwrap();
            let zombie = open(&old, ShardGroup::single(shards[1])).await;
            zombie.flush().await.unwrap();
            ids.push(accept(&old, shards[1], 1).await);
            let ceiling = zombie.raise_ids(Tick(1 << 40)).await.unwrap();

            let is_complete = merge_until(&crashing, group, limit).await;
            assert!(has(&new, ids[3]).await, "in a view, after {limit} requests");
            let opened = new.open_shard(shards[0], Some(Epoch(3))).await.unwrap();

            assert!(opened.last >= ceiling);
            ids.push(accept(&new, shards[1], 2).await);
            open(&new, group).await.flush().await.unwrap();
            assert!(zombie.flush().await.is_err());
            let single = ShardGroup::single(shards[0]);
            let again = Arc::clone(&old.shared).open_group(single, Some(Epoch(9)), None);
            assert!(matches!(again.await, Err(StoreError::Fenced { .. })));
            assert_eq!(open(&old, group).await.loaded_shards().len(), 3);
            for id in ids {
                assert!(has(&old, id).await, "{id} after {limit} requests");
            }
            if is_complete {
                return assert!(limit > 30);
            }
        }
        panic!("no merge was complete");
    });
}

/// Merges a group, but stops after about `limit` requests. Returns whether that was enough.
async fn merge_until(store: &CqlStore, group: ShardGroup, limit: u64) -> bool {
    let end = requests(store) + limit;
    let crash = async {
        while requests(store) < end {
            tokio::task::yield_now().await;
        }
        store.drop_shard(group.first(), Epoch(2));
    };
    tokio::select! {
        opened = store.open_shard(group.first(), Some(Epoch(2))) => opened.map(|_| true).unwrap(),
        () = crash => false,
    }
}

//! Singles become a whole group, wherever a crash or a freeze interrupts that.

use zajil_model::id::MessageId;
use zajil_storage::earlier::Singles as _;

use super::*;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn merge_survives_a_freeze_after_any_request() {
    TestKeyspace::with(async |keyspace| {
        let (old, new) = (keyspace.store().await, keyspace.store().await);
        let frozen = keyspace.store().await;
        for (group, limit) in ShardGroup::all().zip((1..).step_by(3)) {
            let (zombie, mut ids) = store_singles(&old, group).await;
            let shard = zombie.context.group.first();
            let ceiling = zombie.raise_ids(Tick(1 << 40)).await.unwrap();
            assert_eq!(new.unmerged_groups().await, Ok(vec![(group, Epoch(2))]));

            let node = &frozen.shared.open_context;
            let context = node.of(group.into(), Arc::default());
            let mut first = Box::pin(earlier::merge(node, &context, Epoch(3)));
            let is_complete = tokio::select! {
                merged = &mut first => merged.map(|()| true).unwrap(),
                () = after_requests(&frozen, limit) => false,
            };
            // The last request of the frozen merge may have finished it.
            let second = new.merge(group, Epoch(4)).await;
            assert!(matches!(second, Ok(()) | Err(StoreError::Fenced { .. })));
            assert_eq!(new.unmerged_groups().await, Ok(Vec::new()));
            let opened = new.open_shard(shard, Some(Epoch(5))).await.unwrap();
            ids.push(accept(&new, shard, 2).await);
            open(&new, group).await.flush().await.unwrap();

            assert!(opened.last >= ceiling);
            let before = stored_head(&new, group).await;
            if !is_complete {
                first.await.ok();
            }
            let late = frozen.merge(group, Epoch(9)).await;
            assert!(matches!(late, Err(StoreError::Fenced { .. })));
            assert!(zombie.flush().await.is_err());
            assert_eq!(stored_head(&new, group).await, before);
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

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn unmerged_group_is_exported_but_not_served() {
    TestKeyspace::with(async |keyspace| {
        let (store, group) = (keyspace.store().await, whole(0));
        let shard = store_singles(&store, group).await.0.context.group.first();
        assert_eq!(exported(&store, shard).await, 2, "before the merge");

        let too_low = store.merge(group, Epoch(1)).await;
        assert!(matches!(too_low, Err(StoreError::Fenced { .. })));
        assert_eq!(exported(&store, shard).await, 2, "after its first write");
        open_single(&store, shard).await.flush().await.unwrap();
        assert_eq!(exported(&store, shard).await, 2, "after a flush");

        let opened = store.open_shard(shard, Some(Epoch(7))).await;
        assert!(matches!(opened, Err(StoreError::Corrupt { .. })));
        assert_eq!(store.unmerged_groups().await, Ok(vec![(group, Epoch(3))]));
        store.merge(group, Epoch(4)).await.unwrap();
        assert_eq!(exported(&store, shard).await, 2, "after the merge");
    });
}

/// Stores three singles with messages. One is released, one was never flushed, and one has crashed
/// after a flush. Returns the last one.
async fn store_singles(store: &CqlStore, group: ShardGroup) -> (Arc<OpenGroup>, Vec<MessageId>) {
    let (shards, mut ids) = (Vec::from_iter(group.shards().take(3)), Vec::new());
    for shard in &shards {
        ids.push(log_message(&*open_single(store, *shard).await, 0).await);
    }
    open_single(store, shards[0]).await.release().await.unwrap();
    let crashed = open_single(store, shards[2]).await;
    crashed.flush().await.unwrap();
    ids.push(log_message(&crashed, 1).await);
    (crashed, ids)
}

async fn open_single(store: &CqlStore, shard: Shard) -> Arc<OpenGroup> {
    let node = &store.shared.open_context;
    let context = node.of(StoredGroup::Single(shard), Arc::default());
    let acquired = Box::pin(OpenGroup::acquire(node, context, None)).await;
    Arc::new(acquired.unwrap().0)
}

/// Writes a message to the log of a single, which has all its records in its own partition.
async fn log_message(single: &OpenGroup, number: u64) -> MessageId {
    let (db, shard) = (&single.context.db, single.context.group.first());
    let chunk = chunk_in(shard, number);
    let encoded = codec::encode(vec![Entry::Accept(Arc::clone(&chunk))]).unwrap();
    let lsns = single.log.allocate(encoded.len() as u64, db.clock.now());
    let payloads = encoded.into_iter().map(|encoded| encoded.payload);
    let rows = Vec::from_iter(lsns.unwrap().into_iter().zip(payloads));
    let write = LogWrite {
        epoch: single.epoch,
        at: db.stamp(),
        ttl: 3_600,
        urgency: Urgency::Now,
    };
    let written = log_table::write(&single.context, shard.number() as i16, write, rows);
    Box::pin(written).await.unwrap();
    single.on_applied(0);
    chunk.first
}

async fn after_requests(store: &CqlStore, count: u64) {
    let end = requests(store) + count;
    while requests(store) < end {
        tokio::task::yield_now().await;
    }
}

/// Returns the number of waiting messages that an export finds in a shard.
async fn exported(store: &CqlStore, shard: Shard) -> u64 {
    let read = Box::pin(read_view::read_final(&store.shared, shard)).await;
    let backlogs = read.unwrap().unwrap().0.backlogs();
    backlogs.iter().map(|queue| queue.unsettled).sum()
}

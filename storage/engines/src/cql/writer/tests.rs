//! Tests of the writer task of a group. They need a database.

use futures_util::FutureExt as _;
use tokio::runtime::Builder;
use zajil_model::cluster::lease::shard::ShardOwner;
use zajil_model::cluster::lease::{Incarnation, LeaseRow, NodeId};
use zajil_model::id::{Epoch, InstanceId};
use zajil_model::message::lifecycle::{MessageEvent, Outcome, Status};
use zajil_storage::{
    Append, Entry, MessageLog as _, MessageQueries as _, OwnLease, RowKey, RowStore as _, RowWrite,
    Store as _, Table,
};
use zajil_tasks::join_all;

use super::*;
use crate::cql::CqlStore;
use crate::cql::testing::{TestKeyspace, accept, append, open, requests, whole};
use crate::projection::testing::START;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn commit_fails_if_its_group_is_lost_meanwhile() {
    // Another thread could finish the write during the first poll, before the group is lost.
    let one_thread = Builder::new_current_thread().enable_all().build().unwrap();
    TestKeyspace::on(&one_thread, async |keyspace| {
        let (store, shard) = (keyspace.store().await, whole(0).first());
        let open = open(&store, whole(0)).await;
        // Applying this record needs no database request. Such a request would fail, and reveal
        // that the group is lost.
        let record = Record::ApplyCancel(InstanceId::new(3).unwrap());
        let begun = keyspace.db.clock.mono();
        let mut calls = [AppendCall::own(shard, record, AppendReply::Nobody, begun)];
        open.shard(shard).await.unwrap();

        let mut written = Box::pin(commit(&open, 3_600, &mut calls));
        assert!(written.as_mut().now_or_never().is_none());
        // The record is being written. It becomes durable, but after the next owner has read the
        // log.
        open.context.lifetime.end(StoreError::NotOpen(shard));

        assert_eq!(written.await, Err(StoreError::NotOpen(shard)));
        assert_eq!(open.applied(shard), 0);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn writer_can_read_for_a_record_that_it_applies_itself() {
    TestKeyspace::with(async |keyspace| {
        let (earlier, shard) = (keyspace.store().await, whole(0).first());
        open(&earlier, whole(0)).await;
        let id = accept(&earlier, shard, 0).await;
        let outcome = |event| {
            vec![Entry::Outcomes(vec![Outcome {
                id,
                at: START,
                event,
            }])]
        };
        let sent = append(&earlier, shard, outcome(MessageEvent::Acked));
        sent.await.unwrap();
        earlier.close().await.unwrap();
        let store = keyspace.store().await;
        let loaded = open(&store, whole(0)).await.shard(shard).await.unwrap();
        assert!(loaded.projection.kv().take_has_read());

        let read = append(&store, shard, outcome(MessageEvent::Read));
        read.await.unwrap();

        assert!(loaded.projection.kv().take_has_read());
        let message = store.message(id).await.unwrap().unwrap();
        assert_eq!(message.state.status, Status::Read);
    });
}

/// Stores the lease row of the node, and returns the lease of its first incarnation.
async fn set_lease(store: &CqlStore, row: LeaseRow) -> OwnLease {
    let key = RowKey::new(Table::Leases, [1], []);
    let write = RowWrite::put(key.clone(), rmp_serde::to_vec_named(&row).unwrap());
    store.write(vec![write]).await.unwrap();
    let (node, incarnation) = (NodeId(1), Incarnation(1));
    OwnLease {
        key,
        owner: ShardOwner { node, incarnation },
        decode: |value| Ok(zajil_msgpack::from_slice(value).unwrap()),
    }
}

async fn claim(store: &CqlStore, group: u16, entries: Vec<Entry>) -> Result<(), StoreError> {
    let (done, result) = oneshot::channel();
    let append = Append {
        shard: whole(group).first(),
        epoch: Epoch(1),
        entries,
    };
    store.append_claim_soon(append, Box::new(|result| done.send(result).unwrap()));
    result.await.unwrap()
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn claims_and_rows_share_a_read_of_the_lease() {
    TestKeyspace::with(async |keyspace| {
        let (store, alive) = (keyspace.store().await, LeaseRow::next_incarnation(None));
        let lease = set_lease(&store, alive).await;
        for group in (0..8).map(whole) {
            let opening = store.open_group(group, Epoch(1), lease.clone());
            opening.await.unwrap();
        }
        let key = |number: u16| RowKey::new(Table::Checkpoints, number.to_be_bytes(), []);
        let rows = |number| vec![Entry::Rows(vec![RowWrite::put(key(number), vec![1])])];

        // On a busy machine, a writer can miss the others. So take the best of several beats.
        let mut fewest = u64::MAX;
        for _ in 0..40 {
            let before = requests(&store);
            let claims = (0..16).map(|number| claim(&store, number % 8, rows(number % 8)));
            assert_eq!(join_all(claims).await, vec![Ok(()); 16]);
            fewest = fewest.min(requests(&store) - before);
        }
        assert_eq!(fewest, 3, "the log, the lease and the rows");

        let rejoined = LeaseRow::next_incarnation(Some(&alive));
        for (group, row) in [(0, alive.as_dead()), (2, rejoined)] {
            set_lease(&store, row).await;
            let claimed = claim(&store, group, Vec::new()).await;
            let appended = append(&store, whole(group + 1).first(), rows(99)).await;

            assert_eq!([claimed, appended], [const { Err(StoreError::Closed) }; 2]);
            assert_eq!(store.row(&key(99)).await, Ok(None));
        }
    });
}

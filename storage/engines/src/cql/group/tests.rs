//! Tests of takeover, release, replay and merge of groups. They need a database.
//!
//! A keyspace takes seconds to create, so the checks of a test share one, each with its own group.

use std::time::Duration;

use tokio::sync::oneshot;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::AccountId;
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_storage::{
    ChangeFeed as _, Entry, FeedQuery, FeedStream, MessageLog as _, RowKey, RowStore as _,
    RowWrite, Store as _, Table,
};

use super::*;
use crate::codec::{self, Record};
use crate::cql::group_head::{self, StoredHead};
use crate::cql::group_log::{self, LogWrite, NewRecord};
use crate::cql::kv_table::{FlushKind, ShardChanges};
use crate::cql::testing::{TestKeyspace, accept, append, chunk_in, has, open, requests, whole};
use crate::cql::{CqlStore, log_clock, log_table, read_view, redo_log};
use crate::kv::{Kv as _, KvSpace, KvWrite};
use crate::transfer::ExportPart as _;

mod merge;
mod recover;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn groups_move_without_loss() {
    TestKeyspace::with(async |keyspace| {
        let stores = [keyspace.store().await, keyspace.store().await];
        committed_flush_is_applied(&stores, whole(0), 100).await;
        committed_flush_is_applied(&stores, whole(1), 600_000).await;
        handover_takes_two_updates(&stores, whole(2)).await;
        flush_during_release_is_kept(&stores, whole(3)).await;
        replay_writes_missing_rows(&stores, whole(4)).await;
        export_writes_missing_rows(&stores, whole(14)).await;
        late_record_is_sealed_out(&stores, whole(5)).await;
        export_ends_behind_readers(&keyspace, &stores[0], whole(6)).await;
        flush_timestamps_stay_current(&keyspace, &stores[0], whole(7)).await;
        slow_clock_overwrites_rows(&keyspace, &stores[0], whole(8)).await;
        silence_begins_with_the_last_outcome(&keyspace, whole(9)).await;
        late_chunk_revives_nothing(&stores, whole(10)).await;
        only_shards_with_work_are_loaded(&stores, whole(11)).await;
        crash_moves_no_timestamp_ahead(&keyspace, whole(12)).await;
        appends_replace_conditional_writes(&keyspace, whole(13)).await;
    });
}

async fn stored_head(store: &CqlStore, group: ShardGroup) -> StoredHead {
    let read = group_head::read(&store.shared.db, group.into());
    Box::pin(read).await.unwrap().unwrap()
}

/// Writes an append to the log of the first shard, as an owner that dies right afterwards.
async fn log_only(open: &OpenGroup, entries: Vec<Entry>) -> (LogWrite, Vec<(u64, Vec<u8>)>) {
    let (db, encoded) = (&open.context.db, codec::encode(entries).unwrap());
    let lsns = open.log.allocate(encoded.len() as u64, db.clock.now());
    let records = lsns.unwrap().into_iter().zip(encoded);
    let records = Vec::from_iter(records.map(|(lsn, encoded)| NewRecord {
        lsn,
        payload: encoded.payload,
        is_chunk: matches!(encoded.record, Record::Accept(_)),
    }));
    let write = LogWrite {
        epoch: open.epoch,
        at: db.stamp(),
        ttl: 3_600,
        urgency: Urgency::Now,
    };
    let rows = Vec::from_iter(records.iter().map(|new| (new.lsn, new.payload.clone())));
    let written = group_log::write(&open.context, write, records);
    written.await.unwrap();
    (write, rows)
}

fn row(group: ShardGroup, value: &str) -> RowWrite {
    let key = RowKey::new(Table::Checkpoints, group.number().to_be_bytes(), b"");
    RowWrite::put(key, value.into())
}

async fn is_stored(store: &CqlStore, row: RowWrite) -> bool {
    store.row(&row.key).await.unwrap().map(|row| row.value) == row.value
}

async fn committed_flush_is_applied([old, new]: &[CqlStore; 2], group: ShardGroup, bytes: u32) {
    let (first, shard) = (open(old, group).await, group.shards().last().unwrap());
    accept(old, shard, 0).await;
    first.flush().await.unwrap();
    let value = Vec::from_iter((0..bytes).map(|n| Shard::of(n.into()).number() as u8));
    let changes = redo_log::changes(vec![KvWrite {
        space: KvSpace::Main,
        key: b"X".to_vec(),
        value: Some(value.clone()),
    }]);
    let changes = [ShardChanges {
        shard,
        encoded: redo_log::encode(&changes),
        committed: oneshot::channel().0,
    }];
    let commit = first.commit(&changes, 0, FlushKind::Ordinary);
    let parts = Box::pin(commit).await.unwrap().last_flush.parts;

    let second = open(new, group).await;

    let found = new.read(shard, |projection| projection.kv().get(KvSpace::Main, b"X"));
    assert_eq!(found.await.unwrap(), Some(value));
    assert_eq!((second.epoch, parts), (Epoch(2), bytes / 200_000));
}

async fn handover_takes_two_updates([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let (first, mut ids) = (open(old, group).await, Vec::new());
    for shard in group.shards() {
        ids.push(accept(old, shard, 0).await);
    }
    let before = stored_head(old, group).await;

    old.close_shard(group.first(), first.epoch).await.unwrap();
    open(new, group).await;

    let after = stored_head(new, group).await;
    assert_eq!(after.seq, before.seq + 2);
    assert!(after.head.ids > before.head.ids);
    for id in ids {
        assert!(has(new, id).await);
    }
}

async fn flush_during_release_is_kept(stores: &[CqlStore; 2], group: ShardGroup) {
    let mut last = None;
    for (number, store) in (0..10).zip(stores.iter().cycle()) {
        let owner = open(store, group).await;
        if let Some(id) = last.replace(accept(store, group.first(), number).await) {
            assert!(has(store, id).await);
        }
        let release = store.close_shard(group.first(), owner.epoch);
        let (_, released) = tokio::join!(owner.flush(), release);
        assert_eq!(released, Ok(()));
        assert!(owner.flush().await.is_err(), "no flush follows the last");
    }
}

async fn replay_writes_missing_rows([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let (first, chunk) = (open(old, group).await, chunk_in(group.first(), 0));
    let rows = Entry::Rows(vec![row(group, "said")]);
    log_only(&first, vec![rows, Entry::Accept(Arc::clone(&chunk))]).await;

    open(new, group).await;

    assert!(has(new, chunk.first).await);
    assert!(is_stored(new, row(group, "said")).await);
}

async fn export_writes_missing_rows([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let rows = vec![Entry::Rows(vec![row(group, "said")])];
    log_only(&*open(old, group).await, rows).await;

    let read = Box::pin(read_view::read_final(&new.shared, group.first()));
    read.await.unwrap();

    assert!(is_stored(new, row(group, "said")).await);
}

async fn late_record_is_sealed_out([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let first = open(old, group).await;
    let in_time = accept(old, group.first(), 0).await;
    open(new, group).await;
    let late = accept(old, group.first(), 1).await;

    old.drop_shard(group.first(), first.epoch);
    open(old, group).await;

    assert!(has(old, in_time).await && !has(old, late).await);
}

async fn late_chunk_revives_nothing([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let (first, late) = (open(old, group).await, chunk_in(group.first(), 0));
    let in_time = accept(old, group.shards().last().unwrap(), 0).await;
    let (mut write, chunks) = log_only(&first, vec![Entry::Accept(Arc::clone(&late))]).await;
    let (number, hour) = (group.first().number() as i16, log_clock::hour(chunks[0].0));
    let dropped = log_table::drop_hour(&first.context, number, hour);
    Box::pin(dropped).await.unwrap();
    open(new, group).await;
    assert!(!has(new, late.first).await);

    write.at = old.shared.db.stamp();
    let written = log_table::write(&first.context, number, write, chunks);
    Box::pin(written).await.unwrap();
    old.drop_shard(group.first(), first.epoch);
    open(old, group).await;

    assert!(has(old, in_time).await && !has(old, late.first).await);
}

async fn silence_begins_with_the_last_outcome(keyspace: &TestKeyspace, group: ShardGroup) {
    let (mut owner, shard) = (keyspace.store().await, group.first());
    open(&owner, group).await;
    let (id, instance) = (accept(&owner, shard, 0).await, chunk_in(shard, 0).instance);
    for event in [MessageEvent::Attempt(1), MessageEvent::Acked] {
        keyspace.clock.later(Duration::from_secs(600));
        let at = keyspace.db.clock.now();
        let outcome = vec![Entry::Outcomes(vec![Outcome { id, at, event }])];
        append(&owner, shard, outcome).await.unwrap();
        keyspace.clock.later(Duration::from_secs(7));

        owner = keyspace.store().await;
        open(&owner, group).await;

        let expected = (event == MessageEvent::Acked).then_some(at);
        assert_eq!(owner.silent_since(instance), expected);
    }
}

async fn only_shards_with_work_are_loaded([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let (first, shards) = (open(old, group).await, Vec::from_iter(group.shards()));
    let (busy, idle, account) = (shards[3], shards[5], AccountId::new(1).unwrap());
    accept(old, busy, 0).await;
    let (id, event) = (accept(old, idle, 0).await, MessageEvent::Acked);
    let at = old.shared.db.clock.now();
    let settled = vec![Entry::Outcomes(vec![Outcome { id, at, event }])];
    append(old, idle, settled).await.unwrap();
    first.flush().await.unwrap();
    let before = requests(new);

    let second = open(new, group).await;

    let loaded = || Vec::from_iter(second.loaded_shards().iter().map(|open| open.context.shard));
    assert_eq!(loaded(), [busy]);
    assert!(requests(new) - before <= 16);
    assert_eq!(new.shards_with_feed(account), [idle]);
    assert_eq!(new.shards_with_feed(AccountId::new(2).unwrap()), []);
    let query = FeedQuery::new(FeedStream::Statuses.of(account), None, 10).in_shards(shards);
    assert_eq!(new.feed(&query).await.unwrap().changes.len(), 1);
    assert_eq!(loaded(), [busy, idle]);
}

/// An imported store continues at the log position where the export ends. If webhooks had already
/// read beyond that position, they would skip the first changes of the new store.
async fn export_ends_behind_readers(keyspace: &TestKeyspace, store: &CqlStore, group: ShardGroup) {
    let (owner, shard) = (open(store, group).await, group.first());
    accept(store, shard, 0).await;
    keyspace.clock.later(Duration::from_secs(30));
    let reached = owner.log.advance_to(Tick::at(keyspace.db.clock.now()));
    store.close_shard(shard, owner.epoch).await.unwrap();

    let read = Box::pin(read_view::read_final(&store.shared, shard)).await;

    assert!(read.unwrap().unwrap().0.end() >= reached);
}

async fn flush_timestamps_stay_current(
    keyspace: &TestKeyspace,
    store: &CqlStore,
    group: ShardGroup,
) {
    let opening = Arc::clone(&store.shared).open_group(group, Some(Epoch(100_000)), None);
    opening.await.unwrap();
    accept(store, group.first(), 0).await;

    open(store, group).await.flush().await.unwrap();

    let at = stored_head(store, group).await.head.last_flush.at;
    let ahead = at - keyspace.db.clock.now().as_micros();
    assert!((0..1_000).contains(&ahead), "{ahead} µs");
}

/// The first owner releases the group, and the second one dies.
async fn slow_clock_overwrites_rows(keyspace: &TestKeyspace, old: &CqlStore, group: ShardGroup) {
    let put = async |store: &CqlStore, value: &str| {
        let owner = open(store, group).await;
        let rows = vec![Entry::Rows(vec![row(group, value)])];
        append(store, group.first(), rows).await.unwrap();
        assert!(is_stored(store, row(group, value)).await, "{value}");
        owner.epoch
    };
    // Past all timestamps that earlier checks have made the store use.
    keyspace.clock.later(Duration::from_secs(3_600));
    let epoch = put(old, "3 first").await;
    old.close_shard(group.first(), epoch).await.unwrap();
    for value in ["2 after a release", "1 after a crash"] {
        let behind = keyspace.store_behind(Duration::from_secs(3_600)).await;
        put(&behind, value).await;
    }
}

/// The owner's clock is five minutes behind that of the database. The second conditional write comes
/// from a node that was frozen.
async fn appends_replace_conditional_writes(keyspace: &TestKeyspace, group: ShardGroup) {
    let write = |value: &str| RowWrite::put(RowKey::new(Table::Contacts, [1], [2]), value.into());
    let other = keyspace.store().await;
    other.write(vec![write("conditional")]).await.unwrap();
    let of_database = other.clock().await.unwrap().unwrap();
    keyspace
        .clock
        .later(of_database.since(keyspace.db.clock.now()));
    let behind = keyspace.db.clock.now().since(of_database) + Duration::from_secs(300);
    let owner = keyspace.store_behind(behind).await;
    open(&owner, group).await;

    for value in ["appended", "again"] {
        let rows = vec![Entry::Rows(vec![write(value)])];
        append(&owner, group.first(), rows).await.unwrap();
        assert!(is_stored(&other, write(value)).await, "{value}");
        other.write(vec![write("late")]).await.unwrap();
        assert!(is_stored(&other, write(value)).await, "{value}");
    }
}

/// After a crash, the log is a minute ahead of the clock. Later owners must not write rows with
/// that time, or the changes of other nodes would have no effect on them.
async fn crash_moves_no_timestamp_ahead(keyspace: &TestKeyspace, group: ShardGroup) {
    open(&keyspace.store().await, group).await;
    let second = keyspace.store().await;
    let epoch = open(&second, group).await.epoch;
    accept(&second, group.first(), 0).await;
    second.close_shard(group.first(), epoch).await.unwrap();

    let third = keyspace.store().await;
    open(&third, group).await;

    let ahead = third.shared.db.stamp() - keyspace.db.clock.now().as_micros();
    assert!(ahead < 1_000, "{ahead} µs");
}

//! Tests of missing data: what a node does about it, and what a recovery writes off.

use zajil_model::id::MessageId;
use zajil_model::message::Queue;
use zajil_model::message::lifecycle::Status;
use zajil_model::restore::missing::MissingData;
use zajil_storage::MessageQueries as _;

use super::*;
use crate::projection::Positioned;
use crate::projection::chunk_cache::ChunkSource as _;

mod snapshot;

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn missing_data_waits_until_a_recovery_writes_it_off() {
    TestKeyspace::with(async |keyspace| {
        let stores = [keyspace.store().await, keyspace.store().await];
        Box::pin(missing_body_stops_only_its_queue(
            &keyspace,
            &stores,
            whole(0),
        ))
        .await;
        Box::pin(takeover_waits_for_a_body(&keyspace, &stores, whole(1))).await;
        Box::pin(rest_of_a_write_counts(&keyspace, &stores, whole(2))).await;
        Box::pin(last_write_is_an_ordinary_crash(
            &keyspace,
            &stores,
            whole(3),
        ))
        .await;
        Box::pin(replay_replaces_a_missing_flush(
            &keyspace,
            &stores,
            whole(4),
        ))
        .await;
        Box::pin(flushed_rows_are_written_again(&stores, whole(6))).await;
        Box::pin(failed_read_is_no_missing_data(&keyspace, &stores, whole(5))).await;
    });
}

fn acked(store: &CqlStore, id: MessageId) -> Entry {
    let (at, event) = (store.shared.db.clock.now(), MessageEvent::Acked);
    Entry::Outcomes(vec![Outcome { id, at, event }])
}

/// Returns the status of a message, and whether its body is lost.
async fn found(store: &CqlStore, id: MessageId) -> Option<(Status, bool)> {
    let record = store.message(id).await.unwrap()?;
    Some((record.state.status, record.message().is_lost()))
}

async fn queued(store: &CqlStore, shard: Shard) -> Result<Vec<MessageId>, StoreError> {
    let instance = chunk_in(shard, 0).instance;
    let read = store.queued_chunks(instance, Queue::Normal, None, 1_000, usize::MAX);
    let (chunks, _) = read.await?;
    Ok(chunks.iter().map(|queued| queued.chunk.first).collect())
}

async fn recover(store: &CqlStore, group: ShardGroup) -> MissingData {
    store.recover(group).await.unwrap().unwrap().missing
}

async fn is_refused(store: &CqlStore, group: ShardGroup) -> bool {
    let opening = Arc::clone(&store.shared).open_group(group, None, None);
    matches!(Box::pin(opening).await, Err(StoreError::Corrupt { .. }))
}

/// Deletes the chunk of a write. Returns the statement that brings it back.
async fn lose(keyspace: &TestKeyspace, (write, rows): (LogWrite, Vec<(u64, Vec<u8>)>)) -> String {
    let is_chunk = |payload: &[u8]| matches!(codec::decode(payload), Ok((_, Record::Accept(_))));
    let (lsn, payload) = rows.into_iter().find(|row| is_chunk(&row.1)).unwrap();
    let (name, epoch, at) = (keyspace.name(), write.epoch.0, write.at);
    let (shard, hour) = (log_clock::shard_of(lsn).number(), log_clock::hour(lsn));
    let row = format!("shard = {shard} AND bucket = {hour} AND lsn = {lsn}");
    let delete = format!("DELETE FROM {name}.log USING TIMESTAMP {at} WHERE {row}");
    keyspace.run(&delete).await;
    let body = String::from_iter(payload.iter().map(|byte| format!("{byte:02x}")));
    let (values, later) = (
        format!("epoch = {epoch}, at = {at}, body = 0x{body}"),
        at + 1,
    );
    format!("UPDATE {name}.log USING TIMESTAMP {later} SET {values} WHERE {row}")
}

/// Makes the next flush too large for the row of the head.
async fn inflate(open: &OpenGroup, keyspace: &TestKeyspace) {
    let shard = open.shard(open.context.group.first()).await.unwrap();
    let noise = Vec::from_iter((0..64_000).map(|n| Shard::of(n).number() as u8));
    let record = Record::Rows(vec![(row(open.context.group.whole(), "").key, Some(noise))]);
    let (lsn, len) = (shard.projection.position().0, 0);
    let apply = move || {
        shard
            .projection
            .apply(vec![Positioned { lsn, len, record }])
    };
    keyspace.run_blocking(apply).await.unwrap();
}

async fn missing_body_stops_only_its_queue(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let (first, chunk) = (open(old, group).await, chunk_in(group.first(), 0));
    let neighbour = group.shards().last().unwrap();
    let other = accept(old, neighbour, 0).await;
    let written = log_only(&first, vec![Entry::Accept(Arc::clone(&chunk))]).await;
    open(new, group).await.flush().await.unwrap();
    let repair = lose(keyspace, written).await;
    let owner = keyspace.store().await;

    open(&owner, group).await;

    let stopped = queued(&owner, group.first()).await;
    assert!(matches!(stopped, Err(StoreError::Corrupt { .. })));
    assert_eq!(queued(&owner, neighbour).await, Ok(vec![other]));
    keyspace.run(&repair).await;
    assert_eq!(queued(&owner, group.first()).await, Ok(vec![chunk.first]));
}

async fn takeover_waits_for_a_body(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let (first, chunk) = (open(old, group).await, chunk_in(group.first(), 0));
    let written = log_only(&first, vec![Entry::Accept(Arc::clone(&chunk))]).await;
    let other = accept(old, group.shards().last().unwrap(), 0).await;
    let repair = lose(keyspace, written).await;

    assert!(is_refused(new, group).await);
    assert!(has(new, other).await, "other shards can still be read");
    keyspace.run(&repair).await;
    open(new, group).await;

    let status = found(new, chunk.first).await;
    assert_eq!(status, Some((Status::Pending, false)));
}

async fn rest_of_a_write_counts(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let (first, shard) = (open(old, group).await, group.first());
    let ids = [accept(old, shard, 0).await, accept(old, shard, 1).await];
    let (stop, chunk) = (Entry::Rows(vec![row(group, "stop")]), chunk_in(shard, 2));
    let accepted = || Entry::Accept(Arc::clone(&chunk));
    let ends_with_it = log_only(&first, vec![acked(old, ids[0]), stop, accepted()]).await;
    let begins_with_it = log_only(&first, vec![accepted(), acked(old, ids[1])]).await;
    let later = accept(old, shard, 3).await;
    lose(keyspace, ends_with_it).await;
    lose(keyspace, begins_with_it).await;
    assert!(is_refused(new, group).await);

    let missing = recover(new, group).await;

    assert_eq!((missing.records, missing.bodies), (2, 0));
    open(new, group).await;
    for id in ids {
        assert_eq!(found(new, id).await, Some((Status::Sent, false)));
    }
    assert!(is_stored(new, row(group, "stop")).await);
    assert_eq!(queued(new, shard).await, Ok(vec![later]));
}

async fn last_write_is_an_ordinary_crash(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let (first, shard) = (open(old, group).await, group.first());
    let id = accept(old, shard, 0).await;
    let entries = vec![Entry::Accept(chunk_in(shard, 1)), acked(old, id)];
    lose(keyspace, log_only(&first, entries).await).await;

    assert_eq!(recover(new, group).await, MissingData::default());

    open(new, group).await;
    assert_eq!(queued(new, shard).await, Ok(vec![id]));
}

async fn replay_replaces_a_missing_flush(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let first = open(old, group).await;
    let id = accept(old, group.first(), 0).await;
    inflate(&first, keyspace).await;
    old.close_shard(group.first(), first.epoch).await.unwrap();
    let truncate = format!("TRUNCATE {}.redo", keyspace.name());
    keyspace.run(&truncate).await;
    assert!(is_refused(new, group).await);

    assert_eq!(recover(new, group).await, MissingData::default());

    open(new, group).await;
    assert_eq!(queued(new, group.first()).await, Ok(vec![id]));
}

async fn flushed_rows_are_written_again([old, new]: &[CqlStore; 2], group: ShardGroup) {
    let first = open(old, group).await;
    log_only(&first, vec![Entry::Rows(vec![row(group, "stop")])]).await;
    accept(old, group.first(), 0).await;
    first.flush().await.unwrap();
    assert!(!is_stored(new, row(group, "stop")).await);

    recover(new, group).await;

    assert!(is_stored(new, row(group, "stop")).await);
}

/// A timeout reaches the store in the same way as this error of the database.
async fn failed_read_is_no_missing_data(
    keyspace: &TestKeyspace,
    [old, new]: &[CqlStore; 2],
    group: ShardGroup,
) {
    let first = open(old, group).await;
    accept(old, group.first(), 0).await;
    let shard = first.shard(group.first()).await.unwrap();
    let drop_log = format!("DROP TABLE {}.log", keyspace.name());
    keyspace.run(&drop_log).await;

    let reads = keyspace.run_blocking(move || {
        let (source, lsn) = (shard.projection.source(), shard.projection.position().0);
        let reads = || [source.chunk(lsn, 0).err(), source.missing(vec![lsn]).err()];
        let queries = &shard.context.lifetime.queries;
        queries.run(tokio::time::Instant::now(), reads)
    });
    let [body, check] = reads.await;
    let recovery = new.recover(group).await.err();

    for error in [body, check, recovery] {
        assert!(matches!(error, Some(StoreError::Io { .. })), "{error:?}");
    }
}

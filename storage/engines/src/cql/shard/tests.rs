//! Tests of takeover, release and replay of shards. Most of them need a database.

use zajil_storage::{Condition, Entry, RowKey, RowWrite, Table};

use super::super::{read_view, testing};
use super::*;
use crate::codec::encode_single;
use crate::kv::{Kv, KvSpace, KvWrite};
use crate::projection::key::{self, QueueKey};
use crate::projection::testing::chunk;
use crate::transfer::ExportPart as _;

/// Applies a log record as the writer does. Returns its position.
async fn applied(keyspace: &testing::TestKeyspace, open: &Arc<OpenShard>, record: Record) -> u64 {
    let (own, now) = (Arc::clone(open), keyspace.db.clock.now());
    let applied = keyspace.run_blocking(move || {
        let lsn = own.log.allocate(1, now).unwrap()[0];
        let len = 0;
        let records = vec![Positioned { lsn, len, record }];
        own.projection.apply(records).unwrap();
        own.projection.advance(own.log.next());
        own.log.applied();
        lsn
    });
    applied.await
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn next_owner_applies_a_committed_flush() {
    testing::TestKeyspace::with(async |keyspace| {
        for (number, bytes) in [(1, 100), (2, 2 << 20)] {
            let shard = Shard::new(number).unwrap();
            let value: Vec<u8> = (0..bytes)
                .map(|n| (n % 251 * (n % 239) % 251) as u8)
                .collect();
            let open_context = keyspace.open_context();
            let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
            let (first, _) = acquired.await.unwrap();
            let changes = redo_log::changes(vec![KvWrite {
                space: KvSpace::Main,
                key: b"X".to_vec(),
                value: Some(value.clone()),
            }]);
            let body = redo_log::encode(&changes);
            let parts = redo_log::parts(&body);
            let head = first.head_writer.current().await;
            let redo = head.next_flush(first.epoch, parts.len() as u32);
            let (db, lifetime) = (&first.context.db, &first.context.lifetime);
            redo_log::write_parts(db, lifetime, shard, redo, &parts)
                .await
                .unwrap();
            let inline = if parts.is_empty() { &body[..] } else { &[] };
            let commit = first
                .head_writer
                .update(db, lifetime, Some(inline), |head| head.last_flush = redo);
            commit.await.unwrap();

            // The owner dies here.
            let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
            let (second, _) = acquired.await.unwrap();

            let found =
                keyspace.run_blocking(move || second.projection.kv().get(KvSpace::Main, b"X"));
            assert_eq!(found.await.unwrap(), Some(value));
        }
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn release_and_takeover_need_one_update_each() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, open_context) = (Shard::new(3).unwrap(), keyspace.open_context());
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let (first, begun) = acquired.await.unwrap();
        let first = Arc::new(first);
        let last = applied(&keyspace, &first, Record::ApplyRetention(1)).await;
        let before = shard_head::read(&keyspace.db, shard)
            .await
            .unwrap()
            .unwrap();

        OpenShard::release(&first).await.unwrap();
        let released = shard_head::read(&keyspace.db, shard)
            .await
            .unwrap()
            .unwrap();
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let (second, opened) = acquired.await.unwrap();
        let now = shard_head::read(&keyspace.db, shard)
            .await
            .unwrap()
            .unwrap();

        assert_eq!([released.seq, now.seq], [before.seq + 1, before.seq + 2]);
        assert_eq!(released.head.log_ceiling.id(shard), last);
        assert_eq!(
            second.projection.position(),
            (last, released.head.flushed_to)
        );
        assert!(
            now.head
                .seals
                .is_fenced(first.epoch, seal_id(last).unwrap())
        );
        assert!(begun.ceiling <= opened.last && opened.last < opened.ceiling);
    });
}

/// An imported store continues at the log position where the export ends. If webhooks had already
/// read beyond that position, they would skip the first changes of the new store.
#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn export_ends_behind_all_positions_of_readers() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, open_context) = (Shard::new(19).unwrap(), keyspace.open_context());
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let open = Arc::new(acquired.await.unwrap().0);
        applied(&keyspace, &open, Record::ApplyRetention(1)).await;
        keyspace.clock.later(Duration::from_secs(30));
        let reached = open.log.advance_to(Tick::at(keyspace.db.clock.now()));
        OpenShard::release(&open).await.unwrap();

        let shared = keyspace.shared().await;
        let read = read_view::read_final(&shared, shard).await.unwrap();

        assert!(read.unwrap().0.end() >= reached);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn next_owner_finds_data_of_a_flush_during_release() {
    testing::TestKeyspace::with(async |keyspace| {
        let open_context = keyspace.open_context();
        for number in 5..15 {
            let shard = Shard::new(number).unwrap();
            let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
            let first = Arc::new(acquired.await.unwrap().0);
            let chunk = chunk(keyspace.db.clock.now(), 0);
            let instance = chunk.instance;
            applied(&keyspace, &first, Record::Accept(chunk)).await;

            let periodic_flush = writer::flush(Arc::clone(&first));
            let (_, released) = tokio::join!(periodic_flush, OpenShard::release(&first));
            released.unwrap();
            // The release makes a last flush only if the periodic flush has left something to
            // write. After a last flush, every other flush must fail.
            let is_released = first.projection.kv().is_released();
            let late = keyspace
                .run_blocking(move || first.projection.flush())
                .await;
            assert_eq!(late == Err(StoreError::Closed), is_released, "{late:?}");
            let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
            let (second, _) = acquired.await.unwrap();

            let work = second.projection.backlogs();
            assert!(
                work.iter().any(|queue| queue.instance == instance),
                "shard {number}: {work:?}"
            );
        }
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn takeover_replays_the_log_before_sealing_it() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, open_context) = (Shard::new(4).unwrap(), keyspace.open_context());
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let (first, _) = acquired.await.unwrap();
        let lsn = first.log.allocate(1, keyspace.db.clock.now()).unwrap()[0];
        let payload = &encode_single(Record::ApplyRetention(1)).payload[..];
        let log_rows = [log_table::LogRow { lsn, payload }];
        let written = log_table::write(&first.context, first.epoch, 1, 3_600, &log_rows);
        written.await.unwrap();

        // The owner dies here.
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let (second, _) = acquired.await.unwrap();

        assert_eq!(second.projection.position().0, lsn);
        let head = second.head_writer.current().await;
        assert!(!head.seals.is_fenced(first.epoch, seal_id(lsn).unwrap()));
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn replayed_rows_are_written_before_the_first_flush() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, mut open_context) = (Shard::new(15).unwrap(), keyspace.open_context());
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
        let (first, _) = acquired.await.unwrap();
        let row = RowWrite {
            key: RowKey::new(Table::Audit, b"1", b"1"),
            value: Some(b"said".to_vec()),
            condition: Condition::None,
        };
        let good = chunk(keyspace.db.clock.now(), 0);
        let mut bad = Arc::unwrap_or_clone(chunk(keyspace.db.clock.now(), 1));
        bad.queue = zajil_model::message::Queue::High;
        let queue = QueueKey {
            instance: bad.instance,
            queue: bad.queue,
        };
        let appends = [
            vec![Entry::Rows(vec![row.clone()]), Entry::Accept(good)],
            vec![Entry::Accept(Arc::new(bad))],
        ];
        let records: Vec<_> = appends
            .into_iter()
            .flat_map(|entries| codec::encode(entries).unwrap())
            .collect();
        let now = keyspace.db.clock.now();
        let lsns = first.log.allocate(records.len() as u64, now).unwrap();
        let log_rows: Vec<_> = lsns
            .iter()
            .zip(&records)
            .map(|(lsn, record)| log_table::LogRow {
                lsn: *lsn,
                payload: &record.payload,
            })
            .collect();
        let written = log_table::write(&first.context, first.epoch, 1, 3_600, &log_rows);
        written.await.unwrap();
        // The second append cannot be applied.
        let unreadable = redo_log::changes(vec![KvWrite {
            space: KvSpace::Main,
            key: key::head(queue),
            value: Some(vec![0]),
        }]);
        let redo = shard_head::FlushRecord::default();
        let put = redo_log::apply(
            &keyspace.db,
            &first.context.lifetime,
            shard,
            redo,
            &unreadable,
        );
        put.await.unwrap();

        // The next owner flushes the first append and fails at the second.
        open_context.budgets.flush_bytes = 0;
        let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default()).await;

        assert!(matches!(acquired, Err(StoreError::Corrupt { .. })));
        let left = shard_head::read(&keyspace.db, shard)
            .await
            .unwrap()
            .unwrap()
            .head;
        assert!(lsns[1] < left.flushed_to && left.flushed_to <= lsns[2]);
        let found = row_table::row(&keyspace.db, &row.key).await.unwrap();
        assert_eq!(found, row.value);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn new_owner_overwrites_rows_even_if_its_clock_is_behind() {
    testing::TestKeyspace::with(async |keyspace| {
        let open_context = keyspace.open_context();
        for (number, dies) in [(16, false), (17, true)] {
            let shard = Shard::new(number).unwrap();
            let key = RowKey::new(Table::Checkpoints, number.to_be_bytes(), b"");
            let acquired = OpenShard::acquire(&open_context, shard, None, Arc::default());
            let first = Arc::new(acquired.await.unwrap().0);
            keyspace.clock.later(Duration::from_secs(30));
            let at = keyspace.db.stamp();
            let old = vec![(key.clone(), Some(b"old".to_vec()))];
            put_rows(&first.context, at, old).await.unwrap();
            if dies {
                let lsn = first.log.allocate(1, keyspace.db.clock.now()).unwrap()[0];
                let payload = &encode_single(Record::ApplyRetention(1)).payload[..];
                let log_rows = [log_table::LogRow { lsn, payload }];
                let written = log_table::write(&first.context, first.epoch, at, 3_600, &log_rows);
                written.await.unwrap();
            } else {
                applied(&keyspace, &first, Record::ApplyRetention(1)).await;
                OpenShard::release(&first).await.unwrap();
            }

            let behind = keyspace
                .open_context_behind(Duration::from_secs(3_600))
                .await;
            let acquired = OpenShard::acquire(&behind, shard, None, Arc::default());
            let (second, _) = acquired.await.unwrap();
            let new = vec![(key.clone(), Some(b"new".to_vec()))];
            let put = put_rows(&second.context, behind.db.stamp(), new);
            put.await.unwrap();

            let found = row_table::row(&keyspace.db, &key).await.unwrap();
            assert_eq!(found, Some(b"new".to_vec()), "shard {number}");
        }
    });
}

#[test]
fn late_record_of_a_sealed_epoch_is_ignored() {
    let found = |lsn: u64, epoch| LogRecord {
        lsn,
        epoch: Epoch(epoch),
        at: 0,
        payload: encode_single(Record::ApplyRetention(1)).payload,
    };
    let mut head = ShardHead::default();
    let seen = seal_id(20).map(|lsn| (Epoch(1), lsn));
    head.seals.seal_below(Epoch(2), seen);

    let tail = [found(10, 1), found(20, 1), found(30, 1), found(40, 2)];
    let (appends, _) = replayed(&head, &tail).unwrap();

    let counted: Vec<u64> = appends.iter().flatten().map(|record| record.lsn).collect();
    assert_eq!(counted, [10, 20, 40]);
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn flush_timestamps_stay_current_after_many_moves() {
    testing::TestKeyspace::with(async |keyspace| {
        let (shard, open_context) = (Shard::new(18).unwrap(), keyspace.open_context());
        let epoch = Some(Epoch(100_000));
        let acquired = OpenShard::acquire(&open_context, shard, epoch, Arc::default());
        let first = Arc::new(acquired.await.unwrap().0);
        let chunk = chunk(keyspace.db.clock.now(), 0);
        applied(&keyspace, &first, Record::Accept(chunk)).await;

        let own = Arc::clone(&first);
        keyspace
            .run_blocking(move || own.projection.flush())
            .await
            .unwrap();

        let written = "SELECT max(writetime(value)) FROM kv WHERE shard = 18 AND space = 0";
        let rows = keyspace
            .db
            .session
            .query_unpaged(written, ())
            .await
            .unwrap();
        let latest = rows.into_rows_result().unwrap().first_row::<(i64,)>();
        let ahead = latest.unwrap().0 - keyspace.db.clock.now().as_micros();
        assert!((0..1_000).contains(&ahead), "{ahead} µs");
    });
}

#[test]
fn records_expire_three_weeks_after_their_retention() {
    let days = |retention: u64, year: i64| {
        let now = Timestamp::from_seconds((year - 1970) * 31_556_952);
        time_to_live(Duration::from_secs(retention * 86_400), now) / 86_400
    };

    assert_eq!(days(90, 2027), 90 + 7 + 14);
    assert_eq!(days(3_650, 2028), 0, "databases take no expiry after 2038");
}

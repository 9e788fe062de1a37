//! Tests of retention in the CQL store. They need a database.

use tokio::sync::mpsc;
use zajil_model::id::Shard;

use super::super::{shard_head, testing};
use super::*;
use crate::codec::MassCancel;
use crate::projection::Positioned;
use crate::projection::testing::chunk;

const WEEK: Duration = Duration::from_secs(7 * 86_400);

/// Opens a shard that contains a chunk of cancelled messages.
async fn open_with_old_messages(
    keyspace: &testing::TestKeyspace,
    shared: &Arc<CqlInner>,
    shard: Shard,
) {
    Arc::clone(shared).open_shard(shard, None).await.unwrap();
    let (open, now) = (shared.serving(shard).unwrap().open, keyspace.db.clock.now());
    let chunk = chunk(now, 0);
    let cancel = MassCancel {
        account: chunk.account,
        instance: chunk.instance,
        queue: None,
        last: chunk.last(),
        at: now,
        discards: false,
    };
    let sweep = Record::ApplyCancel(chunk.instance);
    let records = [Record::Accept(chunk), Record::CancelAll(cancel), sweep];
    let applied = keyspace.run_blocking(move || {
        let lsns = open.log.allocate(3, now).unwrap();
        let records = lsns.into_iter().zip(records);
        let records = records.map(|(lsn, record)| Positioned {
            lsn,
            len: 0,
            record,
        });
        open.projection.apply(records.collect()).unwrap();
        open.projection.advance(open.log.next());
        open.log.applied();
    });
    applied.await;
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn retention_continues_when_some_shards_have_moved() {
    testing::TestKeyspace::with(async |keyspace| {
        let shared = keyspace.shared().await;
        let shards: Vec<Shard> = (1..8).map(|n| Shard::new(n).unwrap()).collect();
        for shard in &shards {
            open_with_old_messages(&keyspace, &shared, *shard).await;
        }
        let kept = |shard: &Shard| {
            let serving = shared.serving(*shard).unwrap();
            serving.open.projection.kept_periods()
        };

        // This node has lost four shards. It knows that it has lost the first two. It has not
        // noticed yet that another owner has acquired the other two.
        for shard in &shards[..2] {
            let lost = StoreError::NotOpen(*shard);
            shared
                .serving(*shard)
                .unwrap()
                .open
                .context
                .lifetime
                .end(lost);
        }
        for shard in &shards[2..4] {
            let acquired = OpenShard::acquire(&shared.open_context, *shard, None, Arc::default());
            acquired.await.unwrap();
        }
        keyspace.clock.later(WEEK * 5);
        let deleted = Arc::clone(&shared).retire(keyspace.db.clock.now(), WEEK);
        let deleted = deleted.await;

        assert_eq!(deleted, Ok(1));
        assert_eq!(
            shards.iter().map(kept).collect::<Vec<_>>(),
            [1, 1, 1, 1, 0, 0, 0]
        );
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn retention_continues_when_some_shards_fail() {
    testing::TestKeyspace::with(async |keyspace| {
        let shared = keyspace.shared().await;
        let shards: Vec<Shard> = (1..8).map(|n| Shard::new(n).unwrap()).collect();
        for shard in &shards {
            open_with_old_messages(&keyspace, &shared, *shard).await;
        }
        let open = |shard: &Shard| shared.serving(*shard).unwrap().open;

        // The writer of one shard has stopped, and the database does not respond for another one.
        let (stopped, _) = mpsc::channel(1);
        let with_writer = |served: &mut ServedShard| served.writer = stopped;
        shared
            .shards
            .write()
            .get_mut(&shards[0])
            .map(with_writer)
            .unwrap();
        let no_response = "the database does not respond";
        open(&shards[1])
            .context
            .lifetime
            .stall("read rows", no_response);
        keyspace.clock.later(WEEK * 5);
        let retired = Arc::clone(&shared).retire(keyspace.db.clock.now(), WEEK);
        let retired = retired.await;

        assert!(retired.is_err());
        let kept = shards
            .iter()
            .map(|shard| open(shard).projection.kept_periods());
        assert_eq!(kept.collect::<Vec<_>>(), [1, 1, 0, 0, 0, 0, 0]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn takeover_of_a_quiet_shard_reads_a_few_hours_of_the_log() {
    const HOUR: Duration = Duration::from_secs(3_600);
    testing::TestKeyspace::with(async |keyspace| {
        let (shared, shard) = (keyspace.shared().await, Shard::new(9).unwrap());
        Arc::clone(&shared).open_shard(shard, None).await.unwrap();
        // The owner runs for half a year without any messages. Retention would run every hour; the
        // test leaves out most runs.
        for pause in [Duration::ZERO, HOUR * 24 * 180, HOUR, HOUR] {
            keyspace.clock.later(pause);
            let retired = Arc::clone(&shared).retire(keyspace.db.clock.now(), WEEK * 12);
            retired.await.unwrap();
        }

        // The owner dies. The second owner dies, too, before it does anything.
        let mut hours = Vec::new();
        for _ in 0..2 {
            keyspace.clock.later(HOUR);
            let head = shard_head::read(&keyspace.db, shard)
                .await
                .unwrap()
                .unwrap();
            hours.push(hour(head.head.log_ceiling.id(shard)) - hour(head.head.flushed_to));
            let acquired = OpenShard::acquire(&shared.open_context, shard, None, Arc::default());
            acquired.await.unwrap();
        }

        assert!(hours.iter().all(|hours| *hours <= 2), "{hours:?}");
    });
}

//! Tests of retention in the CQL store. They need a database.

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_storage::{Entry, Store as _};

use super::*;
use crate::cql::CqlStore;
use crate::cql::testing::{TestKeyspace, accept, append, has, open, whole};

const HOUR: Duration = Duration::from_secs(3_600);
const WEEK: Duration = Duration::from_secs(7 * 86_400);

/// Opens a group whose first shard has a settled message.
async fn open_with_message(store: &CqlStore, group: ShardGroup) -> Arc<OpenGroup> {
    let (open, at) = (open(store, group).await, store.shared.db.clock.now());
    let (id, event) = (accept(store, group.first(), 0).await, MessageEvent::Acked);
    let settled = vec![Entry::Outcomes(vec![Outcome { id, at, event }])];
    append(store, group.first(), settled).await.unwrap();
    open
}

async fn retire(store: &CqlStore) -> Result<u32, StoreError> {
    let now = store.shared.db.clock.now();
    store.apply_retention(now, WEEK).await
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn retention_continues_when_some_groups_move_or_fail() {
    TestKeyspace::with(async |keyspace| {
        let (store, mut groups) = (keyspace.store().await, Vec::new());
        for number in 0..6 {
            groups.push(open_with_message(&store, whole(number)).await);
        }
        let kept = || {
            let shards = groups.iter().flat_map(|group| group.loaded_shards());
            Vec::from_iter(shards.map(|shard| shard.projection.kept_periods()))
        };

        // This node knows that it has lost the first group, but not that it has lost the second.
        groups[0].context.lifetime.end(StoreError::Closed);
        open(&keyspace.store().await, whole(1)).await;
        groups[2].context.lifetime.stall("read rows", "no response");
        keyspace.clock.later(WEEK * 5);

        assert!(retire(&store).await.is_err());
        assert_eq!(kept(), [1, 1, 1, 0, 0, 0]);
        groups[2].context.lifetime.clear_stall("read rows");
        assert_eq!(retire(&store).await, Ok(1));
        assert_eq!(kept(), [1, 1, 0, 0, 0, 0]);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn log_of_a_group_goes_long_before_its_chunks() {
    TestKeyspace::with(async |keyspace| {
        let (store, group) = (keyspace.store().await, whole(1));
        let first = hour(open_with_message(&store, group).await.log.next());
        let pending = accept(&store, group.shards().last().unwrap(), 0).await;
        open(&store, group).await.flush().await.unwrap();
        let store = keyspace.store().await;
        let owner = open(&store, group).await;

        for (pause, expected) in [(HOUR, [0, 1]), (WEEK * 2, [0, 0])] {
            for _ in 0..3 {
                keyspace.clock.later(pause);
                retire(&store).await.unwrap();
            }
            let numbers = [owner.context.group.stored_number(), 16];
            for (number, rows) in numbers.into_iter().zip(expected) {
                let found = log_table::records(&owner.context, number, first, 0);
                assert_eq!(Box::pin(found).await.unwrap().len(), rows, "log {number}");
            }
        }
        assert!(has(&store, pending).await);
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn takeover_of_a_quiet_group_reads_a_few_hours_of_the_log() {
    TestKeyspace::with(async |keyspace| {
        let (store, group) = (keyspace.store().await, whole(9));
        let mut owner = open(&store, group).await;
        // The owner runs for half a year without any messages. Retention would run every hour; the
        // test leaves out most runs.
        for pause in [Duration::ZERO, HOUR * 24 * 180, HOUR, HOUR] {
            keyspace.clock.later(pause);
            retire(&store).await.unwrap();
        }

        // The owner dies. The second owner dies, too, before it does anything.
        for _ in 0..2 {
            keyspace.clock.later(HOUR);
            let head = owner.head_writer.current().await;
            let hours = hour(head.log_ceiling.id(group.first())) - hour(head.flushed_to);
            assert!(hours <= 2, "{hours}");
            owner = open(&keyspace.store().await, group).await;
        }
    });
}

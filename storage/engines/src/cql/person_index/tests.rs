//! The store runs without its tasks, so each test decides what is indexed, and counts exactly.

use zajil_model::id::{AccountId, InstanceId};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Entry, ListFilter, MessageLog as _, MessageQueries as _, MessageRecord, RowStore as _,
    RowWrite, Store as _, idempotency,
};
use zajil_tasks::join_all;

use super::*;
use crate::cql::CqlStore;
use crate::cql::testing::{TestKeyspace, append, requests};
use crate::projection::testing::{START, chunk};

const WEEK: Duration = Duration::from_secs(7 * 86_400);
const HOUR: Duration = Duration::from_secs(3_600);

struct Owner {
    store: CqlStore,
    instances: Vec<InstanceId>,
}

fn account() -> AccountId {
    AccountId::new(1).unwrap()
}

fn person(number: u64) -> Address {
    Phone::from_digits(&(966_500_000_000 + number).to_string())
        .unwrap()
        .into()
}

impl Owner {
    /// Takes the shards over, as after a crash.
    async fn of(keyspace: &TestKeyspace, numbers: u64) -> Self {
        let store = keyspace.store().await;
        let instances = Vec::from_iter((1..=numbers).filter_map(InstanceId::new));
        for some in instances.chunks(16) {
            let opened = join_all(some.iter().map(|id| store.open_shard(id.shard(), None))).await;
            assert!(opened.iter().all(Result::is_ok));
        }
        Self { store, instances }
    }

    /// Returns the id of the first message.
    async fn send(&self, place: usize, at: Timestamp, people: std::ops::Range<u64>) -> MessageId {
        let (mut new, instance) = (Arc::unwrap_or_clone(chunk(at, 0)), self.instances[place]);
        let shard = instance.shard();
        let first = MessageId::from_tick(Tick::at(at), shard).plus(place as u64);
        (new.instance, new.first) = (instance, first);
        new.messages.truncate(people.clone().count());
        for (message, number) in new.messages.iter_mut().zip(people) {
            message.recipient = person(number);
        }
        let entries = vec![Entry::Accept(new.into())];
        append(&self.store, shard, entries).await.unwrap();
        first
    }

    fn requests(&self) -> u64 {
        requests(&self.store)
    }

    async fn find(&self, number: u64) -> Vec<MessageId> {
        let filter = ListFilter::of_person(account(), self.instances.clone(), person(number));
        let page = self
            .store
            .list(ListRequest::new(filter, None, 50))
            .await
            .unwrap();
        page.messages.iter().map(MessageRecord::id).collect()
    }

    /// Returns the number of steps that the gaps took.
    async fn index(&self) -> usize {
        let (shared, mut steps) = (&self.store.shared, 0);
        for open in shared.live_shards() {
            while !open.unindexed.lock().gap.is_empty() {
                let errors = fill::shorten_gaps(shared, vec![Arc::clone(&open)]).await;
                assert_eq!(errors, []);
                steps += 1;
            }
        }
        fill::write_recent(shared).await.unwrap();
        fill::store_positions(shared).await.unwrap();
        steps
    }
}

/// Each number sends in each of 13 weeks. Person 0 gets one message a week.
fn check_search(numbers: u64) {
    TestKeyspace::with(async |keyspace| {
        let (writer, mut ids) = (Owner::of(&keyspace, numbers).await, Vec::new());
        for week in 0..13 {
            let send = |number: u64| {
                let place = (number + u64::from(week)) % numbers;
                writer.send(
                    place as usize,
                    START - WEEK * (12 - week),
                    number..number + 1,
                )
            };
            ids.insert(0, join_all((0..numbers).map(send)).await[0]);
        }
        let before = writer.requests();
        fill::write_recent(&writer.store.shared).await.unwrap();
        let requests = writer.requests() - before;
        assert!(requests <= 1 + 13 * numbers / 10, "{requests}");
        writer.index().await;
        writer.store.close().await.unwrap();
        let reader = Owner::of(&keyspace, numbers).await;
        reader.index().await;

        // Each message is read once: its place, its block, its state and its text.
        for cost in [1 + 13 * 4, 1] {
            let before = reader.requests();
            assert_eq!(reader.find(0).await, ids);
            assert_eq!(reader.requests() - before, cost);
        }
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn search_costs_the_same_with_more_numbers() {
    #[expect(clippy::disallowed_methods, reason = "a test has no other settings")]
    let is_long = std::env::var("ZAJIL_TEST_LONG").is_ok_and(|long| long == "1");
    check_search(if is_long { 1_000 } else { 100 });
}

async fn check_filling(keyspace: &TestKeyspace) {
    // Like version 0.3, this owner indexes nothing.
    let (earlier, mut ids) = (Owner::of(keyspace, 1).await, Vec::new());
    for hour in 0..4 {
        ids.insert(0, earlier.send(0, START + HOUR * hour, 0..1).await);
        keyspace.clock.later(HOUR);
    }
    assert_eq!(earlier.find(0).await, ids, "from memory");
    earlier.store.close().await.unwrap();

    let crashing = Owner::of(keyspace, 1).await;
    for _ in 0..3 {
        assert_eq!(crashing.find(0).await, ids, "from the shard");
        let shared = &crashing.store.shared;
        assert_eq!(fill::shorten_gaps(shared, shared.live_shards()).await, []);
    }
    ids.insert(0, crashing.send(0, START + HOUR * 4, 0..1).await);
    fill::store_positions(&crashing.store.shared).await.unwrap();
    drop(crashing);

    let owner = Owner::of(keyspace, 1).await;
    assert_eq!(
        owner.index().await,
        4,
        "the position, and three of five hours"
    );
    assert_eq!(owner.find(0).await, ids, "from the index");

    for number in 1..=17 {
        let at = START + HOUR * 4 + Duration::from_secs(number);
        ids.insert(0, owner.send(0, at, 0..256).await);
    }
    assert_eq!(owner.find(0).await, ids, "more than memory takes");
    assert_eq!(owner.index().await, 1);
    assert_eq!(owner.find(0).await, ids);
}

async fn check_deletion(keyspace: &TestKeyspace) {
    let (owner, at) = (Owner::of(keyspace, 1).await, START + HOUR * 5);
    owner.index().await;
    owner.send(0, at, 0..2).await;
    let later = owner.send(0, at + HOUR, 0..1).await;

    owner
        .store
        .forget_recipient(account(), person(0), at)
        .await
        .unwrap();
    owner
        .store
        .forget_recipient(AccountId::new(2).unwrap(), person(1), at)
        .await
        .unwrap();
    owner.index().await;

    assert_eq!(owner.find(0).await, [later]);
    assert_eq!(owner.find(1).await.len(), 18);
    let query = "SELECT TTL(value) FROM kv WHERE shard = -1 ALLOW FILTERING";
    let lives = keyspace
        .db
        .session
        .query_unpaged(query, ())
        .await
        .unwrap()
        .into_rows_result()
        .unwrap();
    let days = lives
        .rows::<(i32,)>()
        .unwrap()
        .map(|life| (life.unwrap().0 + 3_600) / 86_400);
    assert_eq!(BTreeSet::from_iter(days), [90 + 7 + 14].into());

    for cost in [2, 1] {
        let (before, key) = (
            owner.requests(),
            idempotency::day_entry(START.day(), &[7; 32]),
        );
        owner
            .store
            .write(vec![RowWrite::put(key, Vec::new())])
            .await
            .unwrap();
        assert_eq!(
            owner.requests() - before,
            cost,
            "a dated partition is listed once"
        );
    }
}

/// The entries are older than the retention, as after it was shortened.
async fn check_deletion_of_old_weeks(keyspace: &TestKeyspace) {
    let (owner, at) = (Owner::of(keyspace, 2).await, START - WEEK * 30);
    let old = owner.send(1, at, 300..301).await;
    owner.index().await;
    assert_eq!(owner.find(300).await, [old]);

    let erased = owner.store.forget_recipient(account(), person(300), START);
    erased.await.unwrap();

    assert_eq!(owner.find(300).await, []);
}

/// No shard has enough entries to share partitions, but all together have.
#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn entries_of_all_shards_share_their_requests() {
    const NUMBERS: u64 = 64;
    TestKeyspace::with(async |keyspace| {
        let (crashing, mut first) = (Owner::of(&keyspace, NUMBERS).await, None);
        for place in 0..NUMBERS {
            let id = crashing.send(place as usize, START, place * 256..(place + 1) * 256);
            first.get_or_insert(id.await);
        }
        drop(crashing);
        let owner = Owner::of(&keyspace, NUMBERS).await;
        let (shared, before) = (&owner.store.shared, owner.requests());

        // The first step reads the positions, and the second one the log.
        for _ in 0..2 {
            assert_eq!(fill::shorten_gaps(shared, shared.live_shards()).await, []);
        }

        let writes = owner.requests() - before - 2 * NUMBERS;
        assert!((400..450).contains(&writes), "{writes} for 16,384 entries");
        owner.index().await;
        assert_eq!(owner.find(0).await, Vec::from_iter(first));
    });
}

/// All share a keyspace, which takes seconds to create.
#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn messages_are_found_until_they_are_erased() {
    TestKeyspace::with(async |keyspace| {
        check_filling(&keyspace).await;
        check_deletion(&keyspace).await;
        check_deletion_of_old_weeks(&keyspace).await;
    });
}

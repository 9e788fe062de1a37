//! Test helpers: a keyspace in a real database, and a manual clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::runtime::{Handle, Runtime};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{InstanceId, MessageId, Shard};
use zajil_model::message::Chunk;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_storage::{Append, Entry, MessageLog as _, MessageQueries as _, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::CqlStore;
use super::config::{CqlConfig, CqlOpenError};
use super::db::CqlDatabase;
use super::group::OpenGroup;
use super::random::random;
use crate::projection::testing::{START, chunk};

/// A clock that only tests move.
#[derive(Debug)]
pub(super) struct ManualClock(AtomicI64);

impl ManualClock {
    pub(super) fn later(&self, by: Duration) {
        self.0.fetch_add(by.as_micros() as i64, Ordering::SeqCst);
    }
}

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(self.0.load(Ordering::SeqCst))
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0)
    }
}

/// A new keyspace with a connection to it.
pub(super) struct TestKeyspace {
    pub(super) db: Arc<CqlDatabase>,
    pub(super) clock: Arc<ManualClock>,
    pub(super) config: CqlConfig,
    handle: Handle,
}

impl TestKeyspace {
    /// Runs a test in the database that `ZAJIL_TEST_CQL` names. Such a test is marked as ignored.
    pub(super) fn with(test: impl AsyncFnOnce(Self)) {
        Self::on(&Runtime::new().unwrap(), test);
    }

    pub(super) fn on(runtime: &Runtime, test: impl AsyncFnOnce(Self)) {
        #[expect(clippy::disallowed_methods, reason = "a test has no other settings")]
        let contact_point = std::env::var("ZAJIL_TEST_CQL")
            .expect("this test needs a database: run ./test cluster, or set ZAJIL_TEST_CQL");
        runtime.block_on(async {
            let clock = Arc::new(ManualClock(AtomicI64::new(1_795_392_000_000_000)));
            let name = format!("u_{:x}", random());
            let own = Arc::clone(&clock) as Arc<dyn Clock>;
            let config = CqlConfig {
                replication: 1,
                // Each test decides when to flush.
                flush_every: Duration::from_secs(86_400),
                ..CqlConfig::new(vec![contact_point], name, own)
            };
            let keyspace = Self {
                db: Arc::new(CqlDatabase::connect(&config).await.unwrap()),
                clock,
                config,
                handle: Handle::current(),
            };
            Box::pin(test(keyspace)).await;
        });
    }

    pub(super) fn name(&self) -> &str {
        &self.config.keyspace
    }

    pub(super) async fn run(&self, statement: &str) {
        let ran = self.db.session.query_unpaged(statement, ()).await;
        ran.unwrap();
    }

    /// Returns the error that a node gets when it opens the keyspace.
    pub(super) async fn refused(&self) -> CqlOpenError {
        CqlDatabase::connect(&self.config).await.unwrap_err()
    }

    /// Returns the store of a new node, without its background tasks.
    pub(super) async fn store(&self) -> CqlStore {
        self.store_with(self.config.clone()).await
    }

    /// Like [`Self::store`], for a node whose clock is behind.
    pub(super) async fn store_behind(&self, by: Duration) -> CqlStore {
        let clock = ManualClock(AtomicI64::new((self.clock.now() - by).as_micros()));
        let mut config = self.config.clone();
        config.clock = Arc::new(clock);
        self.store_with(config).await
    }

    async fn store_with(&self, config: CqlConfig) -> CqlStore {
        let connected = Box::pin(CqlStore::connect(config, self.handle.clone()));
        CqlStore {
            shared: Arc::new(connected.await.unwrap()),
            runtime: None.into(),
            handle: self.handle.clone(),
        }
    }

    /// Runs a function on a blocking thread.
    pub(super) async fn run_blocking<T: Send + 'static>(
        &self,
        query: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        self.handle.spawn_blocking_boxed(query).await.unwrap()
    }
}

pub(super) fn whole(number: u16) -> ShardGroup {
    ShardGroup::all().nth(number.into()).unwrap()
}

/// Takes a group over, unless the store serves it already.
pub(super) async fn open(store: &CqlStore, group: ShardGroup) -> Arc<OpenGroup> {
    let opening = Arc::clone(&store.shared).open_group(group, None, None);
    opening.await.unwrap();
    store.shared.serving(group.first()).unwrap().open
}

pub(super) async fn append(
    store: &CqlStore,
    shard: Shard,
    entries: Vec<Entry>,
) -> Result<(), StoreError> {
    let (done, result) = tokio::sync::oneshot::channel();
    let append = Append {
        shard,
        epoch: store.shared.serving(shard)?.open.epoch,
        entries,
    };
    store.append(append, Box::new(|result| done.send(result).unwrap()));
    result.await.unwrap()
}

/// Returns a chunk with one message. Each `number` stands for another id.
pub(super) fn chunk_in(shard: Shard, number: u64) -> Arc<Chunk> {
    let mut new = Arc::unwrap_or_clone(chunk(START, 0));
    let mut instances = (1..).filter_map(InstanceId::new);
    new.instance = instances.find(|id| id.shard() == shard).unwrap();
    new.first = MessageId::from_tick(new.first.tick(), shard).plus(number);
    new.messages.truncate(1);
    new.into()
}

pub(super) async fn accept(store: &CqlStore, shard: Shard, number: u64) -> MessageId {
    let chunk = chunk_in(shard, number);
    let entries = vec![Entry::Accept(Arc::clone(&chunk))];
    append(store, shard, entries).await.unwrap();
    chunk.first
}

pub(super) async fn has(store: &CqlStore, id: MessageId) -> bool {
    store.message(id).await.unwrap().is_some()
}

pub(super) fn requests(store: &CqlStore) -> u64 {
    store.requests().iter().map(|(_, count)| count).sum()
}

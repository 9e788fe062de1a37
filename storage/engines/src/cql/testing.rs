//! Test helpers: a keyspace in a real database, and a manual clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::runtime::{Handle, Runtime};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_tasks::SpawnBoxed as _;

use super::config::{CqlConfig, CqlOpenError};
use super::db::CqlDatabase;
use super::random::random;
use super::shard::OpenContext;
use super::{CqlInner, CqlStore};
use crate::SHARD_MEMORY_BUDGETS;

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
    config: CqlConfig,
    handle: Handle,
}

impl TestKeyspace {
    /// Runs a test in the database that `ZAJIL_TEST_CQL` names. Such a test is marked as ignored.
    pub(super) fn with(test: impl AsyncFnOnce(Self)) {
        #[expect(clippy::disallowed_methods, reason = "a test has no other settings")]
        let contact_point = std::env::var("ZAJIL_TEST_CQL")
            .expect("this test needs a database: run ./test cluster, or set ZAJIL_TEST_CQL");
        let runtime = Runtime::new().unwrap();
        runtime.block_on(async {
            let clock = Arc::new(ManualClock(AtomicI64::new(1_795_392_000_000_000)));
            let name = format!("u_{:x}", random());
            let own = Arc::clone(&clock) as Arc<dyn Clock>;
            let config = CqlConfig {
                replication: 1,
                ..CqlConfig::new(vec![contact_point], name, own)
            };
            let keyspace = Self {
                db: Arc::new(CqlDatabase::connect(&config).await.unwrap()),
                clock,
                config,
                handle: Handle::current(),
            };
            test(keyspace).await;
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

    pub(super) fn open_context(&self) -> OpenContext {
        OpenContext {
            db: Arc::clone(&self.db),
            handle: self.handle.clone(),
            budgets: SHARD_MEMORY_BUDGETS,
            seen_tick: Arc::default(),
        }
    }

    /// Returns the resources for opening a shard on a node whose clock is behind.
    pub(super) async fn open_context_behind(&self, by: Duration) -> OpenContext {
        let clock = ManualClock(AtomicI64::new((self.clock.now() - by).as_micros()));
        let mut config = self.config.clone();
        config.clock = Arc::new(clock);
        OpenContext {
            db: Arc::new(CqlDatabase::connect(&config).await.unwrap()),
            ..self.open_context()
        }
    }

    pub(super) async fn shared(&self) -> Arc<CqlInner> {
        let connected = CqlStore::connect(self.config.clone(), self.handle.clone());
        Arc::new(connected.await.unwrap())
    }

    /// Runs a function on a blocking thread.
    pub(super) async fn run_blocking<T: Send + 'static>(
        &self,
        query: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        self.handle.spawn_blocking_boxed(query).await.unwrap()
    }
}

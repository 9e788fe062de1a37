//! Fixtures for conformance tests: stores of every kind, sample messages, and helpers for appends.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use tempfile::TempDir;
use zajil_model::id::{
    AccountId, BatchId, Epoch, InstanceId, MessageId, RequestId, Shard, ShardClock, Tick,
};
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::message::{Chunk, Message, OnAmbiguous, Payload, Queue};
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock, Mono, Timestamp};
#[cfg(feature = "cql")]
use zajil_storage::MessageLog as _;
use zajil_storage::{
    Append, ChangePage, Cursor, Entry, FeedQuery, FeedStream, StatusChange, Store, StoreError,
};
use zajil_storage_engines::{Budgets, EmbeddedConfig, EmbeddedStore, MemoryStore};
#[cfg(feature = "cql")]
use zajil_storage_engines::{CqlConfig, CqlStore};

/// Monday, 2026-11-23 00:00 UTC.
pub(crate) const START: Timestamp = Timestamp::from_seconds(1_795_392_000);

/// Maximum number of times that a test checks whether a mass cancel has reported all changes. The
/// test makes a write after each check.
const MAX_ATTEMPTS: usize = 10_000;

/// Small memory budgets. With them, a few messages have the effect of a large backlog.
pub(crate) const SMALL: Budgets = Budgets {
    flush_bytes: 3_000,
    hot_bytes: 8_000,
    body_bytes: 4_000,
    idle_heads: 2,
};

/// A clock that does not move.
#[derive(Debug)]
pub(crate) struct Still;

impl Clock for Still {
    fn now(&self) -> Timestamp {
        START
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Memory(Budgets),
    Embedded(Budgets),
    Cql(Budgets),
}

/// How a store is closed before it is opened again.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Ending {
    Closed,
    Dropped,
}

/// Store under test, with the current time and the last tick of the ids that the test has issued.
pub(crate) struct World {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) kind: Kind,
    pub(crate) dir: TempDir,
    pub(crate) now: Timestamp,
    pub(crate) last: Tick,
}

pub(crate) fn account() -> AccountId {
    AccountId::new(4_711).unwrap()
}

/// Returns a page of the statuses of the account, in all shards that the store serves.
pub(crate) async fn status_page(
    store: &dyn Store,
    from: Option<Cursor>,
    limit: usize,
) -> Result<ChangePage, StoreError> {
    let query = FeedQuery::new(FeedStream::Statuses.of(account()), from, limit);
    Ok(store.feed(&query).await?.into_statuses())
}

pub(crate) fn instance(number: u64) -> InstanceId {
    InstanceId::new(1_000 + number).unwrap()
}

pub(crate) fn part(number: u64) -> Queue {
    Queue::Part(BatchId::new(90_000 + number).unwrap())
}

pub(crate) fn phone(number: u64) -> Phone {
    Phone::from_digits(&format!("49151{number:07}")).unwrap()
}

pub(crate) fn message(number: u64) -> Message {
    Message {
        recipient: phone(number % 7).into(),
        payload: Payload::Text(format!("hello, number {number}").into()),
        send_at: None,
        ttl_seconds: 86_400 - (number % 11) as u32,
        client_ref: number
            .is_multiple_of(3)
            .then(|| format!("ref-{}", number % 5).into()),
        copied_from: None,
        on_ambiguous: OnAmbiguous::Unknown,
        purpose: None,
        reply_to: None,
        list_position: None,
        origin_at: None,
        copy_of: None,
        extra_fields: None,
        is_login_code: false,
        last_seen: None,
        has_token: false,
    }
}

/// Returns a message with 4,000 characters that cannot be compressed. The same number always gives
/// the same text.
pub(crate) fn long_message(number: u64) -> Message {
    let mut noise = number * 2 + 1;
    let text = std::iter::repeat_with(|| {
        noise ^= noise << 13;
        noise ^= noise >> 7;
        noise ^= noise << 17;
        char::from(b' ' + (noise >> 8) as u8 % 95)
    });
    Message {
        payload: Payload::Text(text.take(4_000).collect::<String>().into()),
        ..message(number)
    }
}

impl World {
    pub(crate) fn new(kind: Kind) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = open(kind, &dir);
        Self {
            store,
            kind,
            dir,
            now: START,
            last: Tick(0),
        }
    }

    /// Moves the time forward.
    pub(crate) fn later(&mut self, by: Duration) {
        self.now = self.now + by;
    }

    /// Releases the store and its folder, so that another store can open the folder.
    pub(crate) fn release(&mut self) {
        self.store = Arc::new(MemoryStore::new());
    }

    /// Deletes periods that are older than `retention`. Returns their number.
    pub(crate) async fn apply_retention(&self, retention: Duration) -> u32 {
        let applied = self.store.apply_retention(self.now, retention).await;
        applied.unwrap()
    }

    /// Opens the store again, unless it is in memory.
    pub(crate) async fn reopen(&mut self, ending: Ending) {
        if matches!(self.kind, Kind::Memory(_)) {
            return;
        }
        if matches!(ending, Ending::Closed) {
            self.store.close().await.unwrap();
        }
        self.release();
        self.store = open(self.kind, &self.dir);
    }

    /// Creates a chunk of an instance with the next ids of its shard.
    pub(crate) fn chunk(&mut self, of: u64, queue: Queue, messages: Vec<Message>) -> Arc<Chunk> {
        self.chunk_of(of, queue, messages, false)
    }

    /// Like [`Self::chunk`]. With `bulk`, the chunk is part of a bulk request.
    pub(crate) fn chunk_of(
        &mut self,
        of: u64,
        queue: Queue,
        messages: Vec<Message>,
        bulk: bool,
    ) -> Arc<Chunk> {
        let shard = instance(of).shard();
        let count = messages.len() as u64 + 1;
        let mut clock = ShardClock::new(self.last, Tick(u64::MAX >> 11));
        let tick = clock.allocate(count, self.now).unwrap();
        self.last = clock.last();
        let first = MessageId::from_tick(Tick(tick.0 + 1), shard);
        Arc::new(Chunk {
            account: account(),
            instance: instance(of),
            queue,
            first,
            created_at: self.now,
            bulk: bulk.then(|| BatchId::from_tick(tick, shard)),
            request: RequestId(u128::from(tick.0)),
            messages,
        })
    }

    /// Opens a shard and returns its epoch.
    pub(crate) async fn epoch(&self, shard: Shard) -> Epoch {
        self.store.open_shard(shard, None).await.unwrap().epoch
    }

    /// Appends entries and waits until they are durable and visible.
    pub(crate) async fn append(&self, of: u64, entries: Vec<Entry>) -> Result<(), StoreError> {
        let shard = instance(of).shard();
        let epoch = self.epoch(shard).await;
        let (sender, receiver) = mpsc::channel();
        let done = Box::new(move |result| sender.send(result).unwrap());
        self.store.append(
            Append {
                shard,
                epoch,
                entries,
            },
            done,
        );
        receiver.recv().unwrap()
    }

    /// Claims the first attempt of each message.
    pub(crate) async fn claim(&self, of: u64, messages: &[MessageId]) -> Result<(), StoreError> {
        let shard = instance(of).shard();
        let epoch = self.epoch(shard).await;
        claim(&*self.store, shard, epoch, messages, self.now)
    }

    pub(crate) async fn accept(&self, of: u64, chunk: &Arc<Chunk>) {
        self.append(of, vec![Entry::Accept(Arc::clone(chunk))])
            .await
            .unwrap();
    }

    /// Records events of messages of an instance.
    pub(crate) async fn record_events(&self, of: u64, events: Vec<(MessageId, MessageEvent)>) {
        let at = self.now;
        let outcomes = events
            .into_iter()
            .map(|(id, event)| Outcome { id, at, event });
        self.append(of, vec![Entry::Outcomes(outcomes.collect())])
            .await
            .unwrap();
    }

    /// Returns all changes of the account. Waits for the expected number, because mass cancels are
    /// reported in steps.
    pub(crate) async fn changes(&self, expected: usize, page: usize) -> Vec<StatusChange> {
        for _ in 0..MAX_ATTEMPTS {
            let found = self.all_changes(page).await;
            if found.len() >= expected {
                return found;
            }
            // A write finishes after everything that was queued before.
            self.store.write(Vec::new()).await.unwrap();
        }
        self.all_changes(page).await
    }

    async fn all_changes(&self, page: usize) -> Vec<StatusChange> {
        let mut found = Vec::new();
        let mut cursor: Option<Cursor> = None;
        loop {
            let part = status_page(&*self.store, cursor, page).await.unwrap();
            if part.changes.is_empty() {
                return found;
            }
            found.extend(part.changes.into_iter().map(|(_, change)| change));
            cursor = part.next;
        }
    }
}

/// Claims the first attempt of each message in an epoch.
pub(crate) fn claim(
    store: &dyn Store,
    shard: Shard,
    epoch: Epoch,
    messages: &[MessageId],
    at: Timestamp,
) -> Result<(), StoreError> {
    let event = MessageEvent::Attempt(1);
    let attempts = messages.iter().map(|&id| Outcome { id, at, event });
    let append = Append {
        shard,
        epoch,
        entries: vec![Entry::Outcomes(attempts.collect())],
    };
    let (sender, receiver) = mpsc::channel();
    let done = Box::new(move |result| sender.send(result).unwrap());
    store.append_claim(append, done);
    receiver.recv().unwrap()
}

/// Creates a runtime that uses the thread of the test.
pub(crate) fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .unwrap()
}

fn open(kind: Kind, dir: &TempDir) -> Arc<dyn Store> {
    match kind {
        Kind::Memory(budgets) => Arc::new(MemoryStore::with_budgets(budgets)),
        Kind::Embedded(budgets) => Arc::new(open_embedded(dir.path(), budgets)),
        #[cfg(not(feature = "cql"))]
        Kind::Cql(budgets) => unreachable!("{budgets:?} need a database"),
        #[cfg(feature = "cql")]
        Kind::Cql(budgets) => Arc::new(open_cql(&keyspace(dir), budgets)),
    }
}

/// Returns the address of the test database, if there is one and this build can use it.
pub(crate) fn database() -> Option<String> {
    #[expect(clippy::disallowed_methods, reason = "a test has no other settings")]
    let address = std::env::var("ZAJIL_TEST_CQL").ok();
    address.filter(|_| cfg!(feature = "cql"))
}

/// Returns the address of the test database, for a test that cannot run without one.
#[cfg(feature = "cql")]
pub(crate) fn required_database() -> String {
    database().expect("this test needs a database: run ./test cluster, or set ZAJIL_TEST_CQL")
}

/// Returns a keyspace name for a directory, which is as unique as the directory's name.
#[cfg(feature = "cql")]
pub(crate) fn keyspace(dir: &TempDir) -> String {
    let name = dir.path().file_name().unwrap().to_str().unwrap();
    let plain = name.chars().filter(char::is_ascii_alphanumeric);
    format!("t_{}", plain.collect::<String>().to_lowercase())
}

/// Opens a CQL store, and the shards of the test instances.
#[cfg(feature = "cql")]
pub(crate) fn open_cql(keyspace: &str, budgets: Budgets) -> CqlStore {
    let contact_points = vec![required_database()];
    let config = CqlConfig::new(contact_points, keyspace.to_owned(), Arc::new(Still));
    open_shared(CqlConfig {
        replication: 1,
        budgets,
        ..config
    })
}

/// Like [`open_cql`], with other settings.
#[cfg(feature = "cql")]
pub(crate) fn open_shared(config: CqlConfig) -> CqlStore {
    let store = CqlStore::open(config).unwrap();
    // The caller may run in a runtime, which cannot block on another one.
    let open = async || {
        for of in 0..4 {
            let shard = instance(of).shard();
            store.open_shard(shard, None).await.unwrap();
        }
    };
    std::thread::scope(|threads| {
        let opening = threads.spawn(|| runtime().block_on(open()));
        opening.join().unwrap();
    });
    store
}

/// Opens an embedded store with small segments.
pub(crate) fn open_embedded(dir: &std::path::Path, budgets: Budgets) -> EmbeddedStore {
    let fatal = Arc::new(|reason: &str| panic!("the store failed: {reason}"));
    let config = EmbeddedConfig::new(dir, Arc::new(Still), fatal);
    EmbeddedStore::open(EmbeddedConfig {
        segment_bytes: 1 << 20,
        budgets,
        ..config
    })
    .unwrap()
}

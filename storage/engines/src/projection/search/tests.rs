use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use zajil_model::message::Chunk;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};

use super::*;
use crate::codec::Record;
use crate::kv::map::MapKv;
use crate::kv::{KeyRange, KvSpace, Visit};
use crate::projection::testing::{START, chunk};
use crate::projection::{Budgets, Positioned};

const WEEK: Duration = Duration::from_secs(7 * 86_400);

/// A log and a key-value store that outlive their projections, with counts of their use.
#[derive(Debug, Default)]
struct Disk {
    kv: MapKv,
    chunks: Mutex<BTreeMap<u64, Arc<Chunk>>>,
    reads: AtomicUsize,
    /// Sizes of all writes to the index.
    written: Mutex<Vec<usize>>,
}

impl ChunkSource for Arc<Disk> {
    fn chunk(&self, lsn: u64, _: u32) -> Result<Arc<Chunk>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        let chunk = self.chunks.lock().get(&lsn).cloned();
        chunk.ok_or(StoreError::Closed)
    }
}

impl Kv for Arc<Disk> {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.kv.get(space, key)
    }

    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.kv.scan(space, range, direction, visit)
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<()> {
        self.commit_in_steps(writes, &|| {})
    }

    fn commit_in_steps(&self, writes: Vec<KvWrite>, pause: &dyn Fn()) -> Result<()> {
        for write in writes {
            if is_of_index(&write.key) {
                let size = write.key.len() + write.value.as_ref().map_or(0, Vec::len);
                self.written.lock().push(size);
            }
            self.kv.commit(vec![write])?;
            pause();
        }
        Ok(())
    }

    fn periods(&self) -> Vec<u32> {
        self.kv.periods()
    }

    fn drop_period(&self, period: u32) -> Result<()> {
        self.kv.drop_period(period)
    }
}

fn is_of_index(key: &[u8]) -> bool {
    key[0] == b'X' || key == earlier::PROGRESS
}

struct Store(Projection<Arc<Disk>, Arc<Disk>>);

impl Store {
    fn new() -> Self {
        Self::open(&Arc::default())
    }

    /// Opens a projection without caches, so that every read counts.
    fn open(disk: &Arc<Disk>) -> Self {
        let budgets = Budgets {
            hot_bytes: 0,
            body_bytes: 0,
            ..Budgets::default()
        };
        Self(Projection::open(Arc::clone(disk), Arc::clone(disk), budgets).unwrap())
    }

    fn restart(&self) -> Self {
        self.0.flush().unwrap();
        Self::open(&self.0.kv)
    }

    /// Flushes as a version without the index does, and opens the result.
    fn restart_after_0_2(&self) -> Self {
        let progress = self.0.kv.get(KvSpace::Main, earlier::PROGRESS).unwrap();
        self.0.state.write().search = PendingEntries::default();
        self.0.flush().unwrap();
        let unchanged = KvWrite {
            value: progress,
            ..earlier::write(0, None)
        };
        self.0.kv.commit(vec![unchanged]).unwrap();
        Self::open(&self.0.kv)
    }

    fn apply(&self, record: Record) {
        let (lsn, len) = (self.0.position().0 + 1, 0);
        if let Record::Accept(chunk) = &record {
            self.0.kv.chunks.lock().insert(lsn, Arc::clone(chunk));
        }
        self.0.apply(vec![Positioned { lsn, len, record }]).unwrap();
    }

    /// Accepts chunks of 256 messages with the `client_ref` "sale", and flushes after every 20.
    /// Message n goes to person n. Returns the ids.
    fn campaign(&self, at: Timestamp, chunks: Range<u64>) -> Vec<MessageId> {
        let mut ids = Vec::new();
        for number in chunks {
            let mut chunk = Chunk::clone(&chunk(at, number));
            for (index, message) in (0..).zip(&mut chunk.messages) {
                message.recipient = person(number * 256 + index);
                message.client_ref = Some("sale".into());
                ids.push(chunk.first.plus(index));
            }
            self.apply(Record::Accept(Arc::new(chunk)));
            if number % 20 == 19 {
                self.0.flush().unwrap();
            }
        }
        ids
    }

    /// Accepts one message.
    fn send(&self, at: Timestamp, number: u64, to: &str) -> MessageId {
        let mut chunk = Chunk::clone(&chunk(at, number));
        chunk.messages.truncate(1);
        chunk.messages[0].recipient = Address::parse(to).unwrap();
        let id = chunk.first;
        self.apply(Record::Accept(Arc::new(chunk)));
        id
    }

    /// Returns the ids of a page, and the number of reads that it needed.
    fn page(&self, filter: ListFilter, limit: usize) -> (Vec<MessageId>, usize) {
        let instances = vec![chunk(START, 0).instance];
        let request = ListRequest {
            filter: ListFilter {
                instances,
                ..filter
            },
            before: None,
            skip: 0,
            limit,
        };
        self.0.kv.reads.store(0, Ordering::Relaxed);
        let page = self.0.list(&request).unwrap();
        let ids = page.messages.iter().map(MessageRecord::id).collect();
        (ids, self.0.kv.reads.load(Ordering::Relaxed))
    }

    fn to(&self, address: Address) -> (Vec<MessageId>, usize) {
        let filter = ListFilter {
            recipient: Some(address),
            ..ListFilter::default()
        };
        self.page(filter, 50)
    }

    fn with_ref(&self, name: &str, limit: usize) -> (Vec<MessageId>, usize) {
        let filter = ListFilter {
            client_ref: Some(name.to_owned()),
            ..ListFilter::default()
        };
        self.page(filter, limit)
    }

    /// Returns the keys and values of the index in the first period.
    fn index_rows(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        let mut rows = Vec::new();
        let visit = &mut |key: &[u8], value: &[u8]| {
            rows.push((key.to_vec(), value.to_vec()));
            ControlFlow::Continue(())
        };
        let (space, index) = (
            KvSpace::Period(key::period_at(START)),
            KeyRange::prefix(b"X"),
        );
        self.0.kv.scan(space, &index, Direction::Up, visit).unwrap();
        rows
    }

    fn finish_backfill(&self) {
        while self.0.can_backfill() {
            self.0.backfill_step().unwrap();
        }
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Flushes without entries, as a version before 0.3 does, and waits until a store has added
    /// them in the background. Returns the number of messages that the index finds for the
    /// recipient of `chunk`.
    pub(crate) fn await_backfill(&self, chunk: &Chunk, flush: impl Fn(), wake: impl Fn()) -> usize {
        self.state.write().search = PendingEntries::default();
        flush();
        let start = Backfill::below(u32::MAX, &self.state.read());
        self.state.write().backfill = start;
        wake();
        for _ in (0..3_000).take_while(|_| self.can_backfill()) {
            std::thread::sleep(Duration::from_millis(10));
        }
        assert!(!self.can_backfill(), "the backfill does not end");
        flush();
        let hash = Term::Recipient(&chunk.messages[0].recipient).hash(chunk.account);
        let period = key::period_of(chunk.first);
        let found = tree::find(&self.kv, period, hash, key::highest(), &[]);
        found.unwrap().ids.len()
    }
}

fn person(number: u64) -> Address {
    Phone::from_number(4_915_100_000_000 + number)
        .unwrap()
        .into()
}

fn newest_first(ids: &[MessageId]) -> Vec<MessageId> {
    ids.iter().rev().copied().collect()
}

#[test]
fn page_costs_about_the_same_with_ten_times_the_data() {
    let reads = |chunks| {
        let store = Store::new();
        let ids = store.campaign(START, 0..chunks);
        let store = store.restart();
        let (one, nobody) = (store.to(person(7)), store.to(person(9_999_999)));
        let (sale, other) = (store.with_ref("sale", 50), store.with_ref("other", 50));
        assert_eq!((one.0, nobody.0, other.0), (vec![ids[7]], vec![], vec![]));
        assert_eq!(sale.0, newest_first(&ids)[..50]);
        [one.1, nobody.1, sale.1, other.1]
    };

    // 25,600 and 256,000 messages.
    assert_eq!((reads(100), reads(1_000)), ([6, 2, 60, 2], [7, 3, 60, 3]));
}

#[test]
fn entry_costs_few_bytes_and_a_flush_few_rows() {
    let store = Store::new();
    store.campaign(START, 0..1_000);

    let written = store.0.kv.written.lock();
    let (rows, bytes) = (written.len(), written.iter().sum::<usize>());
    let stored: usize = store
        .index_rows()
        .iter()
        .map(|(key, row)| key.len() + row.len())
        .sum();

    // 50 flushes with 512,000 entries.
    assert_eq!((rows / 50, bytes / 512_000, stored / 512_000), (98, 12, 6));
}

#[test]
fn every_match_of_a_frequent_term_is_found_in_order() {
    let store = Store::new();
    // The later chunks come first, as if they were of another shard.
    let later = store.campaign(START, 60..110);
    let ids = [store.campaign(START, 0..60), later].concat();

    assert_eq!(store.with_ref("sale", 30_000).0, newest_first(&ids));
}

#[test]
fn person_is_found_under_every_notation() {
    let store = Store::new();
    let notations = ["+5215512345678", "+525512345678"];
    let first = store.send(START, 0, notations[0]);
    store.send(START, 1, "+525512345679");
    let user = store.send(START, 2, "MX.5512345678");
    let store = store.restart();
    let second = store.send(START + WEEK, 0, notations[1]);

    let found = |to| store.to(Address::parse(to).unwrap()).0;

    assert_eq!(notations.map(found), [[second, first], [second, first]]);
    assert_eq!(found("MX.5512345678"), [user]);
}

#[test]
fn slow_number_keeps_few_rows() {
    let mut store = Store::new();
    let mut ids = Vec::new();
    for number in 0..50 {
        ids.push(store.send(START, number, "+4915100000000"));
        store = store.restart();
    }

    let root = node::Node::ROOT.read(&store.0.kv, key::period_at(START), |_| {});

    assert_eq!(root.unwrap().fill.rows, 50 - 32);
    assert_eq!(store.to(person(0)).0, newest_first(&ids));
}

#[test]
fn search_during_a_flush_misses_nothing() {
    let store = Store::new();
    let ids = store.campaign(START, 0..10);
    let store = store.restart();
    let late = store.campaign(START, 10..19);

    let pause = || {
        assert_eq!(store.to(person(7)).0, [ids[7]]);
        assert_eq!(store.to(person(2_560)).0, [late[0]]);
    };
    store.0.flush_in_steps(&pause).unwrap();

    let root = node::Node::ROOT.read(&store.0.kv, key::period_at(START), |_| {});
    assert_eq!(root.unwrap().fill.rows, 0, "the flush moved the entries");
}

#[test]
fn messages_of_an_earlier_version_are_found_and_then_indexed() {
    let store = Store::new();
    let old = store.campaign(START, 0..19);
    let store = store.restart();
    let of_0_2 = store.campaign(START + WEEK, 0..19);
    let mut store = store.restart_after_0_2();
    let new = store.campaign(START + WEEK * 2, 0..1);
    let expected = [new[7], of_0_2[7], old[7]];

    let mut steps = 0;
    while store.0.can_backfill() {
        assert_eq!(store.to(person(7)).0, expected, "after {steps} steps");
        store.0.backfill_step().unwrap();
        store = store.restart();
        steps += 1;
    }

    // Five steps for the 19 blocks of each period, and one that finds its end.
    assert_eq!(steps, 12);
    assert_eq!(store.to(person(7)), (expected.to_vec(), 17));
}

#[test]
fn failed_backfill_step_is_repeated() {
    let store = Store::new();
    let ids = store.campaign(START, 0..2);
    let store = store.restart_after_0_2();
    let chunks = std::mem::take(&mut *store.0.kv.chunks.lock());

    assert_eq!(store.0.backfill_step(), Err(StoreError::Closed));
    *store.0.kv.chunks.lock() = chunks;
    store.finish_backfill();

    assert_eq!(store.to(person(7)), (vec![ids[7]], 5));
}

#[test]
fn retention_deletes_the_entries_of_a_period() {
    use zajil_model::message::lifecycle::{MessageEvent, Outcome};
    let store = Store::new();
    let (at, event) = (START, MessageEvent::Acked);
    let flushed = store.send(START, 0, "+4915100000000");
    let store = store.restart();
    let pending = store.send(START, 1, "+4915100000000");
    let kept = store.send(START + WEEK, 0, "+4915100000000");
    let outcomes = [flushed, pending].map(|id| Outcome { id, at, event });
    store.apply(Record::Outcomes(outcomes.into()));

    store.apply(Record::ApplyRetention(key::period_at(START + WEEK)));
    let store = store.restart();

    assert_eq!(store.to(person(0)).0, [kept]);
    assert_eq!(store.0.kv.periods(), [key::period_at(START + WEEK)]);
}

#[test]
fn stored_keys_and_hashes_never_change() {
    let store = Store::new();
    store.send(START, 0, "+5215512345678");
    let store = store.restart();

    let hash = Term::ClientRef("sale").hash(chunk(START, 0).account);

    let row = vec![1, 130, 130, 172, 108, 218, 143, 128, 168, 178, 187, 52];
    assert_eq!(store.index_rows(), [(b"X\x05\0\0\0\0\0".to_vec(), row)]);
    assert_eq!(hash, 4_194_204_738);
}

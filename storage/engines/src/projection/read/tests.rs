//! Tests how often a lookup of uncached messages reads the key-value store and the log.

use std::sync::atomic::{AtomicUsize, Ordering};

use zajil_model::message::Chunk;
use zajil_model::time::Timestamp;

use super::*;
use crate::codec::Record;
use crate::projection::testing::{CountingKv, START, chunk};
use crate::projection::{Budgets, Positioned};

/// Log in which the LSN of a chunk is its number.
#[derive(Debug, Default)]
struct CountingLog {
    reads: AtomicUsize,
}

impl ChunkSource for CountingLog {
    fn chunk(&self, lsn: u64, _: u32) -> Result<Arc<Chunk>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        Ok(scheduled_chunk(lsn))
    }
}

const DUE: Timestamp = Timestamp::from_seconds(1_795_400_000);

fn scheduled_chunk(number: u64) -> Arc<Chunk> {
    let mut chunk = chunk(START, number);
    for message in &mut Arc::make_mut(&mut chunk).messages {
        message.send_at = Some(DUE);
    }
    chunk
}

/// Returns a projection without caches that contains the chunks 1 to 3.
fn uncached() -> Projection<CountingKv, CountingLog> {
    let budgets = Budgets {
        hot_bytes: 0,
        body_bytes: 0,
        ..Budgets::default()
    };
    let projection = Projection::open(CountingKv::default(), CountingLog::default(), budgets);
    let projection = projection.unwrap();
    for lsn in 1..=3 {
        let (len, record) = (0, Record::Accept(scheduled_chunk(lsn)));
        let records = vec![Positioned { lsn, len, record }];
        projection.apply(records).unwrap();
    }
    projection.flush().unwrap();
    assert_eq!(projection.state.read().blocks.len(), 0);
    projection
}

fn id(number: u64, index: u64) -> MessageId {
    chunk(START, number).first.plus(index)
}

/// Returns how often a lookup reads the key-value store and the log.
fn reads(ids: &[MessageId]) -> (usize, usize) {
    let projection = uncached();
    projection.kv.reads.store(0, Ordering::Relaxed);
    let found = projection.messages(ids).unwrap();
    assert!(found.iter().all(Option::is_some));
    (
        projection.kv.reads.load(Ordering::Relaxed),
        projection.source().reads.load(Ordering::Relaxed),
    )
}

#[test]
fn more_messages_of_the_same_chunks_need_no_more_reads() {
    let alternating = |index| (1..=3).map(move |number| id(number, index));
    let few: Vec<_> = alternating(0).collect();
    let many: Vec<_> = (0..100).flat_map(alternating).collect();

    assert_eq!(reads(&few).1, 3);
    assert_eq!(reads(&many), reads(&few));
}

#[test]
fn messages_keep_the_order_of_repeated_and_unknown_ids() {
    let (unknown, last) = (id(1, 256), id(3, 255));

    let found = uncached().messages(&[last, unknown, id(1, 0), last]);

    let found = found.unwrap().into_iter();
    let ids: Vec<_> = found.map(|record| Some(record?.id())).collect();
    assert_eq!(ids, [Some(last), None, Some(id(1, 0)), Some(last)]);
}

#[test]
fn schedule_needs_few_reads_for_many_due_messages() {
    let projection = uncached();
    projection.kv.reads.store(0, Ordering::Relaxed);

    let instance = chunk(START, 1).instance;
    let (due, _) = projection.scheduled(instance, DUE, 1_000).unwrap();

    assert_eq!(due.len(), 3 * 256);
    assert_eq!(projection.source().reads.load(Ordering::Relaxed), 3);
    let reads = projection.kv.reads.load(Ordering::Relaxed);
    assert!(reads < 20, "{reads} reads");
}

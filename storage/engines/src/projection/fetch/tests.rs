//! Tests of races: a flush evicts data from memory while a log record or an export needs it.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use parking_lot::Mutex;
use zajil_model::message::Chunk;
use zajil_model::message::lifecycle::Status;
use zajil_model::time::Timestamp;
use zajil_storage::TotalsFilter;
use zajil_storage::query::{ListFilter, ListRequest};

use super::*;
use crate::codec::{MassCancel, Record};
use crate::kv::map::MapKv;
use crate::kv::{Direction, KeyRange, KvSpace, KvWrite, Visit};
use crate::projection::testing::{NoChunks, START, chunk};
use crate::projection::{Budgets, Positioned, Projection};

const WEEK: std::time::Duration = std::time::Duration::from_secs(7 * 86_400);

/// Point at which one thread waits until another one resumes it.
#[derive(Debug)]
struct Stop {
    reached: SyncSender<()>,
    resume: Receiver<()>,
}

impl Stop {
    fn wait(self) {
        // Sending fails only if the other thread panicked, which fails the test anyway.
        self.reached.send(()).ok();
        self.resume.recv().ok();
    }
}

/// Key-value store that can stop before a commit, and after a scan of keys with a given tag.
#[derive(Debug, Default)]
struct StoppingKv {
    inner: MapKv,
    commit: Mutex<Option<Stop>>,
    scan: Mutex<Option<(u8, Stop)>>,
}

impl Kv for StoppingKv {
    fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.inner.get(space, key)
    }

    fn scan(
        &self,
        space: KvSpace,
        range: &KeyRange,
        direction: Direction,
        visit: Visit<'_>,
    ) -> Result<()> {
        self.inner.scan(space, range, direction, visit)?;
        let mut armed = self.scan.lock();
        let stop = armed.take_if(|(tag, _)| range.from.first() == Some(tag));
        drop(armed);
        if let Some((_, stop)) = stop {
            stop.wait();
        }
        Ok(())
    }

    fn commit(&self, writes: Vec<KvWrite>) -> Result<()> {
        let stop = self.commit.lock().take();
        if let Some(stop) = stop {
            stop.wait();
        }
        self.inner.commit(writes)
    }

    fn periods(&self) -> Vec<u32> {
        self.inner.periods()
    }

    fn drop_period(&self, period: u32) -> Result<()> {
        self.inner.drop_period(period)
    }
}

/// Projection without a cache: it evicts data as soon as it is flushed.
struct Uncached {
    projection: Projection<StoppingKv, NoChunks>,
    lsn: u64,
}

impl Uncached {
    fn new() -> Self {
        let budgets = Budgets {
            hot_bytes: 0,
            idle_heads: 0,
            ..Budgets::default()
        };
        let projection = Projection::open(StoppingKv::default(), NoChunks, budgets).unwrap();
        Self { projection, lsn: 0 }
    }

    fn apply(&mut self, record: Record) {
        self.lsn += 1;
        let records = vec![Positioned {
            lsn: self.lsn,
            len: 0,
            record,
        }];
        self.projection.apply(records).unwrap();
    }

    fn accepted(&mut self, at: Timestamp) -> Arc<Chunk> {
        let chunk = chunk(at, 0);
        self.apply(Record::Accept(Arc::clone(&chunk)));
        chunk
    }

    fn settled(&mut self, at: Timestamp) -> Arc<Chunk> {
        let chunk = self.accepted(at);
        self.apply(cancel(&chunk));
        self.apply(Record::ApplyCancel(chunk.instance));
        assert!(self.projection.cancels_applied());
        chunk
    }

    /// Applies a record during a flush that covers all earlier records.
    fn apply_around_a_flush(&mut self, tag: u8, record: Record) {
        self.lsn += 1;
        let (lsn, len) = (self.lsn, 0);
        let records = vec![Positioned { lsn, len, record }];
        self.during_a_flush(tag, |projection| drop(projection.apply(records).unwrap()));
    }

    /// Calls `work` during a flush. The flush ends, and its data is evicted, right after the first
    /// scan of keys with the given tag.
    fn during_a_flush<T>(
        &self,
        tag: u8,
        work: impl FnOnce(&Projection<StoppingKv, NoChunks>) -> T,
    ) -> T {
        let (reached, committing) = sync_channel(1);
        let (scanned, resume) = sync_channel(1);
        *self.projection.kv.commit.lock() = Some(Stop { reached, resume });
        let (flushed, resume) = sync_channel(1);
        let reached = scanned;
        *self.projection.kv.scan.lock() = Some((tag, Stop { reached, resume }));
        let projection = &self.projection;
        std::thread::scope(|threads| {
            threads.spawn(move || {
                projection.flush().unwrap();
                flushed.send(()).ok();
            });
            committing.recv().unwrap();
            let done = work(projection);
            let missed = projection.kv.scan.lock().take();
            assert!(missed.is_none(), "nothing with that tag is scanned");
            done
        })
    }
}

fn cancel(chunk: &Chunk) -> Record {
    Record::CancelAll(MassCancel {
        account: chunk.account,
        instance: chunk.instance,
        queue: None,
        last: chunk.last(),
        at: chunk.created_at,
        discards: false,
    })
}

#[test]
fn mass_cancel_counts_days_that_a_flush_evicts() {
    let mut uncached = Uncached::new();
    let chunk = uncached.accepted(START);

    uncached.apply_around_a_flush(b'T', cancel(&chunk));

    let filter = TotalsFilter {
        instances: vec![chunk.instance],
        ..TotalsFilter::default()
    };
    let totals = uncached.projection.totals(&filter).unwrap();
    assert_eq!(totals.of(Status::Cancelled), 256);
    assert_eq!(totals.of(Status::Pending), 0);
}

#[test]
fn flush_keeps_queues_with_new_messages() {
    let mut uncached = Uncached::new();
    let old = uncached.settled(START);
    uncached.projection.flush().unwrap();
    let new = uncached.settled(START + WEEK * 2);

    let below = key::period_of(old.first) + 1;
    uncached.apply_around_a_flush(b'Q', Record::ApplyRetention(below));
    uncached.projection.flush().unwrap();

    let request = ListRequest {
        filter: ListFilter {
            instances: vec![new.instance],
            ..ListFilter::default()
        },
        before: None,
        skip: 0,
        limit: 300,
    };
    let listed = uncached.projection.list(&request).unwrap().messages;
    assert_eq!(listed.len(), 256);
    assert_eq!(listed[0].id(), new.last());
}

#[test]
fn export_contains_queues_that_a_flush_evicts() {
    let mut uncached = Uncached::new();
    uncached.settled(START);

    let queues = uncached.during_a_flush(b'Q', |projection| projection.queues().unwrap());

    assert_eq!(queues.len(), 1);
}

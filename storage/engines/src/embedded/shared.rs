//! Shared state of the threads of the embedded store: projection, failure and flush requests.

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use zajil_model::message::Chunk;
use zajil_model::time::Clock;
use zajil_storage::{FeedSignals, Result, StoreError, metrics};

use super::disk_space::{Demand, SpaceMonitor};
use super::fjall_kv::FjallKv;
use super::log::{Failpoints, FileLog, Lsn};
use super::{EmbeddedConfig, OnStoreFailed};
use crate::codec::{self, Record};
use crate::projection::Projection;
use crate::projection::chunk_cache::ChunkSource;

/// Size of the rows that are written at once while the disk has no room for a whole flush. The
/// smallest disks can spare this, and it takes few syncs to write the whole reserve of the log.
pub(super) const PIECE_BYTES: usize = 1 << 20;

/// Reads chunks from the log.
#[derive(Debug, Default)]
pub(super) struct LogChunkSource {
    /// Set when the log is open. Before that, nothing reads chunks.
    log: OnceLock<Arc<FileLog>>,
}

impl LogChunkSource {
    pub(super) fn open(&self, log: Arc<FileLog>) {
        self.log.get_or_init(|| log);
    }

    pub(super) fn log(&self) -> Result<&Arc<FileLog>> {
        self.log.get().ok_or(StoreError::Closed)
    }
}

impl ChunkSource for LogChunkSource {
    fn chunk(&self, lsn: u64, len: u32) -> Result<Arc<Chunk>> {
        let payload = self.log()?.read(Lsn(lsn), len as usize);
        match codec::decode(&payload.map_err(|error| StoreError::from(&error))?)? {
            (_, Record::Accept(chunk)) => Ok(chunk),
            _ => Err(StoreError::corrupt("log", format!("no chunk at {lsn}"))),
        }
    }
}

impl Projection<FjallKv, LogChunkSource> {
    /// Returns the space that a flush of everything at once needs.
    pub(super) fn demand(&self) -> Demand {
        self.kv().demand(self.unflushed_bytes() as u64)
    }

    /// Returns the space that is needed if the rows are written ahead, piece by piece.
    pub(super) fn least_demand(&self) -> Demand {
        let later_rows = self.unflushed_row_bytes().saturating_sub(PIECE_BYTES);
        let at_once = self.unflushed_bytes().saturating_sub(later_rows);
        self.kv().demand(at_once as u64)
    }
}

#[derive(derive_more::Debug)]
#[debug("StoreInner(failure: {:?})", failure.get())]
pub(super) struct StoreInner {
    pub(super) projection: Arc<Projection<FjallKv, LogChunkSource>>,
    pub(super) clock: Arc<dyn Clock>,
    /// Log position (LSN) of the last record in the projection.
    pub(super) applied: AtomicU64,
    /// Number of groups that wait for the projector.
    pub(super) unapplied: AtomicUsize,
    pub(super) flusher: Flusher,
    pub(super) space_monitor: Arc<SpaceMonitor>,
    pub(super) feed_signals: FeedSignals,
    closed: AtomicBool,
    failure: OnceLock<String>,
    on_fatal: OnStoreFailed,
    failpoints: Failpoints,
}

/// Reports the step `name`, at which a crash test may inject an error.
pub(super) fn hit(failpoints: &Failpoints, name: &'static str) -> Result<()> {
    failpoints.hit(name).map_err(failed(name))
}

/// Returns the conversion of an error of `operation`, for `map_err`.
pub(super) fn failed<E: fmt::Display>(operation: &'static str) -> impl FnOnce(E) -> StoreError {
    move |error| StoreError::io(operation, error)
}

impl StoreInner {
    pub(super) fn new(
        projection: Projection<FjallKv, LogChunkSource>,
        space_monitor: Arc<SpaceMonitor>,
        config: &EmbeddedConfig,
    ) -> Self {
        Self {
            applied: AtomicU64::new(projection.position().0),
            projection: Arc::new(projection),
            clock: Arc::clone(&config.clock),
            unapplied: AtomicUsize::new(0),
            flusher: Flusher::default(),
            space_monitor,
            feed_signals: FeedSignals::default(),
            closed: AtomicBool::new(false),
            failure: OnceLock::new(),
            on_fatal: Arc::clone(&config.on_fatal),
            failpoints: config.failpoints.clone(),
        }
    }

    pub(super) fn step(&self, name: &'static str) -> Result<()> {
        hit(&self.failpoints, name)
    }

    pub(super) fn log(&self) -> Result<&Arc<FileLog>> {
        self.projection.source().log()
    }

    /// Reason of the failure, if the store has failed.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Makes all later calls fail.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Release);
    }

    /// Returns an error if the store has failed or is closed.
    pub(super) fn check(&self) -> Result<()> {
        if self.failure.get().is_some() || self.closed.load(Ordering::Acquire) {
            return Err(StoreError::Closed);
        }
        Ok(())
    }

    /// Marks the store as permanently failed. The process has to restart and replay the log.
    pub(super) fn fail(&self, operation: &'static str, error: &StoreError) {
        metrics::failed(operation, error);
        let reason = format!("cannot {operation}: {error}");
        if self.failure.set(reason.clone()).is_ok() {
            tracing::error!(%error, operation, "the store failed for good");
            (self.on_fatal)(&reason);
        }
    }
}

/// Wakes and stops the flush thread, and lets it pause between the steps of a flush.
#[derive(Debug, Default)]
pub(super) struct Flusher {
    state: Mutex<FlusherState>,
    changed: Condvar,
    /// Number of callers that wait for the end of a running flush.
    waiting: AtomicUsize,
}

#[derive(Debug, Default)]
struct FlusherState {
    is_due: bool,
    is_stopped: bool,
}

impl Flusher {
    pub(super) fn wake(&self) {
        self.state.lock().is_due = true;
        self.changed.notify_one();
    }

    pub(super) fn stop(&self) {
        self.state.lock().is_stopped = true;
        self.changed.notify_one();
    }

    /// Waits until a flush is due. Returns false if the thread has to end.
    pub(super) fn wait(&self, at_most: Duration) -> bool {
        let mut state = self.state.lock();
        if !state.is_due && !state.is_stopped {
            // A spurious wakeup causes an early flush, which is harmless.
            self.changed.wait_for(&mut state, at_most);
        }
        state.is_due = false;
        !state.is_stopped
    }

    /// Pauses between two steps of a flush. Returns at once if a caller waits for the flush, if the
    /// next flush is due, or if the thread has to end.
    pub(super) fn pause(&self, at_most: Duration) {
        let mut state = self.state.lock();
        if !state.is_due && !state.is_stopped && self.waiting.load(Ordering::Acquire) == 0 {
            self.changed.wait_for(&mut state, at_most);
        }
    }

    /// Calls `work`, which waits for the end of a running flush. Meanwhile, that flush does not
    /// pause.
    pub(super) fn without_pauses<T>(&self, work: impl FnOnce() -> T) -> T {
        self.waiting.fetch_add(1, Ordering::AcqRel);
        let done = work();
        self.waiting.fetch_sub(1, Ordering::AcqRel);
        done
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn flush_does_not_rest_while_something_waits_for_it() {
        let (done, is_done) = channel();
        std::thread::spawn(move || {
            let (flusher, hour) = (Flusher::default(), Duration::from_secs(3_600));
            flusher.without_pauses(|| flusher.pause(hour));
            flusher.wake();
            flusher.pause(hour);
            // The next flush begins.
            flusher.wait(hour);
            flusher.stop();
            flusher.pause(hour);
            done.send(())
        });

        let ended = is_done.recv_timeout(Duration::from_secs(20));

        assert!(ended.is_ok(), "it pauses");
    }
}

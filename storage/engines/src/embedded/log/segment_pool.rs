//! Preallocates log segments, so that a write neither waits for disk space nor runs out of it.
//!
//! The same thread deletes retired segments. They are not reused, because their files would keep
//! messages past their retention.

use std::collections::VecDeque;
use std::fs::{self, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::buffer::AlignedBuffer;
use super::failure_latch::FailureLatch;
use super::segment::{
    LogIo, PREPARING, Segment, SegmentHeader, WriteMode, segment_name, sync_names,
};
use super::{AppendClass, Failpoints, LogError};

/// Number of segments that are kept ready: the next one and the reserve.
pub(super) const READY_SEGMENTS: usize = 2;

/// Number of ready segments that new messages cannot use. When the disk is full, outcomes are
/// written there. A segment of 64 MiB has space for about a million outcomes.
const RESERVED_SEGMENTS: usize = 1;

/// Number of zeros that one write adds to a new segment. Such a write delays a concurrent sync by
/// less than 1 ms.
const FILL_BYTES: usize = 256 << 10;

/// Number of zeros to write for each appended byte, so that the next segment is ready when the
/// current one is half full.
const FILL_RATIO: u64 = 2;

/// Pause after each write of zeros at low load. Limits these writes to 16 MiB/s.
const FILL_PAUSE: Duration = Duration::from_millis(16);

/// Pause after each write of zeros when the next segment is late. Limits these writes to 256 MiB/s.
/// With a pause of 4 ms, new messages had to wait up to 450 ms for a segment; with 2 ms, none had
/// to wait.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(1);

/// Interval between attempts to prepare a segment while the disk is full.
const DISK_FULL_RETRY: Duration = Duration::from_secs(1);

/// Retired files are deleted in steps. This is the number of bytes by which a step shortens a file.
const TRUNCATE_BYTES: u64 = 1 << 20;
/// Pause between two steps of the deletion of a retired file.
const TRUNCATE_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct SegmentPlan {
    pub(super) dir: PathBuf,
    pub(super) segment_bytes: u64,
    pub(super) store: u64,
    pub(super) write_mode: WriteMode,
    pub(super) io: Arc<dyn LogIo>,
    pub(super) failpoints: Failpoints,
}

/// Pool of segments that are ready for use.
#[derive(Debug)]
pub(super) struct SegmentPool {
    plan: SegmentPlan,
    failure: Arc<FailureLatch>,
    state: Mutex<PoolState>,
    changed: Condvar,
    appended: AtomicU64,
    /// Whether the last attempt found the disk full. Changes only while `state` is locked.
    no_space: AtomicBool,
}

#[derive(Debug)]
struct PoolState {
    ready: VecDeque<Segment>,
    /// Files to delete.
    retired: VecDeque<PathBuf>,
    /// Number of the next segment to prepare.
    next: u64,
    /// Whether the writer waits for a segment. If so, filling does not pause.
    awaited: bool,
    stopped: bool,
}

impl SegmentPool {
    pub(super) fn new(
        plan: SegmentPlan,
        failure: Arc<FailureLatch>,
        ready: VecDeque<Segment>,
        retired: Vec<PathBuf>,
        next: u64,
    ) -> Self {
        let state = PoolState {
            ready,
            retired: retired.into(),
            next,
            awaited: false,
            stopped: false,
        };
        let (state, changed) = (Mutex::new(state), Condvar::new());
        Self {
            plan,
            failure,
            state,
            changed,
            appended: AtomicU64::new(0),
            no_space: AtomicBool::new(false),
        }
    }

    /// Failure of the log, shared with the writer.
    pub(super) fn failure(&self) -> Arc<FailureLatch> {
        self.failure.clone()
    }

    /// Takes the next segment. Waits until one is ready, unless the disk is full.
    pub(super) fn take(&self, class: AppendClass) -> Result<Segment, LogError> {
        let kept = if class == AppendClass::Accept {
            RESERVED_SEGMENTS
        } else {
            0
        };
        let mut state = self.state.lock();
        loop {
            self.failure.check()?;
            if state.ready.len() > kept {
                let segment = state.ready.pop_front().expect("one is there");
                state.awaited = false;
                drop(state);
                self.changed.notify_all();
                return Ok(segment);
            }
            if self.full() {
                return Err(LogError::Full);
            }
            if state.stopped {
                return Err(LogError::Failed("the store was closed".into()));
            }
            state.awaited = true;
            self.changed.wait(&mut state);
        }
    }

    /// Whether new messages are refused because the disk is full.
    pub(super) fn full(&self) -> bool {
        self.no_space.load(Ordering::Acquire)
    }

    /// Returns the number of ready segments if the disk has room for no more.
    pub(super) fn last_segments(&self) -> Option<u64> {
        self.full().then(|| self.state.lock().ready.len() as u64)
    }

    /// Queues the files of retired segments for deletion.
    pub(super) fn delete(&self, files: Vec<PathBuf>) {
        self.state.lock().retired.extend(files);
        self.changed.notify_all();
    }

    /// Reports appended bytes, so that filling stays ahead of them.
    pub(super) fn appended(&self, bytes: u64) {
        self.appended.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn stop(&self) {
        self.state.lock().stopped = true;
        self.changed.notify_all();
    }

    /// Keeps [`READY_SEGMENTS`] segments ready until the pool is stopped.
    pub(super) fn run(&self) {
        while let Some(job) = self.next_job() {
            let done = match job {
                PoolJob::Prepare(number) => self.prepare_one(number),
                PoolJob::Shorten(file) => self.shorten(&file),
            };
            if let Err(error) = done {
                // Any error other than a full disk is permanent.
                self.failure.fail(&error);
                self.stop();
            }
        }
    }

    fn next_job(&self) -> Option<PoolJob> {
        let mut state = self.state.lock();
        loop {
            if state.stopped || self.failure.check().is_err() {
                return None;
            }
            if state.ready.len() < READY_SEGMENTS {
                return Some(PoolJob::Prepare(state.next));
            }
            if let Some(file) = state.retired.pop_front() {
                return Some(PoolJob::Shorten(file));
            }
            self.changed.wait(&mut state);
        }
    }

    fn prepare_one(&self, number: u64) -> Result<(), LogError> {
        let prepared = self.prepare(number);
        let mut state = self.state.lock();
        match prepared {
            Ok(Some(segment)) => {
                state.ready.push_back(segment);
                state.next = number + 1;
                if self.no_space.swap(false, Ordering::AcqRel) {
                    tracing::info!("disk space for the log is available again");
                }
            }
            Ok(None) => {}
            Err(error) if error.is_no_space() => {
                if let Some(file) = state.retired.pop_front() {
                    drop(state);
                    return fs::remove_file(&file).map_err(LogError::io("remove", &file));
                }
                if !self.no_space.swap(true, Ordering::AcqRel) {
                    tracing::warn!(%error, "no space for the next segment of the log");
                }
                self.changed.notify_all();
                self.changed.wait_for(&mut state, DISK_FULL_RETRY);
            }
            Err(error) => return Err(error),
        }
        drop(state);
        self.changed.notify_all();
        Ok(())
    }

    /// Creates segment `number`. Returns `None` if the pool was stopped meanwhile; the next attempt
    /// continues with the filled part.
    pub(super) fn prepare(&self, number: u64) -> Result<Option<Segment>, LogError> {
        let plan = &self.plan;
        let source = &plan.dir.join(PREPARING);
        let file = plan
            .write_mode
            .open(source)
            .map_err(LogError::io("open", source))?;
        if !self.fill(&file, source)? {
            return Ok(None);
        }
        let (segment_bytes, store, salt) = (plan.segment_bytes, plan.store, random());
        let header = SegmentHeader {
            number,
            segment_bytes,
            store,
            salt,
        };
        plan.io
            .write(&file, header.page().as_slice(), 0)
            .map_err(LogError::io("write the header of", source))?;
        self.sync(&file, source)?;
        let point = plan.failpoints.hit(Failpoints::SEGMENT_PREPARED);
        point.map_err(LogError::io("prepare", source))?;
        let path = plan.dir.join(segment_name(number));
        fs::rename(source, &path).map_err(LogError::io("rename", source))?;
        sync_names(&plan.dir)?;
        Ok(Some(Segment { header, path, file }))
    }

    /// Fills a file with zeros up to the size of a segment, so that the file system allocates its
    /// blocks now. If they were allocated during appends, each sync would also have to write the
    /// journal of the file system. Uses small pieces, because a large write delays concurrent
    /// syncs. Returns false if the pool was stopped meanwhile.
    fn fill(&self, file: &fs::File, path: &Path) -> Result<bool, LogError> {
        let plan = &self.plan;
        let length = file
            .metadata()
            .map_err(LogError::io("read the size of", path))?
            .len();
        if length > plan.segment_bytes {
            file.set_len(plan.segment_bytes)
                .map_err(LogError::io("shorten", path))?;
        }
        let zeros = AlignedBuffer::zeros(FILL_BYTES);
        let begun = self.appended.load(Ordering::Relaxed);
        let (mut at, mut filled) = (length, 0);
        if at < plan.segment_bytes {
            // The last piece may be incomplete.
            at -= at % FILL_BYTES as u64;
        }
        while at < plan.segment_bytes {
            let piece = &zeros.as_slice()[..FILL_BYTES.min((plan.segment_bytes - at) as usize)];
            plan.io
                .fill(file, piece, at)
                .map_err(LogError::io("fill", path))?;
            self.sync(file, path)?;
            at += piece.len() as u64;
            filled += piece.len() as u64;
            if !self.pause(filled, begun) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn sync(&self, file: &fs::File, path: &Path) -> Result<(), LogError> {
        if self.plan.write_mode.direct {
            return Ok(());
        }
        self.plan.io.sync(file).map_err(LogError::io("sync", path))
    }

    /// Pauses after a write of zeros, so that the disk has time for appends. Returns false if the
    /// pool was stopped.
    fn pause(&self, filled: u64, begun: u64) -> bool {
        let mut state = self.state.lock();
        if state.stopped {
            return false;
        }
        if !state.ready.is_empty() && !state.awaited {
            let appended = self.appended.load(Ordering::Relaxed) - begun;
            let pause = if filled < FILL_RATIO * appended {
                CATCH_UP_PAUSE
            } else {
                FILL_PAUSE
            };
            self.changed.wait_for(&mut state, pause);
        }
        !state.stopped
    }

    /// Deletes a retired file in steps, because deleting a whole one stalls commits for 100 ms on
    /// some disks. Stops early if a new segment has to be prepared.
    fn shorten(&self, path: &Path) -> Result<(), LogError> {
        let refused = |operation| LogError::io(operation, path);
        let file = OpenOptions::new()
            .write(true)
            .open(path)
            .map_err(refused("open"))?;
        let mut length = file.metadata().map_err(refused("read the size of"))?.len();
        while length > 0 {
            let mut state = self.state.lock();
            if state.stopped || state.ready.len() < READY_SEGMENTS {
                state.retired.push_front(path.to_owned());
                return Ok(());
            }
            self.changed.wait_for(&mut state, TRUNCATE_PAUSE);
            drop(state);
            length = length.saturating_sub(TRUNCATE_BYTES);
            file.set_len(length).map_err(refused("shorten"))?;
        }
        fs::remove_file(path).map_err(refused("remove"))
    }
}

enum PoolJob {
    Prepare(u64),
    Shorten(PathBuf),
}

/// Returns a random salt. Most likely, no earlier use of a file had the same one.
pub(super) fn random() -> u64 {
    RandomState::new().hash_one(0).max(1)
}

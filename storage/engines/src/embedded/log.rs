//! File log: an append-only sequence of records in segments of a fixed size.
//!
//! ```text
//! push ─► committer ─► group ─► write + sync ─► stage.durable        one thread
//!            (queue)     └ next segment ◄─ segment pool              one thread
//! read ─────────────────────────────► files, through the page cache  any thread
//! ```

use std::collections::VecDeque;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;

use bytes::Bytes;
use parking_lot::Mutex;

mod buffer;
mod committer;
mod config;
mod error;
mod failure_latch;
mod reader;
mod record;
mod recovery;
mod segment;
mod segment_pool;
mod writer;

pub use committer::{
    AppendClass, CommitItem, CommitStage, Committer, GROUP_BYTES, OTHER_QUEUE_FACTOR, PushError,
    QUEUE_BYTES, QUEUE_ITEMS,
};
pub use config::{Failpoints, GroupWritten, LogConfig, OnFatal, OnGroup};
pub use error::LogError;
pub use record::RECORD_OVERHEAD;
pub(super) use recovery::LogCheck;
pub use recovery::ReplayError;
pub(super) use segment::segment_name;
pub use segment::{Disk, LogIo};
pub use writer::Group;

use failure_latch::FailureLatch;
use reader::SegmentReader;
use segment::{FIRST, FIRST_NUMBER, LogFiles, Segment, SegmentHeader, WriteMode};
use segment_pool::{SegmentPlan, SegmentPool};
use writer::GroupWriter;

/// Size of a segment in bytes. Large enough that a segment lasts a second at a million messages per
/// second. Small enough that old data is deleted in small steps: at usual load, a retention period
/// has hundreds of segments.
pub const SEGMENT_BYTES: u64 = 64 << 20;

/// Size of a segment on a small disk. It still holds the largest record.
const SMALL_SEGMENT_BYTES: u64 = 32 << 20;

/// Size below which a disk is small. A full disk uses up three segments, and the log then needs two
/// more before it accepts messages. With the usual size, that would be most of a disk of 400 MB.
const SMALL_DISK_BYTES: u64 = 1 << 30;

/// Returns the size of the segments of the log in `dir`, or for a new log the size that suits a
/// disk of `disk_bytes`.
pub(super) fn usual_segment_bytes(dir: &std::path::Path, disk_bytes: u64) -> Result<u64, LogError> {
    let is_small = match LogFiles::read(dir)?.segments.first() {
        // If the file cannot be read, opening the log reports that.
        Some(first) => std::fs::metadata(dir.join(segment_name(*first)))
            .is_ok_and(|file| file.len() == SMALL_SEGMENT_BYTES),
        None => disk_bytes < SMALL_DISK_BYTES,
    };
    Ok(if is_small {
        SMALL_SEGMENT_BYTES
    } else {
        SEGMENT_BYTES
    })
}

/// Maximum payload of a record in bytes: a quarter of a segment. If a record does not fit into the
/// rest of a segment, that rest stays unused. With this limit, the unused rest is small.
pub const MAX_RECORD_BYTES: usize = 16 << 20;

/// Position in the log: segment number times segment size, plus the offset in the segment. Grows
/// with every record and is never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lsn(pub u64);

impl Lsn {
    /// Lower than the position of every record.
    pub const ZERO: Self = Self(0);
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Result of opening a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// Number of replayed records.
    pub records: u64,
    /// Position of the last record that was read, replayed or not; zero if there was none.
    pub last: Lsn,
    /// Size of an interrupted group that was cut off, in bytes.
    pub torn_bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogState {
    Ready,
    /// New messages are refused because the disk is full. Recovers automatically.
    Full,
    /// Failed permanently.
    Failed,
}

#[derive(Clone, Copy, Debug)]
pub struct NewRecord<'a> {
    /// Type of the record, defined by the caller.
    pub kind: u8,
    pub payload: &'a [u8],
    /// Decides what happens to the record when the disk is full.
    pub class: AppendClass,
}

/// An open file log. Any thread may read. Groups are written one at a time.
///
/// - A group is stored completely or not at all. If a crash interrupts the last group, the next
///   open cuts it off.
/// - Damage in the middle is never mistaken for the end of the log: if another group follows a
///   damaged one, the log does not open.
/// - Versions before 0.3 reused segment files. Old data in such a file is never valid: every
///   checksum begins with a salt that changes with each use of the file.
/// - A full disk is detected while a segment is prepared, never in the middle of a group. Then new
///   messages are refused, and outcomes go to a reserved segment.
/// - After a failed write or sync, nothing more is written, and the process has to end.
#[derive(Debug)]
pub struct FileLog {
    config: LogConfig,
    write_mode: WriteMode,
    failure: Arc<FailureLatch>,
    pool: Arc<SegmentPool>,
    writer: Mutex<GroupWriter>,
    reader: SegmentReader,
    end: AtomicU64,
    /// Number of the oldest segment. Locked while segments are retired.
    oldest: Mutex<u64>,
    groups: AtomicU64,
    pool_thread: Option<JoinHandle<()>>,
}

impl FileLog {
    /// Opens or creates the log in `config.dir` and passes every record from `start` on to
    /// `on_record`, in order: position, kind and payload. `start` is a position that
    /// [`Group::commit`] or [`FileLog::end`] returned, or [`Lsn::ZERO`] for the oldest record. The
    /// caller must ensure that no other process uses the directory.
    ///
    /// # Errors
    /// [`LogError::Corrupt`] if there is damage before a valid group, [`LogError::Missing`] if the
    /// log does not contain `start`, [`LogError::Refused`] if `on_record` fails, and
    /// [`LogError::Io`].
    pub fn open(
        config: LogConfig,
        start: Lsn,
        on_record: impl FnMut(Lsn, u8, &[u8]) -> Result<(), ReplayError>,
    ) -> Result<(Self, Recovery), LogError> {
        let log_files = LogFiles::read(&config.dir)?;
        let write_mode = if config.direct {
            WriteMode::probe(&config.dir)?
        } else {
            WriteMode::BUFFERED
        };
        let mut opener = LogOpener {
            config,
            write_mode,
            retired: log_files.retired,
        };
        if log_files.segments.is_empty() {
            return opener.begin(start);
        }
        let (dir, size) = (&opener.config.dir, opener.config.segment_bytes);
        let tail = recovery::recover(dir, size, &log_files.segments, start, on_record)?;
        let last = *log_files.segments.last().expect("the list is not empty");
        let ready = tail.ready.iter().map(|header| opener.segment(*header));
        let ready = ready.collect::<Result<VecDeque<_>, _>>()?;
        let pool = opener.pool(tail.segment.store, ready, last + 1);
        let segment = opener.segment(tail.segment)?;
        let writer = GroupWriter::new(segment, tail.offset, tail.next_group, tail.next_record);
        let log = opener.start(pool, writer, log_files.segments[0])?;
        Ok((log, tail.recovery))
    }

    /// Begins a group with space for `bytes`: the payloads, and [`RECORD_OVERHEAD`] for each
    /// record. Waits while another group exists.
    ///
    /// # Errors
    /// [`LogError::Full`] if there is no space for this class, [`LogError::TooLarge`] if no group
    /// can hold so much, and [`LogError::Failed`] if the log has failed.
    pub fn group(&self, bytes: usize, class: AppendClass) -> Result<Group<'_>, LogError> {
        Group::begin(self, bytes, class)
    }

    /// Writes records as one group, waits until it is durable, and returns their positions. A
    /// single [`AppendClass::Accept`] record gives the whole group this class.
    ///
    /// # Errors
    /// See [`FileLog::group`] and [`Group::commit`].
    pub fn write_group(&self, records: &[NewRecord<'_>]) -> Result<Vec<Lsn>, LogError> {
        let bytes = records
            .iter()
            .map(|record| record.payload.len() + RECORD_OVERHEAD)
            .sum();
        let mut classes = records.iter().map(|record| record.class);
        let accept = classes.find(|class| *class == AppendClass::Accept);
        let mut group = self.group(bytes, accept.unwrap_or(AppendClass::Other))?;
        let positions = records
            .iter()
            .map(|record| group.push(record.kind, record.payload))
            .collect::<Result<_, _>>()?;
        group.commit()?;
        Ok(positions)
    }

    /// Maximum size of all records of a group, in bytes.
    pub fn group_limit(&self) -> usize {
        writer::group_limit(self.config.segment_bytes)
    }

    /// Reads the payload of `len` bytes of the durable record at `lsn`.
    ///
    /// # Errors
    /// [`LogError::Missing`] if the record was retired or is not durable yet, [`LogError::Corrupt`]
    /// if it is damaged, and [`LogError::Io`].
    pub fn read(&self, lsn: Lsn, len: usize) -> Result<Bytes, LogError> {
        if lsn < self.oldest() || lsn >= self.end() {
            return Err(LogError::Missing(lsn));
        }
        // If the segment was retired during the read, it may be deleted. That is not damage.
        self.reader.read(lsn, len).map_err(|error| match error {
            _ if lsn < self.oldest() => LogError::Missing(lsn),
            error => error,
        })
    }

    /// Releases the segments below `below`, except the one with the last group, and returns their
    /// number. Their files are deleted in the background. The log can no longer be opened from a
    /// position below `below`.
    ///
    /// # Errors
    /// [`LogError::Io`]. Segments that were not released stay in the log.
    pub fn retire(&self, below: Lsn) -> Result<u64, LogError> {
        let size = self.config.segment_bytes;
        let end = (below.0 / size).min(self.end().0 / size);
        let mut oldest = self.oldest.lock();
        let first = *oldest;
        let mut files = Vec::new();
        while *oldest < end {
            let path = self.config.dir.join(segment_name(*oldest));
            let retired = self.config.dir.join(segment::retired_name(*oldest));
            std::fs::rename(&path, &retired).map_err(LogError::io("retire", &path))?;
            files.push(retired);
            *oldest += 1;
        }
        let count = *oldest - first;
        self.reader.close_below(*oldest);
        drop(oldest);
        if count > 0 {
            segment::sync_names(&self.config.dir)?;
            self.pool.delete(files);
        }
        Ok(count)
    }

    /// Lets the next group begin a new segment, so that the current one can be retired some day.
    /// Does nothing while the disk is full.
    pub fn end_segment(&self) {
        let mut writer = self.writer.lock();
        if writer.offset > FIRST && !self.pool.full() {
            writer.offset = self.config.segment_bytes;
        }
    }

    /// Marks the log as permanently failed, like a failed write.
    pub fn fail(&self, reason: &str) {
        self.failure.fail(&LogError::Failed(reason.to_owned()));
    }

    pub fn state(&self) -> LogState {
        match self.failure.check() {
            Err(_) => LogState::Failed,
            Ok(()) if self.pool.full() => LogState::Full,
            Ok(()) => LogState::Ready,
        }
    }

    /// Returns how much can still be written, or `None` while the log can grow.
    pub fn bytes_left(&self) -> Option<u64> {
        let size = self.config.segment_bytes;
        Some((self.pool.last_segments()? + 1) * size - self.end().0 % size)
    }

    /// Disk space for the segments that the log is waiting for.
    pub fn bytes_wanted(&self) -> u64 {
        let wanted = segment_pool::READY_SEGMENTS as u64;
        wanted.saturating_sub(self.pool.last_segments().unwrap_or(wanted)) * self.segment_bytes()
    }

    /// Position before the oldest record.
    pub fn oldest(&self) -> Lsn {
        Lsn(*self.oldest.lock() * self.config.segment_bytes + FIRST)
    }

    /// Position after the last durable record.
    pub fn end(&self) -> Lsn {
        Lsn(self.end.load(Ordering::Acquire))
    }

    /// Size from the oldest record to the end, in bytes.
    pub fn bytes(&self) -> u64 {
        self.end().0 - self.oldest().0
    }

    /// Number of segments with records, including the current one.
    pub fn segments(&self) -> u64 {
        self.end().0 / self.config.segment_bytes - *self.oldest.lock() + 1
    }

    pub fn segment_bytes(&self) -> u64 {
        self.config.segment_bytes
    }

    /// Number of groups written since the log was opened.
    pub fn groups(&self) -> u64 {
        self.groups.load(Ordering::Relaxed)
    }

    pub fn dir(&self) -> &Path {
        &self.config.dir
    }

    fn hit(&self, name: &'static str, writer: &GroupWriter) -> Result<(), LogError> {
        let point = self.config.failpoints.hit(name);
        point.map_err(LogError::io(name, &writer.segment.path))
    }
}

impl Drop for FileLog {
    fn drop(&mut self) {
        self.pool.stop();
        if let Some(Err(_panic)) = self.pool_thread.take().map(JoinHandle::join) {
            tracing::error!("the thread that prepares segments panicked");
        }
    }
}

struct LogOpener {
    config: LogConfig,
    write_mode: WriteMode,
    retired: Vec<PathBuf>,
}

impl LogOpener {
    /// Creates a log in an empty directory.
    fn begin(mut self, start: Lsn) -> Result<(FileLog, Recovery), LogError> {
        if start != Lsn::ZERO {
            return Err(LogError::Missing(start));
        }
        let number = FIRST_NUMBER + self.config.min_lsn.0.div_ceil(self.config.segment_bytes);
        let pool = self.pool(segment_pool::random(), VecDeque::new(), number + 1);
        let segment = pool.prepare(number)?.expect("nobody stops it yet");
        let writer = GroupWriter::new(segment, FIRST, 0, 0);
        Ok((self.start(pool, writer, number)?, Recovery::default()))
    }

    fn segment(&self, header: SegmentHeader) -> Result<Segment, LogError> {
        let path = self.config.dir.join(segment_name(header.number));
        let file = self
            .write_mode
            .open(&path)
            .map_err(LogError::io("open", &path))?;
        Ok(Segment { header, path, file })
    }

    fn pool(&mut self, store: u64, ready: VecDeque<Segment>, next: u64) -> SegmentPool {
        let plan = SegmentPlan {
            dir: self.config.dir.clone(),
            segment_bytes: self.config.segment_bytes,
            store,
            write_mode: self.write_mode,
            io: self.config.io.clone(),
            failpoints: self.config.failpoints.clone(),
        };
        let failure = Arc::new(FailureLatch::new(self.config.on_fatal.clone()));
        SegmentPool::new(
            plan,
            failure,
            ready,
            std::mem::take(&mut self.retired),
            next,
        )
    }

    fn start(
        self,
        pool: SegmentPool,
        writer: GroupWriter,
        oldest: u64,
    ) -> Result<FileLog, LogError> {
        let pool = Arc::new(pool);
        let preparing = pool.clone();
        let pool_thread = std::thread::Builder::new()
            .name("log-prepare".into())
            .spawn(move || preparing.run())
            .map_err(LogError::io("start the preparer of", &self.config.dir))?;
        let end = writer.segment.header.lsn(writer.offset);
        Ok(FileLog {
            reader: SegmentReader::new(self.config.dir.clone(), self.config.segment_bytes),
            write_mode: self.write_mode,
            failure: pool.failure(),
            pool,
            writer: Mutex::new(writer),
            end: AtomicU64::new(end.0),
            oldest: Mutex::new(oldest),
            groups: AtomicU64::new(0),
            pool_thread: Some(pool_thread),
            config: self.config,
        })
    }
}

//! Configuration of the file log: sizes, callbacks, and hooks for crash tests.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use zajil_model::time::Clock;

use super::{Disk, LogError, LogIo, Lsn, SEGMENT_BYTES};

/// Called once, when the log has failed permanently. The process must end then. Runs in the middle
/// of a call to the log, so it must not call the log itself.
pub type OnFatal = Arc<dyn Fn(&LogError) + Send + Sync>;

/// Called for every group that became durable, on the thread that wrote it.
pub type OnGroup = Arc<dyn Fn(GroupWritten) + Send + Sync>;

#[derive(Clone, Copy, Debug)]
pub struct GroupWritten {
    pub records: u32,
    /// Size on disk in bytes, including padding.
    pub bytes: u64,
    /// Duration of the write and its sync.
    pub took: Duration,
}

#[derive(Clone, derive_more::Debug)]
#[debug("LogConfig({dir:?}, segment_bytes: {segment_bytes}, direct: {direct})")]
pub struct LogConfig {
    /// Directory of the log. It contains nothing else.
    pub dir: PathBuf,
    /// Size of a segment in bytes. Cannot change after the log was created. Tests use small ones.
    pub segment_bytes: u64,
    /// Lowest position of the first record in a new log.
    pub min_lsn: Lsn,
    /// Whether to bypass the page cache, if the file system supports it.
    pub direct: bool,
    pub clock: Arc<dyn Clock>,
    /// Performs the file operations. Tests inject errors here.
    pub io: Arc<dyn LogIo>,
    /// Hooks for crash tests.
    pub failpoints: Failpoints,
    pub on_fatal: OnFatal,
    pub on_group: OnGroup,
}

impl LogConfig {
    /// Creates a configuration with default sizes and without callbacks.
    pub fn new(dir: impl Into<PathBuf>, clock: Arc<dyn Clock>) -> Self {
        Self {
            dir: dir.into(),
            segment_bytes: SEGMENT_BYTES,
            min_lsn: Lsn::ZERO,
            direct: true,
            clock,
            io: Arc::new(Disk),
            failpoints: Failpoints::default(),
            on_fatal: Arc::new(|_| {}),
            on_group: Arc::new(|_| {}),
        }
    }
}

type FailpointHook = Arc<dyn Fn(&'static str) -> io::Result<()> + Send + Sync>;

/// Named steps at which a crash test can end the process or inject an error.
#[derive(Clone, derive_more::Debug, Default)]
#[debug("Failpoints({})", _0.is_some())]
pub struct Failpoints(Option<FailpointHook>);

impl Failpoints {
    /// Before a group is written.
    pub const BEFORE_WRITE: &'static str = "before_write";
    /// Between write and sync of a group. Skipped if writes are synchronous.
    pub const BEFORE_SYNC: &'static str = "before_sync";
    /// After a group is durable, before anything else happens.
    pub const AFTER_WRITE: &'static str = "after_write";
    /// After the items of a durable group were passed to the next stage.
    pub const AFTER_ACK: &'static str = "after_ack";
    /// Before durable records are applied to the projection.
    pub const APPLY: &'static str = "apply";
    /// Before the log continues in the next segment.
    pub const SEGMENT_ROLL: &'static str = "segment_roll";
    /// After a segment was filled and got its header, before it gets its name.
    pub const SEGMENT_PREPARED: &'static str = "segment_prepared";
    /// Before the projection is flushed.
    pub const FLUSH: &'static str = "flush";
    /// Before each step of a flush is written to the redo file. Skipped if the flush has only one
    /// step.
    pub const FLUSH_REDO: &'static str = "flush_redo";
    /// After the whole flush is in the redo file, before the projection refers to that file.
    pub const FLUSH_MARK: &'static str = "flush_mark";
    /// Before each step of a flush is written to the projection.
    pub const FLUSH_STEP: &'static str = "flush_step";
    /// After a flush is durable.
    pub const FLUSHED: &'static str = "flushed";

    pub const ALL: [&'static str; 12] = [
        Self::BEFORE_WRITE,
        Self::BEFORE_SYNC,
        Self::AFTER_WRITE,
        Self::AFTER_ACK,
        Self::APPLY,
        Self::SEGMENT_ROLL,
        Self::SEGMENT_PREPARED,
        Self::FLUSH,
        Self::FLUSH_REDO,
        Self::FLUSH_MARK,
        Self::FLUSH_STEP,
        Self::FLUSHED,
    ];

    /// Creates hooks that call `hit` with the name of every step. If `hit` returns an error, the
    /// step fails.
    pub fn new(hit: impl Fn(&'static str) -> io::Result<()> + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(hit)))
    }

    /// Reports that the step `name` was reached.
    ///
    /// # Errors
    /// The error that the test injects.
    pub fn hit(&self, name: &'static str) -> io::Result<()> {
        self.0.as_ref().map_or(Ok(()), |hit| hit(name))
    }
}

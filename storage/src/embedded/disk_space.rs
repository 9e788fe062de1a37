//! Monitors the free disk space, and refuses writes before the disk is full.
//!
//! The log recovers from a full disk. fjall, the database of the projection, does not: it fails
//! until a restart. So the store stops writing while there is still space for all work in progress.

use std::fmt;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::log::{Disk, LogIo};
use crate::metrics;

/// Default for the free space below which new messages are refused, in bytes. Other work then
/// continues until half of this space is left: two log segments, and flushes. Then flushes wait,
/// too. The last half is for work that fjall has already begun: a journal of 128 MiB, or a
/// compaction that writes some tables of 64 MiB before it deletes the old ones.
pub const MIN_FREE: u64 = 512 << 20;

/// On file systems below 10 GiB, the default is a twentieth of the size instead, so that most of a
/// small disk stays usable.
const MIN_FREE_SHARE: u64 = 20;

/// A level ends only when a quarter more than its threshold is free. This number is the divisor for
/// that quarter.
const BACK_SHARE: u64 = 4;

/// Interval between checks. A writer of 1 GB/s uses half of [`MIN_FREE`] in this time.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Space of a file system, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FreeSpace {
    /// Space that this process can still use.
    pub free: u64,
    pub size: u64,
}

/// Measures free space. Tests replace it.
pub trait DiskSpace: fmt::Debug + Send + Sync {
    /// Returns the space of the file system that contains `dir`.
    ///
    /// # Errors
    /// An I/O error. The last known values then stay valid.
    fn measure(&self, dir: &Path) -> io::Result<FreeSpace>;
}

/// The real file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct FileSystem;

impl DiskSpace for FileSystem {
    fn measure(&self, dir: &Path) -> io::Result<FreeSpace> {
        let stat = rustix::fs::statvfs(dir)?;
        Ok(FreeSpace {
            free: stat.f_bavail.saturating_mul(stat.f_frsize),
            size: stat.f_blocks.saturating_mul(stat.f_frsize),
        })
    }
}

/// Operations that the free space allows. A level ends only when a quarter more than its threshold
/// is free, so that the store does not switch back and forth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SpaceLevel {
    /// `min_free` or more is free: everything is allowed.
    Normal,
    /// Less than `min_free` is free: new messages are refused. Outcomes, rows and flushes continue.
    Low,
    /// Less than half of `min_free` is free: flushes and new segments wait, too. Outcomes and rows
    /// go to the segments that are ready.
    Critical,
}

impl SpaceLevel {
    const fn from_number(number: u8) -> Self {
        match number {
            0 => Self::Normal,
            1 => Self::Low,
            _ => Self::Critical,
        }
    }
}

/// Thresholds of the levels, in bytes.
#[derive(Clone, Copy, Debug)]
struct Watermarks {
    low: u64,
    out: u64,
}

impl Watermarks {
    fn new(min_free: Option<u64>, size: u64) -> Self {
        let low = min_free.unwrap_or_else(|| MIN_FREE.min(size / MIN_FREE_SHARE));
        Self { low, out: low / 2 }
    }

    fn level(self, before: SpaceLevel, free: u64) -> SpaceLevel {
        let is_below = |watermark: u64, was_below| {
            free < watermark + if was_below { watermark / BACK_SHARE } else { 0 }
        };
        if is_below(self.out, before == SpaceLevel::Critical) {
            SpaceLevel::Critical
        } else if is_below(self.low, before >= SpaceLevel::Low) {
            SpaceLevel::Low
        } else {
            SpaceLevel::Normal
        }
    }
}

/// Checks the free space and remembers the level.
///
/// Another process can still use up `min_free` between two checks, while fjall compacts its files.
/// In that case, the store fails and the process ends. When there is space again, the store opens
/// without loss of acknowledged data.
#[derive(Debug)]
pub(super) struct SpaceMonitor {
    space: Arc<dyn DiskSpace>,
    dir: PathBuf,
    watermarks: Watermarks,
    free: AtomicU64,
    level: AtomicU8,
    /// Locked during a check, which takes as long as the disk needs.
    checking: Mutex<()>,
    stopped: Mutex<bool>,
    changed: Condvar,
}

impl SpaceMonitor {
    pub(super) fn new(
        space: Arc<dyn DiskSpace>,
        dir: PathBuf,
        min_free: Option<u64>,
    ) -> io::Result<Self> {
        let size = space.measure(&dir)?.size;
        let space_monitor = Self {
            space,
            dir,
            watermarks: Watermarks::new(min_free, size),
            free: AtomicU64::new(u64::MAX),
            level: AtomicU8::new(SpaceLevel::Normal as u8),
            checking: Mutex::default(),
            stopped: Mutex::new(false),
            changed: Condvar::new(),
        };
        space_monitor.check();
        Ok(space_monitor)
    }

    /// Level at the last check.
    pub(super) fn level(&self) -> SpaceLevel {
        SpaceLevel::from_number(self.level.load(Ordering::Acquire))
    }

    /// Checks the free space now.
    pub(super) fn check(&self) -> SpaceLevel {
        let _one_at_a_time = self.checking.lock();
        let before = self.level();
        let free = match self.space.measure(&self.dir) {
            Ok(space) => space.free,
            Err(error) => {
                tracing::debug!(%error, "cannot read the free disk space");
                return before;
            }
        };
        self.free.store(free, Ordering::Relaxed);
        metrics::free_space(free);
        let now = self.watermarks.level(before, free);
        self.level.store(now as u8, Ordering::Release);
        let needed = self.watermarks.low;
        match now {
            _ if now == before => {}
            SpaceLevel::Normal => tracing::info!(
                free,
                "disk space is available again: new messages are accepted"
            ),
            SpaceLevel::Low => {
                tracing::warn!(free, needed, "disk space is low: new messages are refused")
            }
            SpaceLevel::Critical => {
                tracing::warn!(
                    free,
                    needed,
                    "disk space is almost used up: new messages are refused, and flushes wait"
                )
            }
        }
        now
    }

    /// Checks the free space periodically until [`stop`](Self::stop) is called.
    pub(super) fn watch(&self) {
        let mut stopped = self.stopped.lock();
        while !*stopped {
            self.changed.wait_for(&mut stopped, POLL_INTERVAL);
            self.check();
        }
    }

    pub(super) fn stop(&self) {
        *self.stopped.lock() = true;
        self.changed.notify_all();
    }

    /// Explains to users why new messages are refused.
    pub(super) fn reason(&self) -> String {
        let (free, low) = (self.free.load(Ordering::Relaxed), self.watermarks.low);
        let mib = |bytes: u64| bytes >> 20;
        format!(
            "the disk is nearly full: {} MiB are free, but new messages need {} MiB",
            mib(free),
            mib(low.div_ceil(1 << 20) << 20)
        )
    }

    /// Whether the store may use this many more bytes.
    pub(super) fn has_room_for(&self, bytes: u64) -> bool {
        let level = self.check();
        let left = self.free.load(Ordering::Relaxed).saturating_sub(bytes);
        level < SpaceLevel::Critical && left >= self.watermarks.out
    }
}

/// Disk access for the log. Refuses to allocate new segments when the free space is nearly used up.
#[derive(Debug)]
pub(super) struct MonitoredDisk(pub(super) Arc<SpaceMonitor>);

impl LogIo for MonitoredDisk {
    fn write(&self, file: &File, bytes: &[u8], at: u64) -> io::Result<()> {
        Disk.write(file, bytes, at)
    }

    fn sync(&self, file: &File) -> io::Result<()> {
        Disk.sync(file)
    }

    fn fill(&self, file: &File, zeros: &[u8], at: u64) -> io::Result<()> {
        if !self.0.has_room_for(zeros.len() as u64) {
            let reason = "the remaining space is reserved for work in progress";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        Disk.fill(file, zeros, at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn default_threshold_is_lower_on_small_file_systems() {
        let low = |min_free, size| Watermarks::new(min_free, size).low;

        assert_eq!(low(None, 1_000 << 30), MIN_FREE);
        assert_eq!(low(None, 200 * MIB), 10 * MIB);
        assert_eq!(low(Some(32 * MIB), 200 * MIB), 32 * MIB);
        assert_eq!(low(Some(32 * MIB), 1_000 << 30), 32 * MIB);
    }

    #[test]
    fn level_ends_only_a_quarter_above_its_threshold() {
        let watermarks = Watermarks::new(Some(100), 1_000);
        let after = |steps: &[u64]| {
            let step = |level, free: &u64| watermarks.level(level, *free);
            steps.iter().fold(SpaceLevel::Normal, step)
        };

        assert_eq!(after(&[100]), SpaceLevel::Normal);
        assert_eq!(after(&[99]), SpaceLevel::Low);
        assert_eq!(after(&[99, 124]), SpaceLevel::Low);
        assert_eq!(after(&[99, 125]), SpaceLevel::Normal);
        assert_eq!(after(&[49]), SpaceLevel::Critical);
        assert_eq!(after(&[49, 61]), SpaceLevel::Critical);
        assert_eq!(after(&[49, 62]), SpaceLevel::Low);
        assert_eq!(after(&[49, 124]), SpaceLevel::Low);
        assert_eq!(after(&[49, 125]), SpaceLevel::Normal);
    }
}

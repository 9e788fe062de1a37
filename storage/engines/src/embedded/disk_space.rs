//! Monitors the free disk space, and refuses writes before the disk is full.
//!
//! The log recovers from a full disk. fjall, the database of the projection, does not: it fails
//! until a restart. So the store stops writing while there is still space for all work in progress.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{fmt, io};

use parking_lot::{Condvar, Mutex, RwLock};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::{Errno, retry_on_intr};
use zajil_storage::metrics;

use super::log::{Disk, LogIo};

/// Default for the free space below which new work is refused, in bytes. Other work then continues
/// until half of this space is left: two log segments, and flushes. Then flushes wait, too. The last
/// half is for flushes and compactions that have begun.
pub const MIN_FREE: u64 = 512 << 20;

/// On file systems below 10 GiB, the default is a twentieth of the size instead, so that most of a
/// small disk stays usable.
const MIN_FREE_SHARE: u64 = 20;

/// A level ends only when a quarter more than its threshold is free. This number is the divisor for
/// that quarter.
const BACK_SHARE: u64 = 4;

/// Interval between checks. A writer of 1 GB/s uses half of [`MIN_FREE`] in this time.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);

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
    /// `min_free` or more is free: everything is allowed. A large [`Demand`] raises the thresholds.
    Normal,
    /// Less than `min_free` is free: new messages are refused. Outcomes, rows and flushes continue.
    Low,
    /// Less than half of `min_free` is free: flushes and new segments wait, too. Outcomes and rows
    /// go to the segments that are ready.
    Critical,
}

/// Disk space that stored data will still take, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Demand {
    pub(super) next_flush: u64,
    /// For the tables that fjall writes on its own.
    pub(super) memtables: u64,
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

    /// New work leaves room for the next flush twice, so that it is refused before flushes wait.
    fn raised_by(self, demand: Demand) -> Self {
        let owed = demand.next_flush + demand.memtables;
        Self {
            low: self.low.max(self.out + owed + demand.next_flush),
            out: self.out.max(self.out / 2 + owed),
        }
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

/// Result of the last check.
#[derive(Clone, Copy, Debug)]
struct Reading {
    free: u64,
    level: SpaceLevel,
    demand: Demand,
}

/// Checks the free space and remembers the level.
///
/// Another process can still use up the space of a running flush. In that case, the store fails and
/// the process ends. The store opens again without loss of acknowledged data.
#[derive(Debug)]
pub(super) struct SpaceMonitor {
    space: Arc<dyn DiskSpace>,
    dir: PathBuf,
    watermarks: Watermarks,
    /// Size of the file system.
    pub(super) size: u64,
    reading: RwLock<Reading>,
    /// Space that the running flush counts on.
    claimed: AtomicU64,
    /// Locked during a check, which takes as long as the disk needs.
    checking: Mutex<()>,
    flushing: Mutex<()>,
    stopped: Mutex<bool>,
    changed: Condvar,
}

impl SpaceMonitor {
    pub(super) fn new(
        space: Arc<dyn DiskSpace>,
        dir: PathBuf,
        min_free: Option<u64>,
    ) -> io::Result<Self> {
        let FreeSpace { free, size } = space.measure(&dir)?;
        let (level, demand) = (SpaceLevel::Normal, Demand::default());
        Ok(Self {
            space,
            dir,
            watermarks: Watermarks::new(min_free, size),
            size,
            reading: RwLock::new(Reading {
                free,
                level,
                demand,
            }),
            claimed: AtomicU64::new(0),
            checking: Mutex::default(),
            flushing: Mutex::default(),
            stopped: Mutex::new(false),
            changed: Condvar::new(),
        })
    }

    /// Level at the last check.
    pub(super) fn level(&self) -> SpaceLevel {
        self.reading.read().level
    }

    /// Whether flushes wait, and the next one needs a twentieth of the disk already. If further
    /// messages were sent, their states could grow until no cleanup makes room for them.
    pub(super) fn is_next_flush_too_large(&self) -> bool {
        let Reading { level, demand, .. } = *self.reading.read();
        level == SpaceLevel::Critical && demand.next_flush > self.size / MIN_FREE_SHARE
    }

    /// Checks the free space now.
    pub(super) fn check(&self, demand: Demand) -> SpaceLevel {
        let _one_at_a_time = self.checking.lock();
        let (before, free) = (self.level(), self.measure());
        metrics::free_space(free);
        let watermarks = self.watermarks.raised_by(demand);
        let (level, needed) = (watermarks.level(before, free), watermarks.low);
        *self.reading.write() = Reading {
            free,
            level,
            demand,
        };
        match level {
            _ if level == before => {}
            SpaceLevel::Normal => tracing::info!(free, "disk space is available again"),
            SpaceLevel::Low => {
                tracing::warn!(free, needed, "disk space is low: new work is refused");
            }
            SpaceLevel::Critical => {
                tracing::warn!(free, needed, "disk space is almost used up: flushes wait");
            }
        }
        level
    }

    /// Checks the free space periodically until [`stop`](Self::stop) is called.
    pub(super) fn watch(&self, demand: impl Fn() -> Demand) {
        let mut stopped = self.stopped.lock();
        while !*stopped {
            self.changed.wait_for(&mut stopped, POLL_INTERVAL);
            self.check(demand());
        }
    }

    pub(super) fn stop(&self) {
        *self.stopped.lock() = true;
        self.changed.notify_all();
    }

    /// Waits for a running flush. Then calls `flush` if it fits, and keeps its space from others.
    pub(super) fn with_room<T>(
        &self,
        demand: impl FnOnce() -> Demand,
        flush: impl FnOnce() -> T,
    ) -> Option<T> {
        let (_one_at_a_time, demand) = (self.flushing.lock(), demand());
        (self.check(demand) < SpaceLevel::Critical).then(|| {
            self.claimed.store(demand.next_flush, Ordering::Relaxed);
            let flushed = flush();
            self.claimed.store(0, Ordering::Relaxed);
            flushed
        })
    }

    /// Tells users how much space ends the refusals. The log lacks `segments` bytes.
    pub(super) fn reason(&self, segments: u64) -> String {
        let Reading { free, demand, .. } = *self.reading.read();
        let ends_at = |mark: u64| (mark + mark / BACK_SHARE + segments).div_ceil(1 << 20);
        let flushed = Demand {
            next_flush: 0,
            ..demand
        };
        // About half of the space of a flush stays in use: its tables, and a part of the journal.
        let low = ends_at(self.watermarks.raised_by(flushed).low) + ((demand.next_flush / 2) >> 20);
        let out = ends_at(self.raised().out);
        format!(
            "the disk is nearly full: {} MiB are free, but new messages need {} MiB, and sending \
             beyond the reserve {out} MiB",
            free >> 20,
            low.max(out)
        )
    }

    /// Whether flushes continue if the store uses this many more bytes.
    pub(super) fn has_room_for(&self, bytes: u64) -> bool {
        self.level() < SpaceLevel::Critical && self.unclaimed() >= self.raised().out + bytes
    }

    /// Whether new messages are still accepted if this many more bytes are used.
    pub(super) fn can_spare(&self, bytes: u64) -> bool {
        self.unclaimed() >= self.raised().low + bytes
    }

    /// A compaction may go further than all other work, because its end frees space.
    pub(super) fn room_for_compaction(&self) -> u64 {
        let kept = self.watermarks.out / 2 + self.reading.read().demand.memtables;
        self.unclaimed().saturating_sub(kept)
    }

    fn raised(&self) -> Watermarks {
        self.watermarks.raised_by(self.reading.read().demand)
    }

    fn unclaimed(&self) -> u64 {
        let claimed = self.claimed.load(Ordering::Relaxed);
        self.measure().saturating_sub(claimed)
    }

    fn measure(&self) -> u64 {
        let free = self.space.measure(&self.dir).map(|space| space.free);
        free.unwrap_or_else(|error| {
            tracing::debug!(%error, "cannot read the free disk space");
            self.reading.read().free
        })
    }
}

/// Disk access for the log. Allocates a segment only if all of it fits.
#[derive(Debug)]
pub(super) struct MonitoredDisk {
    pub(super) monitor: Arc<SpaceMonitor>,
    pub(super) segment_bytes: u64,
    /// See [`EmbeddedConfig::zero_fill`](super::EmbeddedConfig::zero_fill).
    pub(super) zero_fill: bool,
}

impl LogIo for MonitoredDisk {
    fn write(&self, file: &File, bytes: &[u8], at: u64) -> io::Result<()> {
        Disk.write(file, bytes, at)
    }

    fn sync(&self, file: &File) -> io::Result<()> {
        Disk.sync(file)
    }

    fn fill(&self, file: &File, zeros: &[u8], at: u64) -> io::Result<()> {
        if !self.monitor.has_room_for(self.segment_bytes - at) {
            let reason = "the remaining space is reserved for work in progress";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        if self.zero_fill {
            return Disk.fill(file, zeros, at);
        }
        // Reserved space reads as zeros, and a full disk refuses it as it refuses a write.
        let reserve = || fallocate(file, FallocateFlags::empty(), at, zeros.len() as u64);
        match retry_on_intr(reserve) {
            // Some file systems, such as NFS 3, cannot reserve space.
            Err(Errno::OPNOTSUPP) => Disk.fill(file, zeros, at),
            reserved => Ok(reserved?),
        }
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

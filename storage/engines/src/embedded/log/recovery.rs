//! Log recovery: replays the log when it is opened, and cuts off an interrupted last write.
//!
//! Each group is durable before the next one is written. So a crash can tear only the last group.
//! An invalid group that is followed by other groups was complete once and was damaged later. In
//! that case, the log does not open.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::record::{self, GroupHeader, RecordRef, SECTOR};
use super::segment::{FIRST, FIRST_NUMBER, SegmentHeader, segment_name};
use super::{LogError, Lsn, RECORD_OVERHEAD, Recovery};

/// Error of the replay callback.
pub type ReplayError = Box<dyn std::error::Error + Send + Sync>;

/// End of the log, where writing continues.
#[derive(Debug)]
pub(super) struct LogTail {
    /// Segment with the last group.
    pub(super) segment: SegmentHeader,
    /// Offset of the next group in the segment.
    pub(super) offset: u64,
    pub(super) next_group: u64,
    pub(super) next_record: u64,
    /// Empty segments after `segment`, which were prepared in advance.
    pub(super) ready: Vec<SegmentHeader>,
    pub(super) recovery: Recovery,
}

/// Position where reading a segment stopped.
struct ReplayStop {
    file: PathBuf,
    offset: u64,
    /// Size of an incomplete group at this position; zero if there is none.
    torn: u64,
}

/// State of a replay, which reads the log from one segment on.
struct LogReplay<'a, F> {
    dir: &'a Path,
    start: Lsn,
    on_record: F,
    next_group: Option<u64>,
    next_record: Option<u64>,
    /// Segment and end offset of the last group.
    tail: Option<(SegmentHeader, u64)>,
    stop: Option<ReplayStop>,
    ready: Vec<SegmentHeader>,
    recovery: Recovery,
}

/// Replays the given segments (ascending, at least one) from `start`; [`Lsn::ZERO`] means all.
pub(super) fn recover(
    dir: &Path,
    segment_bytes: u64,
    segments: &[u64],
    start: Lsn,
    on_record: impl FnMut(Lsn, u8, &[u8]) -> Result<(), ReplayError>,
) -> Result<LogTail, LogError> {
    let first = if start == Lsn::ZERO {
        segments[0]
    } else {
        start.0 / segment_bytes
    };
    let at = segments
        .binary_search(&first)
        .map_err(|_| LogError::Missing(start))?;
    let mut replay = LogReplay::new(dir, start, (first == FIRST_NUMBER).then_some(0), on_record);
    let mut bytes = vec![0; usize::try_from(segment_bytes).expect("a segment fits in memory")];
    let mut store = None;
    for &number in &segments[at..] {
        let (header, file) = SegmentHeader::open(dir, number, segment_bytes)?;
        let path = dir.join(segment_name(number));
        if *store.get_or_insert(header.store) != header.store {
            let detail = "the segment belongs to another log".into();
            return Err(LogError::Corrupt {
                file: path,
                offset: 0,
                detail,
            });
        }
        file.read_exact_at(&mut bytes, 0)
            .map_err(LogError::io("read", &path))?;
        replay.segment(header, &path, &bytes)?;
    }
    replay.finish(first)
}

type CheckRecord = fn(Lsn, u8, &[u8]) -> Result<(), ReplayError>;

/// Checks a copy of a log, segment by segment. A copy has only durable groups, so none may be torn.
pub(crate) struct LogCheck(LogReplay<'static, CheckRecord>);

impl LogCheck {
    pub(crate) fn new(on_record: CheckRecord) -> Self {
        Self(LogReplay::new(Path::new(""), Lsn::ZERO, None, on_record))
    }

    /// Checks a segment of `size` bytes that begins with `copied`, and has zeros after that.
    pub(crate) fn segment(
        &mut self,
        number: u64,
        copied: &[u8],
        size: usize,
    ) -> Result<(), LogError> {
        let path = PathBuf::from(segment_name(number));
        let header = SegmentHeader::read(&path, copied, number, size as u64)?;
        let mut bytes = vec![0; size.max(copied.len())];
        bytes[..copied.len()].copy_from_slice(copied);
        self.0.segment(header, &path, &bytes)
    }

    /// Also checks that the groups reach the end of the copy.
    pub(crate) fn last_segment(
        mut self,
        number: u64,
        copied: &[u8],
        size: usize,
    ) -> Result<(), LogError> {
        self.segment(number, copied, size)?;
        match self.0.tail {
            Some((tail, end)) if tail.number == number && end >= copied.len() as u64 => Ok(()),
            _ => Err(self.0.hole(
                Path::new(&segment_name(number)),
                FIRST,
                "the last group is damaged",
            )),
        }
    }
}

impl<'a, F: FnMut(Lsn, u8, &[u8]) -> Result<(), ReplayError>> LogReplay<'a, F> {
    /// `first` is the number of the first group and of the first record, if that is known.
    fn new(dir: &'a Path, start: Lsn, first: Option<u64>, on_record: F) -> Self {
        Self {
            dir,
            start,
            on_record,
            next_group: first,
            next_record: first,
            tail: None,
            stop: None,
            ready: Vec::new(),
            recovery: Recovery::default(),
        }
    }

    fn segment(
        &mut self,
        header: SegmentHeader,
        path: &Path,
        bytes: &[u8],
    ) -> Result<(), LogError> {
        let mut at = FIRST as usize;
        let mut torn = 0;
        while let Some(group) = GroupHeader::read(&header, bytes, at) {
            let body = &bytes[at..at + group.used as usize];
            let in_order = self.next_group.is_none_or(|next| next == group.sequence);
            // A torn group must be the last one, but this group was written later.
            if !in_order || self.stop.as_ref().is_some_and(|stop| stop.torn > 0) {
                return Err(self.hole(path, at as u64, "groups are missing"));
            }
            if !self.is_whole(&header, &group, body) {
                torn = u64::from(group.used);
                break;
            }
            self.group(&group, body)?;
            at += group.length as usize;
            self.tail = Some((header, at as u64));
            self.stop = None;
            self.ready.clear();
        }
        if torn == 0 && record::begun(&header, bytes, at) {
            torn = SECTOR as u64;
        }
        let stop = ReplayStop {
            file: path.to_owned(),
            offset: at as u64,
            torn,
        };
        let mut behind = (at + SECTOR..bytes.len()).step_by(SECTOR);
        if behind.any(|at| GroupHeader::read(&header, bytes, at).is_some()) {
            self.stop = Some(stop);
            return Err(self.hole(path, at as u64, "a damaged group is followed by others"));
        }
        if torn > 0 && self.stop.as_ref().is_some_and(|earlier| earlier.torn > 0) {
            return Err(self.hole(path, at as u64, "a damaged group is followed by others"));
        }
        let is_tail = self
            .tail
            .is_some_and(|(tail, _)| tail.number == header.number);
        if !is_tail {
            self.ready.push(header);
        }
        // An empty segment after the end adds no information, unless a group was started in it.
        if torn > 0 || self.stop.is_none() {
            self.stop = Some(stop);
        }
        Ok(())
    }

    /// Creates the error for the first position with damage.
    fn hole(&mut self, path: &Path, at: u64, detail: &str) -> LogError {
        let stop = self.stop.take();
        let (file, offset) = stop.map_or((path.to_owned(), at), |stop| (stop.file, stop.offset));
        LogError::Corrupt {
            file,
            offset,
            detail: detail.into(),
        }
    }

    /// Whether all records of the group are valid and continue the numbering.
    fn is_whole(&self, header: &SegmentHeader, group: &GroupHeader, body: &[u8]) -> bool {
        let seed = record::seed(header.salt);
        let mut next = self.next_record;
        let mut at = record::GROUP_HEADER;
        for _ in 0..group.records {
            let Some(record) = RecordRef::read(seed, &body[at..]) else {
                return false;
            };
            if next.is_some_and(|next| next != record.sequence) {
                return false;
            }
            next = Some(record.sequence + 1);
            at += RECORD_OVERHEAD + record.payload.len();
        }
        at == body.len()
    }

    /// Passes the records of a complete group to the callback, from `start` on.
    fn group(&mut self, group: &GroupHeader, body: &[u8]) -> Result<(), LogError> {
        let mut at = record::GROUP_HEADER;
        for _ in 0..group.records {
            let length = record::u32_at(body, at + 4) as usize;
            let sequence = record::u64_at(body, at + 8);
            let payload = at + RECORD_OVERHEAD;
            let lsn = Lsn(group.lsn.0 + at as u64);
            if lsn >= self.start {
                (self.on_record)(lsn, body[at + 16], &body[payload..payload + length])
                    .map_err(|source| LogError::Refused { lsn, source })?;
                self.recovery.records += 1;
            }
            self.recovery.last = lsn;
            self.next_record = Some(sequence + 1);
            at = payload + length;
        }
        self.next_group = Some(group.sequence + 1);
        Ok(())
    }

    fn finish(mut self, first: u64) -> Result<LogTail, LogError> {
        let (Some(next_group), Some(next_record)) = (self.next_group, self.next_record) else {
            let file = self.dir.join(segment_name(first));
            let detail = "the segment contains no group".into();
            return Err(LogError::Corrupt {
                file,
                offset: FIRST,
                detail,
            });
        };
        // A log without groups continues in its first segment.
        let (segment, offset) = match self.tail {
            Some(tail) => tail,
            None => (self.ready.remove(0), FIRST),
        };
        if self.start > segment.lsn(offset) {
            return Err(LogError::Missing(self.start));
        }
        if let Some(stop) = self.stop.filter(|stop| stop.torn > 0) {
            self.recovery.torn_bytes = stop.torn;
            cut(&stop.file, stop.offset)?;
        }
        let (ready, recovery) = (self.ready, self.recovery);
        Ok(LogTail {
            segment,
            offset,
            next_group,
            next_record,
            ready,
            recovery,
        })
    }
}

/// Overwrites the header of a torn group. Otherwise, a later open could find it in front of valid
/// groups and report damage.
fn cut(path: &Path, offset: u64) -> Result<(), LogError> {
    let file: File = OpenOptions::new()
        .write(true)
        .open(path)
        .map_err(LogError::io("open", path))?;
    file.write_all_at(&[0; SECTOR], offset)
        .map_err(LogError::io("cut", path))?;
    file.sync_data().map_err(LogError::io("sync", path))
}

//! Writes groups of records to the log. Each group is durable before the next one begins.

use std::sync::atomic::Ordering;

use parking_lot::MutexGuard;

use super::buffer::AlignedBuffer;
use super::record::{self, GROUP_HEADER, GroupHeader, SECTOR};
use super::segment::{FIRST, Segment, WriteMode};
use super::{
    AppendClass, Failpoints, FileLog, GROUP_BYTES, GroupWritten, LogError, Lsn, MAX_RECORD_BYTES,
    RECORD_OVERHEAD,
};

/// Memory in bytes that the buffer keeps between groups: twice a usual group, so that only very
/// large records make it grow.
const BUFFER_BYTES: usize = 2 * GROUP_BYTES;

/// A full log keeps this part of its last segment, 1 MiB, because a start has to write.
const STARTS_SHARE: usize = 64;

/// Each start may use this part of what is left, so that twenty starts in a row find room.
const START_SHARE: usize = 8;

/// Current segment and position in it.
#[derive(Debug)]
pub(super) struct GroupWriter {
    pub(super) segment: Segment,
    /// Offset of the next group in the segment.
    pub(super) offset: u64,
    pub(super) next_group: u64,
    pub(super) next_record: u64,
    buffer: AlignedBuffer,
    seed: u32,
    /// Bytes that stay free for later starts if no segment follows this one.
    kept: usize,
}

impl GroupWriter {
    pub(super) fn new(segment: Segment, offset: u64, next_group: u64, next_record: u64) -> Self {
        let seed = record::seed(segment.header.salt);
        let buffer = AlignedBuffer::new(BUFFER_BYTES);
        Self {
            kept: kept_for_starts(segment.header.segment_bytes, offset),
            segment,
            offset,
            next_group,
            next_record,
            buffer,
            seed,
        }
    }

    /// Space for the next group in the segment, including its header, in bytes.
    fn room(&self, write_mode: WriteMode) -> usize {
        // The directory may have been moved to a file system with a larger write unit. Then the
        // position is not a multiple of that unit, and the log continues in the next segment.
        if !self.offset.is_multiple_of(write_mode.unit as u64) {
            return 0;
        }
        capacity(self.segment.header.segment_bytes, self.offset)
    }
}

/// Usable bytes of a segment from `offset` on. The last page stays empty, so that the end of a
/// group is always a position in the same segment.
fn capacity(segment_bytes: u64, offset: u64) -> usize {
    segment_bytes.saturating_sub(FIRST).saturating_sub(offset) as usize
}

fn kept_for_starts(segment_bytes: u64, offset: u64) -> usize {
    let left = capacity(segment_bytes, offset);
    (segment_bytes as usize / STARTS_SHARE).min(left - left / START_SHARE)
}

/// Maximum size of all records of a group, in bytes.
pub(super) fn group_limit(segment_bytes: u64) -> usize {
    let fits = capacity(segment_bytes, FIRST) - GROUP_HEADER;
    fits.min(MAX_RECORD_BYTES + RECORD_OVERHEAD)
}

/// A group that is being assembled. Its position in the log is fixed, so the positions of its
/// records are final. If it is dropped without [`Group::commit`], nothing is written. No other
/// group can begin while it exists.
#[derive(Debug)]
pub struct Group<'a> {
    log: &'a FileLog,
    writer: MutexGuard<'a, GroupWriter>,
    records: u32,
    limit: usize,
}

impl<'a> Group<'a> {
    /// Finds a position for a group whose records take up to `bytes`.
    pub(super) fn begin(
        log: &'a FileLog,
        bytes: usize,
        class: AppendClass,
    ) -> Result<Self, LogError> {
        let limit = group_limit(log.config.segment_bytes);
        if bytes > limit {
            return Err(LogError::TooLarge { bytes, limit });
        }
        log.failure.check()?;
        if class == AppendClass::Accept && log.pool.full() {
            return Err(LogError::Full);
        }
        let mut writer = log.writer.lock();
        if writer.room(log.write_mode) < GROUP_HEADER + bytes {
            log.hit(Failpoints::SEGMENT_ROLL, &writer)
                .map_err(|error| log.failure.fail(&error))?;
            let segment = log.pool.take(class)?;
            writer.seed = record::seed(segment.header.salt);
            writer.segment = segment;
            writer.offset = FIRST;
            writer.kept = kept_for_starts(log.config.segment_bytes, FIRST);
        } else if writer.room(log.write_mode) < GROUP_HEADER + bytes + writer.kept
            && log.pool.last_segments() == Some(0)
        {
            return Err(LogError::Full);
        }
        writer.buffer.clear(BUFFER_BYTES);
        writer.buffer.reserve(GROUP_HEADER + bytes);
        writer.buffer.extend(&[0; GROUP_HEADER]);
        let limit = writer
            .room(log.write_mode)
            .min(GROUP_HEADER + group_limit(log.config.segment_bytes));
        Ok(Self {
            log,
            writer,
            records: 0,
            limit,
        })
    }

    /// Adds a record and returns its position.
    ///
    /// # Errors
    /// [`LogError::TooLarge`] if the record does not fit. The group is unchanged.
    pub fn push(&mut self, kind: u8, payload: &[u8]) -> Result<Lsn, LogError> {
        let at = self.writer.buffer.len();
        let fits = self
            .limit
            .saturating_sub(at + RECORD_OVERHEAD)
            .min(MAX_RECORD_BYTES);
        if payload.len() > fits {
            return Err(LogError::TooLarge {
                bytes: payload.len(),
                limit: fits,
            });
        }
        let sequence = self.writer.next_record + u64::from(self.records);
        let header = record::record_header(self.writer.seed, sequence, kind, payload);
        self.writer.buffer.extend(&header);
        self.writer.buffer.extend(payload);
        self.records += 1;
        Ok(self
            .writer
            .segment
            .header
            .lsn(self.writer.offset + at as u64))
    }

    /// Writes the group, waits until it is durable, and returns the new end of the log. Writes
    /// nothing if the group has no records.
    ///
    /// # Errors
    /// [`LogError::Failed`], for this group and all later ones. Only the next open shows whether
    /// this group is durable.
    pub fn commit(mut self) -> Result<Lsn, LogError> {
        if self.records == 0 {
            return Ok(self.log.end());
        }
        self.log.failure.check()?;
        self.seal();
        let begun = self.log.config.clock.mono();
        self.write()
            .map_err(|error| self.log.failure.fail(&error))?;
        let took = self.log.config.clock.mono().since(begun);
        let writer = &mut *self.writer;
        let bytes = writer.buffer.len() as u64;
        writer.offset += bytes;
        writer.next_group += 1;
        writer.next_record += u64::from(self.records);
        let end = writer.segment.header.lsn(writer.offset);
        self.log.end.store(end.0, Ordering::Release);
        self.log.pool.appended(bytes);
        self.log.groups.fetch_add(1, Ordering::Relaxed);
        (self.log.config.on_group)(GroupWritten {
            records: self.records,
            bytes,
            took,
        });
        Ok(end)
    }

    /// Writes the header into its reserved space and pads the last sector.
    fn seal(&mut self) {
        let (records, unit) = (self.records, self.log.write_mode.unit.max(SECTOR));
        let writer = &mut *self.writer;
        let used = writer.buffer.len();
        writer.buffer.pad(unit);
        let length = |bytes| u32::try_from(bytes).expect("a group is smaller than 4 GiB");
        let header = GroupHeader {
            sequence: writer.next_group,
            lsn: writer.segment.header.lsn(writer.offset),
            records,
            length: length(writer.buffer.len()),
            used: length(used),
        };
        header.write(writer.segment.header.salt, writer.buffer.as_mut_slice());
    }

    fn write(&self) -> Result<(), LogError> {
        let (log, writer) = (self.log, &*self.writer);
        let Segment { file, path, .. } = &writer.segment;
        log.hit(Failpoints::BEFORE_WRITE, writer)?;
        let io = &log.config.io;
        io.write(file, writer.buffer.as_slice(), writer.offset)
            .map_err(LogError::io("write", path))?;
        if !log.write_mode.direct {
            log.hit(Failpoints::BEFORE_SYNC, writer)?;
            io.sync(file).map_err(LogError::io("sync", path))?;
        }
        log.hit(Failpoints::AFTER_WRITE, writer)
    }
}

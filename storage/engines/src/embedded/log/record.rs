//! Binary layout of groups and records in a log segment.
//!
//! A group contains the records that are written together, with one sync.
//!
//! ```text
//! group  = salt u64 · sequence u64 · lsn u64 · magic u32 · records u32 ·
//!          length u32 · used u32 · crc u32
//!          record*  zeros up to `length`
//! record = crc u32 · payload length u32 · sequence u64 · kind u8 · payload
//! ```
//!
//! All numbers are little-endian. Each use of a segment file has its own salt, and every CRC32C
//! begins with it. So old data in a reused file is never mistaken for a group or a record. A group
//! contains its position, and groups and records are numbered without gaps, so that lost or moved
//! data is detected.

use super::Lsn;
use super::segment::SegmentHeader;

/// Size of a group header in bytes.
pub(super) const GROUP_HEADER: usize = 44;

/// Size of a record header in bytes.
pub const RECORD_OVERHEAD: usize = 17;

/// Groups begin at multiples of this many bytes: the smallest sector size. A disk writes a sector
/// completely or not at all, so a group header is never torn.
pub(super) const SECTOR: usize = 512;

/// "ZJG" and the version of the layout.
const MAGIC: u32 = u32::from_le_bytes(*b"ZJG\x01");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GroupHeader {
    /// Number of the group, counted from the first of the log.
    pub(super) sequence: u64,
    pub(super) lsn: Lsn,
    pub(super) records: u32,
    /// Size in bytes, with header and padding.
    pub(super) length: u32,
    /// Size in bytes, with header and without padding.
    pub(super) used: u32,
}

impl GroupHeader {
    pub(super) fn write(&self, salt: u64, into: &mut [u8]) {
        into[0..8].copy_from_slice(&salt.to_le_bytes());
        into[8..16].copy_from_slice(&self.sequence.to_le_bytes());
        into[16..24].copy_from_slice(&self.lsn.0.to_le_bytes());
        into[24..28].copy_from_slice(&MAGIC.to_le_bytes());
        into[28..32].copy_from_slice(&self.records.to_le_bytes());
        into[32..36].copy_from_slice(&self.length.to_le_bytes());
        into[36..40].copy_from_slice(&self.used.to_le_bytes());
        let crc = crc32c::crc32c(&into[..40]);
        into[40..44].copy_from_slice(&crc.to_le_bytes());
    }

    /// Reads the group header at byte `at` of a segment. Returns `None` if the header is invalid or
    /// was written for another position.
    pub(super) fn read(segment: &SegmentHeader, bytes: &[u8], at: usize) -> Option<Self> {
        let header = bytes.get(at..at + GROUP_HEADER)?;
        if u64_at(header, 0) != segment.salt || u32_at(header, 24) != MAGIC {
            return None;
        }
        let group = Self {
            sequence: u64_at(header, 8),
            lsn: Lsn(u64_at(header, 16)),
            records: u32_at(header, 28),
            length: u32_at(header, 32),
            used: u32_at(header, 36),
        };
        let (length, used) = (group.length as usize, group.used as usize);
        let is_valid = crc32c::crc32c(&header[..40]) == u32_at(header, 40)
            && group.lsn == segment.lsn(at as u64)
            && (GROUP_HEADER..=length).contains(&used)
            && at + length <= bytes.len();
        is_valid.then_some(group)
    }
}

/// Whether the write of a group was started at byte `at`, even if it was not completed.
pub(super) fn begun(segment: &SegmentHeader, bytes: &[u8], at: usize) -> bool {
    bytes
        .get(at..at + 8)
        .is_some_and(|start| u64_at(start, 0) == segment.salt)
}

/// Creates the header of a record, which precedes its payload.
pub(super) fn record_header(
    seed: u32,
    sequence: u64,
    kind: u8,
    payload: &[u8],
) -> [u8; RECORD_OVERHEAD] {
    let mut header = [0; RECORD_OVERHEAD];
    let length = u32::try_from(payload.len()).expect("a record is smaller than 4 GiB");
    header[4..8].copy_from_slice(&length.to_le_bytes());
    header[8..16].copy_from_slice(&sequence.to_le_bytes());
    header[16] = kind;
    let crc = crc32c::crc32c_append(crc32c::crc32c_append(seed, &header[4..]), payload);
    header[..4].copy_from_slice(&crc.to_le_bytes());
    header
}

/// Initial value for the CRC of every record in a segment.
pub(super) fn seed(salt: u64) -> u32 {
    crc32c::crc32c(&salt.to_le_bytes())
}

/// A record with a valid checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RecordRef<'a> {
    pub(super) sequence: u64,
    pub(super) kind: u8,
    pub(super) payload: &'a [u8],
}

impl<'a> RecordRef<'a> {
    /// Reads the record at the start of `bytes`. Returns `None` if it is invalid.
    pub(super) fn read(seed: u32, bytes: &'a [u8]) -> Option<Self> {
        let header = bytes.get(..RECORD_OVERHEAD)?;
        let payload = bytes.get(RECORD_OVERHEAD..RECORD_OVERHEAD + u32_at(header, 4) as usize)?;
        let crc = crc32c::crc32c_append(crc32c::crc32c_append(seed, &header[4..]), payload);
        let record = Self {
            sequence: u64_at(header, 8),
            kind: header[16],
            payload,
        };
        (crc == u32_at(header, 0)).then_some(record)
    }
}

pub(super) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"))
}

pub(super) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
}

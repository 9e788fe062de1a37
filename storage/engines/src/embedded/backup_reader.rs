//! Reads the frames of a [backup](super::backup), and checks their checksums and their number.

use std::fs::File;
use std::io::{BufReader, ErrorKind, Read};
use std::path::Path;

use zajil_model::format;
use zajil_storage::Result;

use super::backup::{BYTES, END, MAGIC, PAIRS, SEGMENT, SEGMENT_SIZE};
use super::restore::{RestoreError, failed};
use crate::codec::varint::Reader;
use crate::kv::{KvWrite, read_space};

/// Maximum size of a frame. A larger length means that the file is damaged.
const FRAME_LIMIT: usize = 64 << 20;

pub(super) enum Frame {
    Pairs(Vec<KvWrite>),
    SegmentSize(u64),
    Segment(u64),
    Bytes(Vec<u8>),
}

pub(super) struct BackupReader<'a> {
    path: &'a Path,
    input: BufReader<File>,
    /// Number of frames that were begun.
    frames: u64,
    pub(super) bytes_read: u64,
}

impl<'a> BackupReader<'a> {
    pub(super) fn open(path: &'a Path) -> Result<Self, RestoreError> {
        let mut reader = Self {
            path,
            input: BufReader::new(File::open(path).map_err(failed("open", path))?),
            frames: 0,
            bytes_read: 0,
        };
        let mut head = [0; 12];
        match reader.fill(&mut head) {
            Ok(()) if head.starts_with(MAGIC) => {}
            Err(error @ RestoreError::Io { .. }) => return Err(error),
            Ok(()) | Err(_) => return Err(RestoreError::NotABackup(path.to_owned())),
        }
        let [.., a, b, c, d] = head;
        match u32::from_le_bytes([a, b, c, d]) {
            number if format::is_readable(number) => Ok(reader),
            number => Err(RestoreError::Format(number)),
        }
    }

    /// Returns `None` at the end of a complete backup.
    pub(super) fn next_frame(&mut self) -> Result<Option<Frame>, RestoreError> {
        let (kind, bytes) = self.checked_bytes()?;
        let number = bytes.as_slice().try_into().ok().map(u64::from_le_bytes);
        Ok(Some(match (kind, number) {
            (PAIRS, _) => {
                Frame::Pairs(pairs(&bytes).map_err(|_| self.damaged("a key is cut off"))?)
            }
            (SEGMENT_SIZE, Some(size)) => Frame::SegmentSize(size),
            (SEGMENT, Some(number)) => Frame::Segment(number),
            (BYTES, _) => Frame::Bytes(bytes),
            (END, Some(before)) if before == self.frames - 1 => return Ok(None),
            (END, _) => return Err(self.damaged("frames are missing")),
            _ => return Err(self.damaged("the frame kind is unknown")),
        }))
    }

    /// Creates an error for the frame that was read last.
    pub(super) fn damaged(&self, detail: &str) -> RestoreError {
        RestoreError::Damaged {
            frame: self.frames.saturating_sub(1),
            detail: detail.to_owned(),
        }
    }

    /// Returns the kind and the content of the next frame.
    fn checked_bytes(&mut self) -> Result<(u8, Vec<u8>), RestoreError> {
        self.frames += 1;
        let (mut head, mut crc) = ([0; 5], [0; 4]);
        self.fill(&mut head)?;
        let [kind, length @ ..] = head;
        let length = u32::from_le_bytes(length) as usize;
        if length > FRAME_LIMIT {
            return Err(self.damaged("the length is invalid"));
        }
        let mut bytes = vec![0; length];
        self.fill(&mut bytes)?;
        self.fill(&mut crc)?;
        if crc32c::crc32c_append(crc32c::crc32c(&[kind]), &bytes) != u32::from_le_bytes(crc) {
            return Err(self.damaged("the checksum is wrong"));
        }
        Ok((kind, bytes))
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), RestoreError> {
        self.bytes_read += bytes.len() as u64;
        let read = self.input.read_exact(bytes);
        read.map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => self.damaged("the file ends early"),
            _ => failed("read", self.path)(error),
        })
    }
}

fn pairs(bytes: &[u8]) -> Result<Vec<KvWrite>> {
    let mut reader = Reader::new("backup", bytes);
    let space = read_space(&mut reader)?;
    let mut writes = Vec::new();
    while !reader.is_empty() {
        let (key, value) = (reader.bytes()?.to_vec(), reader.bytes()?.to_vec());
        writes.push(KvWrite {
            space,
            key,
            value: Some(value),
        });
    }
    Ok(writes)
}

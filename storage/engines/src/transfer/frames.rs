//! Frame format of an export file: each item is compressed and has a checksum.
//!
//! ```text
//! magic  format  (length  crc  bytes)*
//! ```
//!
//! The checksum of a frame includes its number, so that missing, repeated and moved frames are
//! detected.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::Path;

use zajil_model::format::{FORMAT, is_readable};

use super::error::{ExportError, ImportError};
use super::format::ExportItem;

const MAGIC: &[u8; 8] = b"ZAJILEXP";

/// Maximum size of a frame, compressed or not. A larger length means damage. The largest frames
/// contain a single large row.
const FRAME_LIMIT: usize = 64 << 20;

fn sum_of(number: u64, bytes: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&number.to_le_bytes()), bytes)
}

#[derive(Debug)]
pub(super) struct ExportFrameWriter {
    out: BufWriter<File>,
    /// Number of frames so far.
    pub(super) count: u64,
    /// Checksum of these frames.
    pub(super) sum: u32,
}

impl ExportFrameWriter {
    pub(super) fn begin(file: File) -> Result<Self, ExportError> {
        let mut out = BufWriter::new(file);
        let begun = out.write_all(MAGIC);
        let begun = begun.and_then(|()| out.write_all(&u32::from(FORMAT).to_le_bytes()));
        begun.map_err(ExportError::Write)?;
        Ok(Self {
            out,
            count: 0,
            sum: 0,
        })
    }

    pub(super) fn put(&mut self, item: &ExportItem) -> Result<(), ExportError> {
        let plain = rmp_serde::to_vec_named(item)
            .map_err(|error| ExportError::Write(io::Error::other(error)))?;
        let bytes = lz4_flex::block::compress_prepend_size(&plain);
        let mut write = || {
            self.out.write_all(&(bytes.len() as u32).to_le_bytes())?;
            let sum = sum_of(self.count, &bytes);
            self.out.write_all(&sum.to_le_bytes())?;
            self.out.write_all(&bytes)
        };
        write().map_err(ExportError::Write)?;
        self.sum = crc32c::crc32c_append(self.sum, &bytes);
        self.count += 1;
        Ok(())
    }

    /// Writes the buffered data to the file.
    pub(super) fn finish(self) -> Result<File, ExportError> {
        let file = self.out.into_inner();
        file.map_err(|error| ExportError::Write(error.into_error()))
    }
}

#[derive(Debug)]
pub(super) struct ExportFrameReader<'a> {
    path: &'a Path,
    input: BufReader<File>,
    /// Number of frames so far.
    pub(super) count: u64,
    /// Checksum of these frames.
    pub(super) sum: u32,
}

impl<'a> ExportFrameReader<'a> {
    /// Opens an export. Fails if it has a newer format.
    pub(super) fn begin(path: &'a Path) -> Result<Self, ImportError> {
        let broken = |source| ImportError::Read {
            path: path.to_owned(),
            source,
        };
        let mut input = BufReader::new(File::open(path).map_err(broken)?);
        let mut head = [0; 12];
        match input.read_exact(&mut head) {
            Ok(()) if head.starts_with(MAGIC) => {}
            Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => {
                return Err(broken(error));
            }
            Ok(()) | Err(_) => return Err(ImportError::NotAnExport(path.to_owned())),
        }
        let [.., a, b, c, d] = head;
        match u32::from_le_bytes([a, b, c, d]) {
            number if is_readable(number) => Ok(Self {
                path,
                input,
                count: 0,
                sum: 0,
            }),
            number => Err(ImportError::Format(number)),
        }
    }

    /// Creates an error for the frame that was read last.
    pub(super) fn damaged(&self, detail: impl Into<String>) -> ImportError {
        ImportError::Damaged {
            frame: self.count.saturating_sub(1),
            detail: detail.into(),
        }
    }

    pub(super) fn next(&mut self) -> Result<ExportItem, ImportError> {
        self.count += 1;
        let mut head = [0; 8];
        self.fill(&mut head)?;
        let [a, b, c, d, sum @ ..] = head;
        let length = u32::from_le_bytes([a, b, c, d]) as usize;
        if length > FRAME_LIMIT {
            return Err(self.damaged("the length is invalid"));
        }
        let mut bytes = vec![0; length];
        self.fill(&mut bytes)?;
        if u32::from_le_bytes(sum) != sum_of(self.count - 1, &bytes) {
            return Err(self.damaged("its checksum is wrong"));
        }
        let item = self.unpack(&bytes)?;
        if !matches!(item, ExportItem::End(_)) {
            self.sum = crc32c::crc32c_append(self.sum, &bytes);
        }
        Ok(item)
    }

    fn unpack(&self, bytes: &[u8]) -> Result<ExportItem, ImportError> {
        let (size, packed) = lz4_flex::block::uncompressed_size(bytes)
            .map_err(|error| self.damaged(error.to_string()))?;
        if size > FRAME_LIMIT {
            return Err(self.damaged("the length is invalid"));
        }
        let plain = lz4_flex::block::decompress(packed, size);
        let plain = plain.map_err(|error| self.damaged(error.to_string()))?;
        zajil_msgpack::from_slice(&plain).map_err(|error| self.damaged(error.to_string()))
    }

    /// Whether the file has ended.
    pub(super) fn is_over(&mut self) -> Result<bool, ImportError> {
        let mut one = [0];
        match self.input.read(&mut one) {
            Ok(read) => Ok(read == 0),
            Err(source) => Err(self.broken(source)),
        }
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), ImportError> {
        self.input
            .read_exact(bytes)
            .map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => self.damaged("the file ends early"),
                _ => self.broken(error),
            })
    }

    fn broken(&self, source: io::Error) -> ImportError {
        ImportError::Read {
            path: self.path.to_owned(),
            source,
        }
    }
}

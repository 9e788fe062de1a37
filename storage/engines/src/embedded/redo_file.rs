//! Redo file: makes a flush atomic, although it is written to the database in small steps.
//!
//! One large batch for fjall, the database of the projection, keeps the disk busy for many
//! milliseconds, and all commits of the log wait. So a flush first stores its writes in this file.
//! Then it replaces the position of the projection with a [`RedoMark`], and writes to fjall in
//! small batches. The last batch contains the new position.
//!
//! If the process ends before the mark is durable, the next start replays the log from the old
//! position. If it ends while there is a mark, the next start loads the whole flush.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use zajil_storage::Result;

use super::shared::failed;
use crate::codec::varint::{self, Reader};
use crate::kv::{self, KvWrite};

/// Default for the maximum number of writes in a step. fjall needs less than half a millisecond for
/// them.
pub(super) const STEP_WRITES: usize = 256;

/// Size at which a step ends. Syncing it delays a commit of the log by less than a millisecond.
const STEP_BYTES: usize = 128 << 10;

/// First byte of a mark. It differs from the first byte of a position, which is a format version of
/// at least 1. Builds without redo files take a mark for a position of an unknown version, and
/// refuse to open a projection with an unfinished flush.
const MARK: u8 = 0;

/// Splits writes into steps of up to `max_writes`, and keeps their order.
pub(super) fn steps(writes: Vec<KvWrite>, max_writes: usize) -> Vec<Vec<KvWrite>> {
    let mut steps = Vec::new();
    let (mut step, mut bytes) = (Vec::new(), 0);
    for write in writes {
        bytes += write.key.len() + write.value.as_ref().map_or(0, Vec::len);
        step.push(write);
        if step.len() >= max_writes || bytes >= STEP_BYTES {
            steps.push(std::mem::take(&mut step));
            bytes = 0;
        }
    }
    if !step.is_empty() {
        steps.push(step);
    }
    steps
}

/// Takes the place of the projection's position while a flush is unfinished.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct RedoMark {
    /// Length of the flush in the redo file, in bytes.
    pub(super) len: u64,
    crc: u32,
}

impl RedoMark {
    pub(super) fn encode(self) -> Vec<u8> {
        let mut out = vec![MARK];
        varint::put(&mut out, self.len);
        varint::put(&mut out, u64::from(self.crc));
        out
    }

    /// Returns `None` if the value is a position.
    pub(super) fn decode(value: &[u8]) -> Result<Option<Self>> {
        let mut reader = Reader::new("position of the projection", value);
        if reader.byte()? != MARK {
            return Ok(None);
        }
        Ok(Some(Self {
            len: reader.number()?,
            crc: reader.small()?,
        }))
    }
}

/// File with the writes of one flush. The next flush overwrites them in place, so that the metadata
/// of the file system does not change. Until it is cleared, the file is as large as the largest
/// flush.
#[derive(Debug)]
pub(super) struct RedoFile(File);

impl RedoFile {
    /// Opens the file, or creates it if it is missing.
    pub(super) fn open(path: &Path) -> Result<Self> {
        let open = || -> io::Result<File> {
            let mut options = File::options();
            options.read(true).write(true).create(true).truncate(false);
            let file = options.open(path)?;
            // Sync the directory, so that a power failure does not remove the name of a new file.
            if let Some(dir) = path.parent().filter(|dir| dir.exists()) {
                File::open(dir)?.sync_all()?;
            }
            Ok(file)
        };
        open()
            .map(Self)
            .map_err(failed("open the redo file of the projection"))
    }

    /// Stores a step durably, after the steps that `mark` covers. Returns a mark that also covers
    /// this step.
    pub(super) fn append(&self, mark: RedoMark, step: &[KvWrite]) -> Result<RedoMark> {
        let mut bytes = Vec::new();
        for KvWrite { space, key, value } in step {
            kv::put_write(&mut bytes, *space, key, value.as_deref());
        }
        let written = self.0.write_all_at(&bytes, mark.len);
        written
            .and_then(|()| self.0.sync_data())
            .map_err(failed("write the redo file of the projection"))?;
        Ok(RedoMark {
            len: mark.len + bytes.len() as u64,
            crc: crc32c::crc32c_append(mark.crc, &bytes),
        })
    }

    /// Releases the disk space, for example after a flush that filled the disk. The projection must
    /// not have a mark.
    pub(super) fn clear(&self) -> Result<()> {
        let cleared = self.0.set_len(0);
        cleared.map_err(failed("clear the redo file of the projection"))
    }

    /// Reads the flush that a mark refers to.
    pub(super) fn read(&self, mark: RedoMark) -> Result<Vec<KvWrite>> {
        let mut bytes = vec![0; mark.len as usize];
        self.0
            .read_exact_at(&mut bytes, 0)
            .map_err(failed("read the redo file of the projection"))?;
        let mut reader = Reader::new("redo file of the projection", &bytes);
        if crc32c::crc32c(&bytes) != mark.crc {
            return Err(reader.fault("wrong checksum"));
        }
        let mut writes = Vec::new();
        while !reader.is_empty() {
            writes.push(kv::read_write(&mut reader)?);
        }
        Ok(writes)
    }
}

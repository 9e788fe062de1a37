//! Backups: a consistent copy of a running store in one file.
//!
//! The file contains a snapshot of the projection, and the log from its oldest record to its
//! current end. A restored store replays the log records that are newer than the snapshot.
//!
//! ```text
//! magic  format  (kind  length  bytes  crc)*
//! ```

use std::fs::File;
use std::io::{BufWriter, ErrorKind, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use zajil_model::format::FORMAT;
use zajil_storage::transfer::backup_time_row_key;
use zajil_storage::{Result, StoreError};

use super::disk_space::SpaceMonitor;
use super::fjall_kv::FjallKv;
use super::log::segment_name;
use super::projector;
use super::shared::{StoreInner, failed};
use crate::codec::varint;
use crate::kv::{KvSpace, put_space};
use crate::projection::key;
use crate::staged::{StageError, StagedFile};

pub(super) const MAGIC: &[u8; 8] = b"ZAJILBAK";

/// Frame kind: keys and values of the projection.
pub(super) const PAIRS: u8 = 1;

/// Frame kind: size of a segment in bytes.
pub(super) const SEGMENT_SIZE: u8 = 2;

/// Frame kind: number of a segment. The next frames contain its bytes.
pub(super) const SEGMENT: u8 = 3;

/// Frame kind: a part of the segment whose number came last. The segment is filled with zeros after
/// its last part.
pub(super) const BYTES: u8 = 4;

/// Frame kind: end of the backup, with the number of frames before it.
pub(super) const END: u8 = 5;

/// Approximate size of a frame. Limits the memory for a copy.
const FRAME_BYTES: usize = 1 << 20;

struct Frames<'a> {
    out: BufWriter<File>,
    count: u64,
    /// Set if the file is on the disk of the store.
    monitor: Option<&'a SpaceMonitor>,
}

impl<'a> Frames<'a> {
    fn begin(shared: &'a StoreInner, file: File) -> Result<Self> {
        let [own, store] = [file.metadata(), shared.log()?.dir().metadata()]
            .map(|metadata| metadata.ok().map(|metadata| metadata.dev()));
        let monitor = (own == store).then_some(&*shared.space_monitor);
        let mut out = BufWriter::new(file);
        out.write_all(MAGIC).map_err(failed("write the backup"))?;
        out.write_all(&u32::from(FORMAT).to_le_bytes())
            .map_err(failed("write the backup"))?;
        Ok(Self {
            out,
            count: 0,
            monitor,
        })
    }

    fn put(&mut self, kind: u8, bytes: &[u8]) -> Result<()> {
        if self
            .monitor
            .is_some_and(|monitor| !monitor.can_spare(bytes.len() as u64))
        {
            let reason = "it would fill the disk of the data folder; choose another disk";
            return Err(StoreError::io("write the backup", reason));
        }
        let crc = crc32c::crc32c_append(crc32c::crc32c(&[kind]), bytes);
        let mut write = || {
            self.out.write_all(&[kind])?;
            self.out.write_all(&(bytes.len() as u32).to_le_bytes())?;
            self.out.write_all(bytes)?;
            self.out.write_all(&crc.to_le_bytes())
        };
        write().map_err(failed("write the backup"))?;
        self.count += 1;
        Ok(())
    }

    fn finish(mut self) -> Result<File> {
        self.put(END, &self.count.to_le_bytes())?;
        let file = self.out.into_inner();
        file.map_err(|error| StoreError::io("write the backup", error.into_error()))
    }
}

/// Writes a backup. The caller must prevent retention from running meanwhile.
pub(super) fn write(shared: &StoreInner, file: &Path) -> Result<()> {
    projector::flush_if_room(shared)?;
    let (staged, opened) = StagedFile::begin(file).map_err(refused)?;
    let written = copy(shared, opened)?;
    staged.publish(&written).map_err(refused)
}

fn refused(error: StageError) -> StoreError {
    match error {
        StageError::Exists(_) | StageError::NotEmpty(_) | StageError::InUse(_) => {
            StoreError::Invalid("the backup file already exists".into())
        }
        StageError::Io { source, .. } => {
            let advice = match source.kind() {
                ErrorKind::PermissionDenied
                | ErrorKind::ReadOnlyFilesystem
                | ErrorKind::NotFound => {
                    ". The node writes the file itself, on its own machine and with its own \
                     permissions. Choose a folder that the node can write to, such as \
                     /var/backups/zajil if you installed the deb package or the tarball"
                }
                _ => "",
            };
            StoreError::io("write the backup", format!("{source}{advice}"))
        }
    }
}

fn copy(shared: &StoreInner, file: File) -> Result<File> {
    let mut frames = Frames::begin(shared, file)?;
    let kv = shared.projection.kv();
    let begun = shared.clock.now();
    let (snapshot, spaces) = shared.flusher.without_pauses(|| kv.snapshot());
    for (space, keyspace) in spaces {
        let mut pairs = head_of(space);
        FjallKv::dump(&snapshot, &keyspace, |key, value| {
            varint::put_bytes(&mut pairs, key);
            varint::put_bytes(&mut pairs, value);
            if pairs.len() >= FRAME_BYTES {
                frames.put(PAIRS, &pairs)?;
                pairs = head_of(space);
            }
            Ok(())
        })?;
        frames.put(PAIRS, &pairs)?;
    }
    let mut time = head_of(KvSpace::Main);
    varint::put_bytes(&mut time, &key::row(&backup_time_row_key()));
    varint::put_bytes(&mut time, begun.as_micros().to_string().as_bytes());
    frames.put(PAIRS, &time)?;
    copy_log(shared, &mut frames)?;
    frames.finish()
}

fn head_of(space: KvSpace) -> Vec<u8> {
    let mut out = Vec::new();
    put_space(&mut out, space);
    out
}

/// Copies the log up to its current end. Later records are left out.
fn copy_log(shared: &StoreInner, frames: &mut Frames<'_>) -> Result<()> {
    let log = shared.log()?;
    let (size, end) = (log.segment_bytes(), log.end().0);
    frames.put(SEGMENT_SIZE, &size.to_le_bytes())?;
    let (mut buffer, zeros) = (vec![0; FRAME_BYTES], vec![0; FRAME_BYTES]);
    for number in log.oldest().0 / size..=end / size {
        let path = log.dir().join(segment_name(number));
        let file = File::open(&path).map_err(failed("open a segment of the log"))?;
        frames.put(SEGMENT, &number.to_le_bytes())?;
        let used = if number == end / size {
            end % size
        } else {
            size
        };
        let (mut at, mut skipped) = (0, 0);
        while at < used {
            let piece = (used - at).min(FRAME_BYTES as u64) as usize;
            let bytes = &mut buffer[..piece];
            file.read_exact_at(bytes, at)
                .map_err(failed("read a segment of the log"))?;
            at += piece as u64;
            // A segment that was ended early is mostly zeros, which a restore adds again.
            if *bytes == zeros[..piece] {
                skipped += 1;
                continue;
            }
            for _ in 0..std::mem::take(&mut skipped) {
                frames.put(BYTES, &zeros)?;
            }
            frames.put(BYTES, bytes)?;
        }
    }
    Ok(())
}

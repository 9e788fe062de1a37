//! Restores a backup to a new data directory, completely or not at all.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use zajil_model::time::{Clock, Timestamp};
use zajil_storage::transfer::{backup_time_row_key, restore_marks, time_of_mark};
use zajil_storage::{Entry, RowStore, StoreError};

use super::backup::{BYTES, END, FrameReader, PAIRS, SEGMENT, SEGMENT_SIZE, VERSION};
use super::call::ReplyTo;
use super::fjall_kv::FjallKv;
use super::log::{Failpoints, segment_name};
use super::open::{LOG, OpenError, PROJECTION};
use super::redo_file::STEP_WRITES;
use super::{EmbeddedConfig, EmbeddedStore, last_backup, projector};
use crate::codec::{self, varint::Reader};
use crate::kv::{Kv, KvWrite, read_space};
use crate::staged::{StageError, StagedFolder};

/// The backup was not restored. The target directory is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The target directory is not empty or cannot be created.
    #[error(transparent)]
    Target(#[from] StageError),
    #[error("{} is not a backup", .0.display())]
    NotABackup(PathBuf),
    #[error("the backup has format version {version}, but this build reads {VERSION}")]
    Version { version: u32 },
    /// The backup is damaged or truncated.
    #[error("the backup is damaged at frame {frame}: {detail}")]
    Damaged {
        /// Index of the frame, from 0.
        frame: u64,
        detail: String,
    },
    #[error("cannot {operation} {}: {source}", path.display())]
    Io {
        operation: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    #[error("cannot open the restored store: {0}")]
    Open(#[from] OpenError),
    #[error("cannot write the restored store: {0}")]
    Store(#[from] StoreError),
    /// The reason that the check of the caller gave.
    #[error("{0}")]
    Refused(String),
}

fn failed<'a>(
    operation: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> RestoreError + use<'a> {
    move |source| RestoreError::Io {
        operation,
        path: path.to_owned(),
        source,
    }
}

/// Creates a data directory from a backup. Builds it beside the target and renames it at the end.
/// Returns the time of the backup, if it has one. Before the rename, `check` may refuse the data.
/// `zero_fill` is that of [`EmbeddedConfig`].
///
/// The restored store has a restore hold: nothing is sent before an operator releases it. The hold
/// is the row `Meta`/`restored`. Its value is the time in microseconds since the Unix epoch, as
/// text.
///
/// # Errors
/// The target is not empty; the file is not a backup, has another version or is damaged; or an I/O
/// operation fails. The target is unchanged then.
pub fn restore(
    file: &Path,
    dir: &Path,
    clock: Arc<dyn Clock>,
    zero_fill: bool,
    check: impl FnOnce(&dyn RowStore) -> Result<(), String>,
) -> Result<Option<Timestamp>, RestoreError> {
    let folder = StagedFolder::begin(dir, ".restoring")?;
    let on_failed = Arc::new(|reason: &str| tracing::error!(reason, "the restored store failed"));
    let config = EmbeddedConfig {
        segment_bytes: build(file, folder.path())?,
        zero_fill,
        ..EmbeddedConfig::new(folder.path(), clock, on_failed)
    };
    let backup_time = hold_sending(config, check)?;
    if let Some(at) = backup_time {
        last_backup::record(folder.path(), at);
    }
    folder.publish()?;
    Ok(backup_time)
}

/// Writes the projection and the log. Returns the size of a segment.
fn build(file: &Path, part: &Path) -> Result<u64, RestoreError> {
    let input = File::open(file).map_err(failed("open", file))?;
    let (mut frames, version) = FrameReader::begin(input).map_err(failed("read", file))?;
    match version {
        None => return Err(RestoreError::NotABackup(file.to_owned())),
        Some(VERSION) => {}
        Some(version) => return Err(RestoreError::Version { version }),
    }
    let log = part.join(LOG);
    fs::create_dir(&log).map_err(failed("create", &log))?;
    let kv = FjallKv::open(
        &part.join(PROJECTION),
        STEP_WRITES,
        Failpoints::default(),
        None,
    )?;
    let mut segments = Segments {
        dir: &log,
        size: 0,
        open: None,
    };
    loop {
        let frame = frames.count;
        let damaged = |detail: &str| RestoreError::Damaged {
            frame,
            detail: detail.to_owned(),
        };
        let (kind, bytes) = frames.next().map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => damaged("the file ends early"),
            io::ErrorKind::InvalidData => damaged("the checksum is wrong"),
            _ => failed("read", file)(error),
        })?;
        match kind {
            PAIRS => kv.commit(pairs(&bytes)?)?,
            SEGMENT_SIZE => {
                segments.size =
                    number(&bytes).ok_or_else(|| damaged("the segment size is missing"))?
            }
            SEGMENT => segments
                .begin(number(&bytes).ok_or_else(|| damaged("the segment number is missing"))?)?,
            BYTES => segments.put(&bytes)?,
            END if number(&bytes) == Some(frame) => break,
            END => return Err(damaged("frames are missing")),
            _ => return Err(damaged("the frame kind is unknown")),
        }
    }
    segments.finish()?;
    File::open(&log)
        .and_then(|dir| dir.sync_all())
        .map_err(failed("sync the directory", &log))?;
    Ok(segments.size)
}

fn number(bytes: &[u8]) -> Option<u64> {
    bytes.try_into().ok().map(u64::from_le_bytes)
}

fn pairs(bytes: &[u8]) -> Result<Vec<KvWrite>, StoreError> {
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

/// Writes log segments. The rest of each segment is filled with zeros.
struct Segments<'a> {
    dir: &'a Path,
    size: u64,
    open: Option<(File, PathBuf, u64)>,
}

impl Segments<'_> {
    fn begin(&mut self, number: u64) -> Result<(), RestoreError> {
        self.finish()?;
        let path = self.dir.join(segment_name(number));
        let file = File::create_new(&path).map_err(failed("create", &path))?;
        self.open = Some((file, path, 0));
        Ok(())
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), RestoreError> {
        if let Some((file, path, at)) = &mut self.open {
            file.write_all_at(bytes, *at)
                .map_err(failed("write", path))?;
            *at += bytes.len() as u64;
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<(), RestoreError> {
        if let Some((file, path, _)) = self.open.take() {
            let filled = file.set_len(self.size).and_then(|()| file.sync_all());
            filled.map_err(failed("write", &path))?;
        }
        Ok(())
    }
}

/// Opens the restored store, which also verifies it, and sets the restore hold.
fn hold_sending(
    config: EmbeddedConfig,
    check: impl FnOnce(&dyn RowStore) -> Result<(), String>,
) -> Result<Option<Timestamp>, RestoreError> {
    let row = Entry::Rows(restore_marks(config.clock.now()));
    let store = EmbeddedStore::open(config)?;
    check(&store).map_err(RestoreError::Refused)?;
    let (sender, receiver) = std::sync::mpsc::sync_channel(1);
    // The receiver exists until the result arrives, so sending cannot fail.
    let done = move |result| drop(sender.send(result));
    store.submit(store.call(codec::encode(vec![row])?, ReplyTo::Append(Box::new(done))));
    receiver.recv().map_err(|_| StoreError::Closed)??;
    store.stop();
    projector::flush_if_room(&store.shared)?;
    let time = store.shared.projection.row(&backup_time_row_key())?;
    Ok(time.map(|row| time_of_mark(&row.value)).transpose()?)
}

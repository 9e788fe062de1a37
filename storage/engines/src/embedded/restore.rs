//! Restores a backup to a new data directory, completely or not at all.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use zajil_model::format::FORMAT;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::transfer::{backup_time_row_key, restore_marks, time_of_mark};
use zajil_storage::{Entry, RowStore, StoreError};

use super::backup_reader::{BackupReader, Frame};
use super::call::ReplyTo;
use super::fjall_kv::FjallKv;
use super::log::{Failpoints, LogError, segment_name};
use super::open::{LOG, OpenError, PROJECTION};
use super::redo_file::STEP_WRITES;
use super::{EmbeddedConfig, EmbeddedStore, StagedStore, last_backup, projector};
use crate::codec;
use crate::kv::Kv;
use crate::staged::StageError;

/// The backup cannot be restored or is not intact. The target directory is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The target directory is not empty or cannot be created.
    #[error(transparent)]
    Target(#[from] StageError),
    #[error("{} is not a backup", .0.display())]
    NotABackup(PathBuf),
    #[error(
        "the backup has format {0}, but this version reads only formats up to {FORMAT}: use the \
         version that has made it, or a newer one"
    )]
    Format(u32),
    /// The backup is damaged or truncated.
    #[error("the backup is damaged at frame {frame}: {detail}")]
    Damaged {
        /// Index of the frame, from 0.
        frame: u64,
        detail: String,
    },
    /// The file is as it was written, but the log of its store was damaged.
    #[error(
        "the backup contains unreadable data, so check the disk of the node that made it, and \
         keep your earlier backups: {0}"
    )]
    DamagedLog(#[from] LogError),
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

pub(super) fn failed<'a>(
    operation: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> RestoreError + use<'a> {
    move |source| RestoreError::Io {
        operation,
        path: path.to_owned(),
        source,
    }
}

/// Fills a data directory from a backup, by way of a [`StagedStore`].
/// Returns the time of the backup, if it has one. `check` may refuse the staged data.
/// `zero_fill` is that of [`EmbeddedConfig`].
///
/// The restored store has a restore hold: nothing is sent before an operator releases it. The hold
/// is the row `Meta`/`restored`. Its value is the time in microseconds since the Unix epoch, as
/// text.
///
/// # Errors
/// The target is not empty; the file is not a backup, has a newer format or is damaged; or an I/O
/// operation fails. The target is unchanged then.
pub fn restore(
    file: &Path,
    dir: &Path,
    clock: Arc<dyn Clock>,
    zero_fill: bool,
    check: impl FnOnce(&dyn RowStore) -> Result<(), String>,
) -> Result<Option<Timestamp>, RestoreError> {
    let folder = StagedStore::begin(dir)?;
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
    let mut frames = BackupReader::open(file)?;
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
    while let Some(frame) = frames.next_frame()? {
        match frame {
            Frame::Pairs(pairs) => kv.commit(pairs)?,
            Frame::SegmentSize(size) => segments.size = size,
            Frame::Segment(number) => segments.begin(number)?,
            Frame::Bytes(bytes) => segments.put(&bytes)?,
        }
    }
    segments.finish()?;
    File::open(&log)
        .and_then(|dir| dir.sync_all())
        .map_err(failed("sync the directory", &log))?;
    Ok(segments.size)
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
    store.shared.projection.raise_format()?;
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

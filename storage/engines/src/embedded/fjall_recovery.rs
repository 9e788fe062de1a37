//! Opens a fjall database, and repairs the effects of crashes that fjall does not handle itself.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use fjall::Database;

/// Size of the pieces in which a journal is read.
const PIECE_BYTES: usize = 1 << 20;

/// Opens a database with `open_database`. Handles two cases in which fjall would refuse to open it:
///
/// - A crash interrupted the creation of the database. fjall neither continues nor repeats it.
/// - A power failure interrupted a batch. fjall discards the batch if its end is missing. But a
///   disk stores the parts of a file in any order, so the end can exist while a part before it is
///   missing. fjall reports this as damage, and the node would not start.
///
/// An interrupted batch was never reported as written, so the log or the redo file still has it.
pub(super) fn open(
    dir: &Path,
    open_database: impl Fn() -> fjall::Result<Database>,
) -> fjall::Result<Database> {
    remove_unfinished(dir)?;
    let error = match open_database() {
        Err(error @ fjall::Error::JournalRecovery(_)) => error,
        opened => return opened,
    };
    let Some(last) = LastByte::find(dir)? else {
        return Err(error);
    };
    // Erase the last byte. Then fjall finds no end of the batch, and discards it.
    last.write(0)?;
    match open_database() {
        Ok(database) => {
            tracing::info!("discarded a write to the projection that a power failure interrupted");
            Ok(database)
        }
        Err(_) => {
            // The damage is in an earlier batch, so restore the byte.
            last.write(last.value)?;
            Err(error)
        }
    }
}

/// Removes the files that keep fjall from repeating an interrupted creation.
fn remove_unfinished(dir: &Path) -> io::Result<()> {
    let (version, journal) = (dir.join("version"), dir.join("0.jnl"));
    // fjall writes the version last, and creates keyspaces only afterwards.
    let is_created = if_exists(fs::metadata(&version))?.is_some_and(|version| version.len() > 0);
    let mut keyspaces = if_exists(fs::read_dir(dir.join("keyspaces")))?;
    if is_created || keyspaces.as_mut().is_some_and(|all| all.next().is_some()) {
        return Ok(());
    }
    for file in [version, journal] {
        if_exists(fs::remove_file(file))?;
    }
    Ok(())
}

/// Returns `None` if the file or directory is missing.
fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Last byte of the last batch in the newest journal. Only zeros follow it.
struct LastByte {
    journal: File,
    offset: u64,
    value: u8,
}

impl LastByte {
    fn find(dir: &Path) -> io::Result<Option<Self>> {
        let Some(path) = newest_journal(dir)? else {
            return Ok(None);
        };
        let journal = File::options().read(true).write(true).open(path)?;
        let mut piece = vec![0_u8; PIECE_BYTES];
        let mut end = journal.metadata()?.len();
        while end > 0 {
            let len = end.min(PIECE_BYTES as u64) as usize;
            end -= len as u64;
            journal.read_exact_at(&mut piece[..len], end)?;
            if let Some(index) = piece[..len].iter().rposition(|byte| *byte != 0) {
                return Ok(Some(Self {
                    journal,
                    offset: end + index as u64,
                    value: piece[index],
                }));
            }
        }
        Ok(None)
    }

    fn write(&self, value: u8) -> io::Result<()> {
        self.journal.write_all_at(&[value], self.offset)
    }
}

/// Returns the journal with the highest number.
pub(super) fn newest_journal(dir: &Path) -> io::Result<Option<PathBuf>> {
    let mut newest: Option<(u64, PathBuf)> = None;
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str());
        let number = name.and_then(|name| name.strip_suffix(".jnl")?.parse().ok());
        if let Some(number) = number {
            newest = newest.max(Some((number, path)));
        }
    }
    Ok(newest.map(|(_, path)| path))
}

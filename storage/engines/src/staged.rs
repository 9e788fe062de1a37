//! Atomic creation of files and folders: they have a temporary name until they are complete.
//!
//! After a crash, the final name either does not exist or refers to complete content.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// File mode: only the user that runs the node may read the data.
const PRIVATE_FILE: u32 = 0o600;

const PRIVATE_FOLDER: u32 = 0o700;

/// Creating a file or folder failed. An existing file or folder of that name is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum StageError {
    #[error("{} exists already", .0.display())]
    Exists(PathBuf),
    #[error("{} is not empty", .0.display())]
    NotEmpty(PathBuf),
    #[error("cannot {operation} {}", path.display())]
    Io {
        operation: &'static str,
        path: PathBuf,
        source: io::Error,
    },
}

fn failed<'a>(
    operation: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> StageError + use<'a> {
    move |source| StageError::Io {
        operation,
        path: path.to_owned(),
        source,
    }
}

fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Syncs the parent folder, which makes the new name durable.
fn sync_names(path: &Path) -> Result<(), StageError> {
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    let synced = File::open(parent).and_then(|folder| folder.sync_all());
    synced.map_err(failed("sync the folder", parent))
}

/// A temporary file. It is removed on drop unless it got its final name.
#[derive(Debug)]
pub(crate) struct StagedFile {
    path: PathBuf,
    part: PathBuf,
    named: bool,
}

impl StagedFile {
    /// Creates a temporary file beside `path`. Fails if `path` exists.
    pub(crate) fn begin(path: &Path) -> Result<(Self, File), StageError> {
        if path.exists() {
            return Err(StageError::Exists(path.to_owned()));
        }
        let part = beside(path, ".part");
        let opened = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(PRIVATE_FILE)
            .open(&part);
        let file = opened.map_err(failed("make", &part))?;
        let path = path.to_owned();
        let staged = Self {
            path,
            part,
            named: false,
        };
        Ok((staged, file))
    }

    /// Syncs the file and gives it its final name.
    pub(crate) fn publish(mut self, file: &File) -> Result<(), StageError> {
        file.sync_all().map_err(failed("sync", &self.part))?;
        fs::rename(&self.part, &self.path)
            .map_err(failed("rename the temporary file to", &self.path))?;
        self.named = true;
        sync_names(&self.path)
    }
}

impl Drop for StagedFile {
    fn drop(&mut self) {
        if !self.named
            && let Err(error) = fs::remove_file(&self.part)
        {
            tracing::warn!(%error, file = %self.part.display(), "cannot remove a temporary file");
        }
    }
}

/// A temporary folder. It is removed on drop unless it got its final name.
#[derive(Debug)]
pub struct StagedFolder {
    dir: PathBuf,
    part: PathBuf,
    named: bool,
}

impl StagedFolder {
    /// Creates a temporary folder beside `dir`. Removes the temporary folder of an earlier attempt.
    ///
    /// # Errors
    /// `dir` exists and is not empty, or an I/O operation fails.
    pub fn begin(dir: &Path, suffix: &str) -> Result<Self, StageError> {
        if dir.exists() {
            let mut entries = fs::read_dir(dir).map_err(failed("list", dir))?;
            if entries.next().is_some() {
                return Err(StageError::NotEmpty(dir.to_owned()));
            }
        }
        let part = beside(dir, suffix);
        if part.exists() {
            let removed = fs::remove_dir_all(&part);
            removed.map_err(failed(
                "remove the temporary folder of an earlier attempt",
                &part,
            ))?;
        }
        let mut builder = DirBuilder::new();
        let made = builder.recursive(true).mode(PRIVATE_FOLDER).create(&part);
        made.map_err(failed("make", &part))?;
        Ok(Self {
            dir: dir.to_owned(),
            part,
            named: false,
        })
    }

    /// Path of the temporary folder.
    pub fn path(&self) -> &Path {
        &self.part
    }

    /// Gives the folder its final name.
    ///
    /// # Errors
    /// An I/O operation fails.
    pub fn publish(mut self) -> Result<(), StageError> {
        if self.dir.exists() {
            fs::remove_dir(&self.dir).map_err(failed("replace", &self.dir))?;
        }
        fs::rename(&self.part, &self.dir)
            .map_err(failed("rename the temporary folder to", &self.dir))?;
        self.named = true;
        sync_names(&self.dir)
    }
}

impl Drop for StagedFolder {
    fn drop(&mut self) {
        if !self.named
            && let Err(error) = fs::remove_dir_all(&self.part)
        {
            tracing::warn!(%error, dir = %self.part.display(), "cannot remove a temporary folder");
        }
    }
}

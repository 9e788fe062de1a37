//! Errors of exports and imports.

use std::io;
use std::path::PathBuf;

use zajil_model::format::FORMAT;
use zajil_storage::StoreError;

use crate::staged::StageError;

/// The export failed and created no file.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error(transparent)]
    Stage(#[from] StageError),
    #[error("cannot write the export")]
    Write(#[source] io::Error),
    #[error("cannot read the store")]
    Store(#[from] StoreError),
    #[error("the store is empty")]
    EmptyStore,
}

#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    #[error("{} is no export", .0.display())]
    NotAnExport(PathBuf),
    #[error(
        "the export has format {0}, but this version reads only formats up to {FORMAT}: use the \
         version that has made it, or a newer one"
    )]
    Format(u32),
    /// The export is damaged or truncated.
    #[error("the export is damaged at frame {frame}: {detail}")]
    Damaged {
        /// Index of the frame, from 0.
        frame: u64,
        detail: String,
    },
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{0} is not empty: an import needs an empty store")]
    NotEmpty(String),
    #[error("a previous import into {0} did not finish; drop it and import again")]
    Unfinished(String),
    #[error("cannot write to the store; it is incomplete and will not be served")]
    Store(#[from] StoreError),
}

//! What the released versions offer and store, as files that these versions wrote.
//!
//! `tests/released` lists the interfaces of the last release, and `tests/data/VERSION` has the data
//! of every release. So no test needs an old program, except those of upgrades.
//!
//! After a release, name it in [`previous_version`](crate::previous_version). Rename the folder of
//! the interfaces, and add its new command lines and settings. Copy the scripts of its predecessor,
//! and add to them. Then run the ignored tests `manual_write_…` of the scenarios `released_…`, with
//! its program in `ZAJIL_TEST_PREVIOUS`. Check that `responses.ndjson` shows the new values.
//!
//! Remove from `metrics.txt` what not every node has: the metrics `process_alloc…` of test builds,
//! and the labels of `zajil_instance_oldest_age_seconds`, which appear only while a message waits.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

pub mod data;
mod deleted_number;
pub mod interface;
pub mod meta_format;
mod responses;
mod script;
mod waiting;

/// Returns the folder with the data that a version stored.
pub fn data_folder(version: &str) -> PathBuf {
    tests_folder().join("data").join(version)
}

/// # Errors
/// The file cannot be read. The error names it.
pub fn read_text(file: &Path) -> Result<String> {
    std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))
}

fn tests_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

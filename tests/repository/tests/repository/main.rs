//! Tests of the repository itself: its documents and its structure.

use std::path::{Path, PathBuf};

mod features;
mod guarantees;

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

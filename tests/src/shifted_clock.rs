//! Runs a process at another date, with the library in `shifted_clock.c`.

use std::path::PathBuf;
use std::sync::LazyLock;

use tokio::process::Command;

use crate::program;

static LIBRARY: LazyLock<PathBuf> = LazyLock::new(build);

/// Adds `seconds` to the wall clock of a command.
pub(crate) fn shift(command: &mut Command, seconds: i64) {
    command.env("LD_PRELOAD", &*LIBRARY);
    command.env("CLOCK_SHIFT_SECONDS", seconds.to_string());
}

fn build() -> PathBuf {
    let library = program::path().with_file_name("shifted_clock.so");
    // Processes of another test program may use the library, so replace it in one step.
    let draft = library.with_extension(std::process::id().to_string());
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/shifted_clock.c");
    let mut compiler = std::process::Command::new("cc");
    compiler.args(["-shared", "-fPIC", source, "-ldl", "-o"]);
    let ended = compiler.arg(&draft).status().expect("cc is installed");
    assert!(ended.success(), "{compiler:?} ended with {ended}");
    std::fs::rename(&draft, &library).expect("the target folder is writable");
    library
}

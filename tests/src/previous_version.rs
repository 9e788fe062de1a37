//! Builds the program of the previous version from git. Only the tests of upgrades need it.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tokio::process::Command;
use tokio::sync::Mutex;

use crate::program;
use crate::test_run::setting;

pub const VERSION: &str = "0.8";

const COMMIT: &str = "d475d8f22";

/// Returns the program that `ZAJIL_TEST_PREVIOUS` names, else the one that long runs build.
pub fn path() -> PathBuf {
    path_if_named().unwrap_or_else(|| folder().join("debug/zajil"))
}

pub fn path_if_named() -> Option<PathBuf> {
    setting("ZAJIL_TEST_PREVIOUS").map(PathBuf::from)
}

/// Builds the program unless it exists. This takes as long as a full build, so only tests of the
/// long form call this function.
///
/// # Errors
/// `ZAJIL_TEST_PREVIOUS` names no file, or the commit is not in this repository or does not build.
pub async fn provide() -> Result<()> {
    // Tests that run side by side would unpack the source over each other's build.
    static BUILDING: Mutex<()> = Mutex::const_new(());
    let _building = BUILDING.lock().await;
    if path().exists() {
        return Ok(());
    }
    ensure!(
        path_if_named().is_none(),
        "ZAJIL_TEST_PREVIOUS names {}, which does not exist",
        path().display()
    );
    build().await
}

async fn build() -> Result<()> {
    let source = folder().join("source");
    std::fs::create_dir_all(&source)?;
    let repository = Path::new(env!("CARGO_MANIFEST_DIR"));
    let archive = folder().join("source.tar");
    let mut git = Command::new("git");
    git.arg("-C").arg(repository.join(".."));
    git.args(["archive", "--format", "tar", "--output"]);
    git.arg(&archive).arg(COMMIT);
    run(git).await?;
    let mut tar = Command::new("tar");
    tar.arg("-xf").arg(&archive).arg("-C").arg(&source);
    run(tar).await?;
    let mut cargo = Command::new("cargo");
    cargo.args([
        "build",
        "--locked",
        "--package",
        "zajil-node",
        "--target-dir",
    ]);
    cargo.arg(folder()).current_dir(&source);
    run(cargo).await
}

fn folder() -> PathBuf {
    let built = program::path();
    let target = built.parent().and_then(Path::parent);
    target
        .expect("cargo puts programs into target/debug")
        .join(format!("version-{VERSION}"))
}

async fn run(mut command: Command) -> Result<()> {
    let ended = command.status().await;
    let ended = ended.with_context(|| format!("cannot start {command:?}"))?;
    ensure!(ended.success(), "{command:?} ended with {ended}");
    Ok(())
}

//! Runs the script `server`, which starts and stops CQL nodes.

use std::process::{Output, Stdio};

use anyhow::{Context, Result, ensure};

/// Runs the script. Returns its output.
pub(crate) async fn script(arguments: &[&str]) -> Result<String> {
    let ran = tokio::process::Command::from(command(arguments)).output();
    read_output(ran.await)
}

/// Like [`script`], for `drop`, which cannot await.
pub(crate) fn script_now(arguments: &[&str]) -> Result<String> {
    read_output(command(arguments).output())
}

fn command(arguments: &[&str]) -> std::process::Command {
    let mut command = std::process::Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/server"));
    command.args(arguments).stdin(Stdio::null());
    command
}

fn read_output(ran: std::io::Result<Output>) -> Result<String> {
    let ran = ran.context("cannot run tests/cql/server")?;
    let why = String::from_utf8_lossy(&ran.stderr);
    ensure!(ran.status.success(), "{}", why.trim());
    Ok(String::from_utf8_lossy(&ran.stdout).into_owned())
}

#[expect(
    clippy::disallowed_methods,
    reason = "options of a test run are no settings of a node"
)]
pub(crate) fn setting(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

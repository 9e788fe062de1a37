//! Fault injection: runs a node whose store fails at a chosen step.
//!
//! Failpoints are not available in the real program. So the test executable starts itself as
//! another process, in which an ignored test runs the `serve` command with failpoints.

use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result, bail};
use clap::Parser;
use serde::{Deserialize, Serialize};
use tokio::process::Command;
use zajil_node::ProcessHooks;
use zajil_node::cli::{Cli, Command as Does};
use zajil_node::command::serve;
use zajil_storage_engines::embedded::EmbeddedConfig;
use zajil_storage_engines::embedded::log::Failpoints;

use crate::program;

/// Environment variable that contains the [`Instructions`] of a process as JSON.
const INSTRUCTIONS: &str = "INSTRUMENTED_NODE";

/// Maximum number of writes in a step of a flush. It is so low that under load, each flush has
/// several steps.
const FLUSH_STEP_WRITES: usize = 8;

/// A fault in a flush is reached after so many bytes, instead of after seconds. Other faults keep
/// the usual budget, so that their crash leaves a long log to replay.
const EARLY_FLUSH_BYTES: usize = 128 << 10;

/// Effect of a fault.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum FaultEffect {
    /// The process aborts.
    Abort,
    /// The step fails once.
    Fail,
}

/// Fault that is triggered at a step of the store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InjectedFault {
    /// Name of the step, see [`Failpoints`].
    pub step: String,
    /// Number of the hit that triggers the fault, from 1. A hit is one execution of the step.
    pub hit: u32,
    pub effect: FaultEffect,
    /// Hits are counted only after this file was created. `None` counts them from the start.
    pub armed_by: Option<PathBuf>,
}

/// Node with small log segments and an optional fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstrumentedNode {
    /// Name of the ignored test that calls [`run_node`].
    pub test: String,
    pub segment_bytes: u64,
    /// Whether the log bypasses the page cache.
    pub direct: bool,
    pub fault: Option<InjectedFault>,
}

/// Instructions for the process that runs the node.
#[derive(Debug, Serialize, Deserialize)]
struct Instructions {
    arguments: Vec<String>,
    node: InstrumentedNode,
}

impl InstrumentedNode {
    /// Returns a command that runs the node in a folder.
    ///
    /// # Errors
    /// The running executable cannot be found.
    pub fn command(&self, arguments: &[&str], folder: &Path) -> Result<Command> {
        let arguments = arguments.iter().map(|&one| one.to_owned()).collect();
        let instructions = Instructions {
            arguments,
            node: self.clone(),
        };
        let executable = std::env::current_exe().context("a process knows its program")?;
        let mut command = program::isolated_command(executable, folder);
        command
            .args(["--exact", &self.test, "--ignored", "--nocapture"])
            .env(INSTRUCTIONS, serde_json::to_string(&instructions)?);
        Ok(command)
    }

    fn adjust(&self, config: EmbeddedConfig) -> EmbeddedConfig {
        let mut budgets = config.budgets;
        if self.fault.as_ref().is_some_and(InjectedFault::is_in_flush) {
            budgets.flush_bytes = EARLY_FLUSH_BYTES;
        }
        EmbeddedConfig {
            segment_bytes: self.segment_bytes,
            direct: self.direct,
            flush_step_writes: FLUSH_STEP_WRITES,
            budgets,
            failpoints: self
                .fault
                .clone()
                .map_or_else(Failpoints::default, InjectedFault::failpoints),
            ..config
        }
    }
}

impl InjectedFault {
    fn is_in_flush(&self) -> bool {
        [
            Failpoints::FLUSH,
            Failpoints::FLUSH_MARK,
            Failpoints::FLUSHED,
        ]
        .contains(&&*self.step)
    }

    fn failpoints(self) -> Failpoints {
        let hits = AtomicU32::new(0);
        Failpoints::new(move |step| {
            let armed = self.armed_by.as_ref().is_none_or(|file| file.exists());
            if step != self.step || !armed || hits.fetch_add(1, Ordering::SeqCst) + 1 != self.hit {
                return Ok(());
            }
            match self.effect {
                FaultEffect::Abort => std::process::abort(),
                FaultEffect::Fail => Err(io::Error::other("the disk did not confirm it")),
            }
        })
    }
}

/// Runs the node that the parent process describes, until it has stopped.
///
/// # Errors
/// The test was not started by [`InstrumentedNode::command`], or the node failed.
#[expect(
    clippy::disallowed_methods,
    reason = "instructions for a test process are no setting of a node"
)]
pub fn run_node() -> Result<()> {
    let instructions =
        std::env::var(INSTRUCTIONS).context("only other tests can start this test")?;
    let Instructions { arguments, node } = serde_json::from_str(&instructions)?;
    let cli = Cli::try_parse_from(std::iter::once("zajil".to_owned()).chain(arguments))?;
    let Some(Does::Serve(args)) = cli.command else {
        bail!("only `zajil serve` is supported")
    };
    let change = |process: ProcessHooks| ProcessHooks {
        adjust_store: Arc::new(move |config| node.adjust(config)),
        ..process
    };
    let ended = serve::run_in(&cli.settings, &args, change)?;
    anyhow::ensure!(ended == ExitCode::SUCCESS, "the node ended with {ended:?}");
    Ok(())
}

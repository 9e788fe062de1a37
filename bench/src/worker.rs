//! Child processes of the benchmarks. Each runs this program again, and gets commands over its
//! standard input.
//!
//! A child runs one task that needs its own process: the load generator, webhook receivers, the
//! simulated Graph API, or a node that is killed or whose memory is measured. It responds to each
//! command with one line, and ends when its input is closed.

use std::io;
use std::process::Stdio;

use anyhow::{Context, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::runtime::Runtime;
use zajil_node::runtime::build_runtime;

use crate::driver::{self, LoadPlan};
use crate::graph::{self, GraphPlan};
use crate::node::{self, NodePlan};
use crate::receivers;
use crate::test_node;

/// The hidden subcommand of child processes.
pub(crate) const SUBCOMMAND: &str = "worker";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum ChildTask {
    /// Sends requests and prints the results.
    Drive(LoadPlan),
    /// Runs a node until it is stopped or killed.
    Node(NodePlan),
    /// Receives webhooks on this many addresses, and reports their delays.
    Receive(usize),
    /// Simulates the Graph API.
    Graph(GraphPlan),
}

/// A running child process. Dropping this value kills the process.
#[derive(Debug)]
pub(crate) struct ChildProcess {
    child: Child,
    input: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
}

impl ChildProcess {
    pub(crate) async fn start(task: &ChildTask) -> Result<Self> {
        let program = std::env::current_exe().context("cannot find this program")?;
        let mut child = Command::new(program)
            .arg(SUBCOMMAND)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .context("cannot start a child")?;
        let input = child.stdin.take().context("the child has no input")?;
        let output = child.stdout.take().context("the child has no output")?;
        let mut process = Self {
            child,
            input,
            lines: BufReader::new(output).lines(),
        };
        process.send_line(&serde_json::to_string(task)?).await?;
        Ok(process)
    }

    /// Sends a command and returns the response.
    pub(crate) async fn call<T: DeserializeOwned>(
        &mut self,
        command: &impl Serialize,
    ) -> Result<T> {
        self.send_line(&serde_json::to_string(command)?).await?;
        self.read().await
    }

    /// Reads the next line of the child's output as JSON.
    pub(crate) async fn read<T: DeserializeOwned>(&mut self) -> Result<T> {
        let line = self.read_line().await?;
        serde_json::from_str(&line).with_context(|| format!("unexpected output of a child: {line}"))
    }

    /// Writes a line to the child's input.
    async fn send_line(&mut self, line: &str) -> Result<()> {
        self.input
            .write_all(format!("{line}\n").as_bytes())
            .await
            .context("the child is gone")
    }

    /// Reads the next line of the child's output.
    pub(crate) async fn read_line(&mut self) -> Result<String> {
        let line = self
            .lines
            .next_line()
            .await
            .context("cannot read from the child")?;
        line.context("the child ended early: see its error output")
    }

    /// Kills the child with `SIGKILL` and waits until it has ended.
    pub(crate) async fn kill(mut self) -> Result<()> {
        self.child.kill().await.context("cannot kill the child")
    }

    /// Closes the input of the child and waits until it has ended.
    pub(crate) async fn wait(mut self) -> Result<()> {
        drop(self.input);
        self.child
            .wait()
            .await
            .context("cannot wait for the child")?;
        Ok(())
    }
}

/// Runs a task in the child process.
pub(crate) fn run() -> Result<()> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    match serde_json::from_str(&line)? {
        ChildTask::Drive(plan) => {
            let driven = one_thread()?.block_on(driver::drive(plan))?;
            println!("{}", serde_json::to_string(&driven)?);
            Ok(())
        }
        ChildTask::Node(plan) => test_node::runtime(false)?.block_on(node::run(plan)),
        ChildTask::Receive(count) => one_thread()?.block_on(receivers::run(count)),
        ChildTask::Graph(plan) => build_runtime()?.block_on(graph::run(plan)),
    }
}

/// Creates a runtime with one thread, which takes as little of the machine as possible.
fn one_thread() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

/// Reads the next command in the child process. Returns `None` when the parent has ended.
pub(crate) async fn next_command<T: DeserializeOwned>() -> Result<Option<T>> {
    let line = zajil_tasks::spawn_blocking(|| {
        let mut line = String::new();
        io::stdin().read_line(&mut line).map(|_| line)
    });
    let line = line.await??;
    Ok(if line.is_empty() {
        None
    } else {
        Some(serde_json::from_str(&line)?)
    })
}

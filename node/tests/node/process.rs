//! Test helpers that run `zajil` commands and nodes as processes.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Output, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

/// Arguments that run a node on free ports, without writing the zeros of its log.
pub(crate) const SERVE: [&str; 7] = [
    "serve",
    "--listen",
    "127.0.0.1:0",
    "--operations-listen",
    "127.0.0.1:0",
    "--set",
    "storage.zero_fill=false",
];

/// Prepares a command. Its input and output are pipes.
pub(crate) fn command(folder: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_zajil"));
    command
        .args(args)
        .current_dir(folder)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command
}

pub(crate) fn spawn(folder: &Path, args: &[&str]) -> Child {
    command(folder, args).spawn().expect("zajil runs")
}

/// Creates a named pipe. A command that reads it waits until the test writes to it.
pub(crate) fn create_pipe(path: &Path) {
    let created = Command::new("mkfifo").arg(path).status();
    assert!(created.expect("mkfifo runs").success());
}

/// Runs a command that may fail, with standard input.
pub(crate) fn run_with(folder: &Path, args: &[&str], input: impl AsRef<[u8]>) -> Output {
    let mut child = spawn(folder, args);
    let mut stdin = child.stdin.take().expect("it is a pipe");
    // A command that reads no input may have ended already.
    stdin.write_all(input.as_ref()).ok();
    drop(stdin);
    child.wait_with_output().expect("it is our child")
}

/// Runs a command that may fail.
pub(crate) fn run(folder: &Path, args: &[&str]) -> Output {
    run_with(folder, args, "")
}

/// Runs a command that must succeed. Returns its output.
pub(crate) fn zajil(folder: &Path, args: &[&str]) -> String {
    let output = run(folder, args);
    assert!(
        output.status.success(),
        "zajil {args:?}: {}",
        stderr(&output)
    );
    stdout(&output)
}

/// Runs a command that must succeed, with `--json`. Returns its result.
pub(crate) fn result(folder: &Path, args: &[&str]) -> Value {
    json(zajil(folder, &[args, &["--json"]].concat()))
}

pub(crate) fn json(text: impl AsRef<[u8]>) -> Value {
    let text = String::from_utf8_lossy(text.as_ref());
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("no JSON: {text}"))
}

pub(crate) fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).expect("UTF-8")
}

pub(crate) fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

pub(crate) fn create_key(folder: &Path) -> String {
    let key = result(folder, &["key", "create", "web"]);
    key["key"].as_str().expect("it is shown once").to_owned()
}

/// Returns the URL of a listener of the running node: `api` or `operations`.
pub(crate) fn url(folder: &Path, listener: &str) -> String {
    let node = std::fs::read(folder.join("zajil-data/node.json")).expect("the node runs");
    format!(
        "http://{}",
        json(node)[listener].as_str().expect("an address")
    )
}

/// Node process, which is killed when the test ends.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    /// Starts a node and waits until it listens.
    pub(crate) fn start(folder: &Path) -> Self {
        Self::start_on(folder, "zajil-data")
    }

    pub(crate) fn start_on(folder: &Path, data_dir: &str) -> Self {
        let mut child = Command::new(env!("CARGO_BIN_EXE_zajil"))
            .args(SERVE)
            .args(["--data-dir", data_dir])
            .current_dir(folder)
            .stdout(Stdio::piped())
            .spawn()
            .expect("zajil runs");
        let lines = BufReader::new(child.stdout.take().expect("it is a pipe")).lines();
        let listens = lines
            .map_while(Result::ok)
            .any(|line| line.starts_with("Zajil listens"));
        assert!(
            listens,
            "the node ended before it listened: {:?}",
            child.wait()
        );
        Self(child)
    }

    /// Waits until the node ends. Sends no signal.
    pub(crate) fn ended(mut self) -> ExitStatus {
        self.0.wait().expect("it is our child")
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).expect("it is our child");
    }

    /// Stops the node gracefully.
    pub(crate) fn stop(self) {
        self.signal(Signal::TERM);
        assert!(self.ended().success());
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Ignore errors: the node may have ended already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

//! A node as a separate process, which can be killed, frozen, stopped and restarted.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use parking_lot::RwLock;
use serde::Deserialize;

use crate::clock::wall_micros;
use crate::fault_injection::InstrumentedNode;
use crate::http::{Http, RequestOptions, Response};
use crate::network::Host;
use crate::operator::Operator;
use crate::program::{Program, RunningProcess};
use crate::wait::{seconds, until};

/// Time limit for a node to become ready. It is far longer than necessary, for busy machines.
const READY_TIMEOUT: Duration = seconds(60);

/// Process and addresses of a running node, as stored in `node.json` in its data folder.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct NodeInfo {
    pub pid: u32,
    /// Integration and Dashboard APIs.
    pub api: SocketAddr,
    /// Health checks, metrics and operator commands.
    pub operations: SocketAddr,
}

impl NodeInfo {
    fn read(folder: &Path) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(folder.join("node.json")).ok()?).ok()
    }
}

/// Current addresses of a node, or `None` while it does not run. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct NodeAddresses(Arc<RwLock<Option<NodeInfo>>>);

impl NodeAddresses {
    /// Address of the Integration and Dashboard APIs.
    pub fn api(&self) -> Option<SocketAddr> {
        self.0.read().map(|info| info.api)
    }

    /// Address of health checks, metrics and operator commands.
    pub fn operations(&self) -> Option<SocketAddr> {
        self.0.read().map(|info| info.operations)
    }

    fn set(&self, info: Option<NodeInfo>) {
        *self.0.write() = info;
    }
}

/// Options for the start of a node.
#[derive(Clone, Debug, Default)]
pub struct NodeOptions {
    /// Passed as `--set KEY=VALUE`.
    pub settings: Vec<(String, String)>,
    pub program: Program,
    /// Node with failpoints, which runs instead of the program.
    pub instrumented: Option<InstrumentedNode>,
    /// Host of a simulated network. `None` uses the network of this machine.
    pub host: Option<Host>,
}

impl NodeOptions {
    /// Default settings, but with free ports. The program under test also leaves out the zeros of
    /// its log, unless the test asks for [them](Self::with_zero_fill).
    pub fn new() -> Self {
        Self::default()
    }

    /// Lets the node fill its log with zeros as in production, which writes 192 MiB.
    #[must_use]
    pub fn with_zero_fill(self) -> Self {
        self.with("storage.zero_fill", "true")
    }

    #[must_use]
    pub fn with(mut self, key: &str, value: impl Into<String>) -> Self {
        self.settings.push((key.to_owned(), value.into()));
        self
    }

    #[must_use]
    pub fn run_as(self, program: Program) -> Self {
        Self { program, ..self }
    }

    /// Runs the node on a host of a simulated network.
    #[must_use]
    pub fn on_host(self, host: Host) -> Self {
        let host = Some(host);
        Self { host, ..self }
    }

    /// Runs another command than `serve` with these settings, and returns its output.
    ///
    /// # Errors
    /// See [`Program::run`].
    pub async fn run(&self, words: &[&str], folder: &Path) -> Result<String> {
        let arguments = self.after(words);
        let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
        self.program.run(&arguments, folder).await
    }

    /// Returns the words of a command, followed by the settings.
    fn after(&self, words: &[&str]) -> Vec<String> {
        let mut arguments: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        // The settings of the test follow, so that they override this one.
        if self.instrumented.is_none() && is_under_test(self.program) {
            arguments.extend(["--set", "storage.zero_fill=false"].map(str::to_owned));
        }
        for (key, value) in &self.settings {
            arguments.extend(["--set".to_owned(), format!("{key}={value}")]);
        }
        arguments
    }

    fn address(&self) -> IpAddr {
        let host = self.host.as_ref();
        host.map_or(Ipv4Addr::LOCALHOST, |host| host.address).into()
    }

    /// Runs the node with failpoints, instead of the program.
    #[must_use]
    pub fn run_instrumented(self, node: InstrumentedNode) -> Self {
        Self {
            instrumented: Some(node),
            ..self
        }
    }
}

/// Returns false for the benchmark, which measures the settings of production, and for the previous
/// version, which may not know a setting of this one.
const fn is_under_test(program: Program) -> bool {
    match program {
        Program::UnderTest => true,
        Program::Shifted { of, .. } => is_under_test(*of),
        _ => false,
    }
}

/// A node with its own data folder, running or not.
#[derive(Debug)]
pub struct Node {
    folder: PathBuf,
    options: NodeOptions,
    running: Option<RunningProcess>,
    addresses: NodeAddresses,
    http: Http,
}

impl Node {
    /// Starts a node with its data in `folder`, and waits until it is ready.
    ///
    /// # Errors
    /// The node ended, or was not ready in time.
    pub async fn start(folder: &Path, options: NodeOptions) -> Result<Self> {
        let mut node = Self {
            folder: folder.to_owned(),
            options,
            running: None,
            addresses: NodeAddresses::default(),
            http: Http::new(),
        };
        node.start_again().await?;
        Ok(node)
    }

    /// Starts the node again with the same data, and waits until it is ready.
    ///
    /// # Errors
    /// The node ended, or was not ready in time.
    pub async fn start_again(&mut self) -> Result<()> {
        self.launch()?;
        self.await_ready().await
    }

    /// Like [`Self::start_again`], but does not wait. Customers do not use the node until
    /// [`Self::await_ready`] has returned.
    ///
    /// # Errors
    /// The process cannot be started.
    pub fn launch(&mut self) -> Result<()> {
        let data = self.folder.to_string_lossy();
        let anywhere = SocketAddr::new(self.options.address(), 0).to_string();
        let arguments = self.options.after(&[
            "serve",
            "--listen",
            &anywhere,
            "--operations-listen",
            &anywhere,
            "--data-dir",
            &data,
        ]);
        let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
        let (program, home) = (self.options.program, self.home());
        let command = match (&self.options.instrumented, &self.options.host) {
            (None, None) => program.command(&arguments, home),
            (None, Some(host)) => program.command_on(host, &arguments, home),
            (Some(node), _) => node.command(&arguments, home)?,
        };
        self.running = Some(RunningProcess::start(command, &self.log_file())?);
        Ok(())
    }

    /// Runs the node with failpoints, instead of the program, from the next start on.
    pub fn run_instrumented_next(&mut self, node: InstrumentedNode) {
        self.options.instrumented = Some(node);
    }

    /// Runs another program, from the next start on.
    pub const fn run_next(&mut self, program: Program) {
        self.options.program = program;
    }

    /// Waits until the process ends without a signal. Returns its exit status and the time of its
    /// end, as Unix time in microseconds.
    ///
    /// # Panics
    /// The node does not run, or did not end within `timeout`.
    pub async fn await_end(&mut self, timeout: Duration) -> (ExitStatus, i64) {
        let mut running = self.running.take().expect("the node was started");
        let ended = until("the node ends", timeout, async || running.exit_status()).await;
        self.addresses.set(None);
        (ended, wall_micros())
    }

    /// Returns the parent of the data folder.
    fn home(&self) -> &Path {
        self.folder.parent().unwrap_or(Path::new("/"))
    }

    fn log_file(&self) -> PathBuf {
        self.folder.with_extension("log")
    }

    /// Waits until a node that was launched is ready.
    ///
    /// # Errors
    /// The node ended, or was not ready in time.
    pub async fn await_ready(&mut self) -> Result<()> {
        let running = self.running.as_mut().context("the node was not started")?;
        let (pid, folder, http) = (running.pid(), &self.folder, &self.http);
        let ready = async || {
            let info = NodeInfo::read(folder).filter(|info| info.pid == pid)?;
            let url = format!("http://{}/readyz", info.operations);
            let response = http
                .call(http::Method::GET, &url, RequestOptions::empty())
                .await
                .ok()?;
            // On a full disk, a node serves without ever being ready.
            let is_full = response.text().contains("the disk is nearly full");
            (response.status == 200 || is_full).then_some(info)
        };
        let ready_or_ended = until("the node is ready", READY_TIMEOUT, async || {
            match running.exit_status() {
                Some(status) => Some(Err(status)),
                None => ready().await.map(Ok),
            }
        });
        match ready_or_ended.await {
            Ok(info) => {
                self.addresses.set(Some(info));
                Ok(())
            }
            Err(status) => bail!("the node ended with {status}: {}", self.log()),
        }
    }

    /// Kills the node with `kill -9`. Returns the time of the kill, as Unix time in microseconds.
    ///
    /// # Panics
    /// The node does not run.
    pub async fn kill(&mut self) -> i64 {
        let at = wall_micros();
        let mut running = self.running.take().expect("the node runs");
        running
            .kill()
            .await
            .expect("a process of ours can be killed");
        self.addresses.set(None);
        at
    }

    /// Suspends the node until [`Self::thaw`]. Customers send no requests to a frozen node, like a
    /// load balancer with health checks. Returns the time of the freeze, as Unix time in
    /// microseconds.
    ///
    /// # Errors
    /// The signal cannot be sent.
    ///
    /// # Panics
    /// The node does not run.
    pub async fn freeze(&mut self) -> Result<i64> {
        let process = self.running.as_ref().expect("the node runs");
        process.suspend().await?;
        self.addresses.set(None);
        Ok(wall_micros())
    }

    /// Resumes a frozen node.
    ///
    /// # Errors
    /// The signal cannot be sent.
    ///
    /// # Panics
    /// The node does not run.
    pub async fn thaw(&mut self) -> Result<()> {
        let process = self.running.as_ref().expect("the node runs");
        process.resume().await?;
        self.addresses.set(NodeInfo::read(&self.folder));
        Ok(())
    }

    /// Asks the node to stop, and waits until it has ended.
    ///
    /// # Errors
    /// The node still runs after `timeout`.
    ///
    /// # Panics
    /// The node does not run.
    pub async fn stop(&mut self, timeout: Duration) -> Result<ExitStatus> {
        let mut running = self.running.take().expect("the node runs");
        running.terminate().await?;
        let ended = tokio::time::timeout(timeout, running.wait()).await;
        self.addresses.set(None);
        Ok(ended.with_context(|| format!("the node still ran after {timeout:?}"))??)
    }

    pub const fn addresses(&self) -> &NodeAddresses {
        &self.addresses
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub const fn process(&self) -> Option<&RunningProcess> {
        self.running.as_ref()
    }

    /// Returns the exit status if the process has ended.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.running.as_mut().and_then(RunningProcess::exit_status)
    }

    /// Returns the output of the node since its first start.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.log_file()).unwrap_or_default()
    }

    /// Returns the text in `first-run.txt`, which a node writes at its first start.
    ///
    /// # Panics
    /// The file is missing.
    pub fn first_run(&self) -> String {
        let report = std::fs::read_to_string(self.folder.join("first-run.txt"));
        report.expect("the first start told something")
    }

    /// Returns a client with the operator token of this node.
    ///
    /// # Panics
    /// The data folder holds no operator token.
    pub fn operator(&self) -> Operator {
        let token = std::fs::read_to_string(self.folder.join("operator.token"));
        Operator::new(
            self.addresses.clone(),
            token.expect("a started node made a token").trim(),
        )
    }

    /// Sends a GET request to the operations API.
    ///
    /// # Panics
    /// The node does not run or does not respond.
    pub async fn get(&self, path: &str) -> Response {
        let address = self.addresses.operations().expect("the node runs");
        let url = format!("http://{address}{path}");
        // A kept connection could reach the node's idle timeout just as the next request arrives.
        let options = RequestOptions::empty().with("connection", "close");
        let result = self.http.call(http::Method::GET, &url, options).await;
        result.expect("a running node responds")
    }

    /// Returns the sum of a metric over its labels, or `None` if it is missing.
    ///
    /// # Panics
    /// The node does not respond.
    pub async fn metric(&self, name: &str) -> Option<f64> {
        let text = self.get("/metrics").await.text();
        let samples = text.lines().filter(|line| {
            line.strip_prefix(name)
                .is_some_and(|rest| rest.starts_with([' ', '{']))
        });
        let values: Vec<f64> = samples
            .filter_map(|line| line.rsplit(' ').next()?.parse().ok())
            .collect();
        (!values.is_empty()).then(|| values.iter().sum())
    }
}

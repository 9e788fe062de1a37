//! CQL server for a single test, which may kill or freeze its nodes.

use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::Cql;
use crate::script::{script, script_now};

/// Configuration of the nodes of one test.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    nodes: u8,
    commit_log: CommitLog,
    speed: Speed,
    /// Maximum number of deleted rows that a read may pass. `None` is the default of the profile.
    tombstones: Option<u32>,
    /// The script's profile of nodes with a login.
    profile: Option<&'static str>,
}

#[derive(Clone, Copy, Debug)]
enum Speed {
    /// Starts quickly and needs little memory.
    Soon,
    /// Takes longer to start, then responds as fast as possible.
    Fast,
}

/// Java heap of a fast node in MiB. It is large enough to avoid delays by the garbage collection,
/// and takes an eighth of the memory of a machine with 16 GiB.
const FAST_HEAP: &str = "2048";

/// User and password of nodes with a login. The user is not a superuser, because limits and
/// permissions do not apply to superusers.
const LOGIN: (&str, &str) = ("zajil", "zajil");

/// Client port of nodes that run in network namespaces.
const MACHINE_PORT: &str = "9042";

/// When a node writes its commit log.
#[derive(Clone, Copy, Debug)]
pub enum CommitLog {
    /// Before the node responds, without a sync to the disk. A kill of the node loses nothing, but
    /// a power failure would.
    Batch,
    /// Every tenth of a second, as servers do by default. A kill of the node loses the writes of
    /// the last tenth of a second.
    Periodic,
    /// Before the node responds, with a sync to the disk.
    Group,
}

impl Plan {
    pub const fn one_node() -> Self {
        Self {
            nodes: 1,
            commit_log: CommitLog::Batch,
            speed: Speed::Soon,
            tombstones: None,
            profile: None,
        }
    }

    /// Three nodes, each with a copy of all data.
    pub const fn three_nodes() -> Self {
        Self {
            nodes: 3,
            ..Self::one_node()
        }
    }

    /// Makes the nodes as fast as possible, for measurements. They take longer to start.
    #[must_use]
    pub const fn fast(mut self) -> Self {
        self.speed = Speed::Fast;
        self
    }

    /// Adds a login, and limits that operators may set. Nodes refuse timestamps too far in the
    /// future, and reads that pass more than 1,000 deleted rows.
    #[must_use]
    pub const fn strict(mut self) -> Self {
        self.profile = Some("strict");
        self
    }

    /// Adds a login whose user has no permissions yet, and the caches that the manual asks for.
    #[must_use]
    pub const fn login(mut self) -> Self {
        self.profile = Some("login");
        self
    }

    /// Sets the maximum number of deleted rows that a read may pass. With a low limit, even a new
    /// table reaches it, as an old table would with the default.
    #[must_use]
    pub const fn tombstones(mut self, limit: u32) -> Self {
        self.tombstones = Some(limit);
        self
    }

    #[must_use]
    pub const fn commit_log(mut self, commit_log: CommitLog) -> Self {
        self.commit_log = commit_log;
        self
    }
}

/// Network namespaces in which nodes run, instead of on loopback.
#[derive(Clone, Debug)]
pub struct Machines {
    /// Prefix of the names of the namespaces. A hyphen and the number of the node follow.
    pub prefix: String,
    /// Address of node 1. The other nodes have the next addresses.
    pub first_address: Ipv4Addr,
}

/// Running nodes, counted from 1. They end when this value is dropped or the process ends.
#[derive(Debug)]
pub struct CqlServer {
    cql: Cql,
    folder: NodeFolder,
}

/// Folder with the data of the nodes. Dropping this value ends the nodes, even if their start
/// failed or was cancelled. This happens before the folder is deleted, because the folder contains
/// the process ids.
#[derive(Debug)]
struct NodeFolder(TempDir);

impl CqlServer {
    /// Starts the nodes, and waits until each responds and sees all others.
    ///
    /// # Panics
    /// The nodes do not start, for example because Java 17 or Maven is missing.
    pub async fn start(test: &str, plan: Plan) -> Self {
        Self::start_with(test, plan, &[]).await
    }

    /// Like [`Self::start`], with each node in its own network namespace.
    ///
    /// # Panics
    /// See [`Self::start`].
    pub async fn start_on(test: &str, plan: Plan, machines: &Machines) -> Self {
        let first = machines.first_address.to_string();
        let options = [
            "--machines",
            &machines.prefix,
            "--first-address",
            &first,
            "--base-port",
            MACHINE_PORT,
        ];
        Self::start_with(test, plan, &options).await
    }

    /// Like [`Self::start`], for one node that requires TLS and client certificates. `certificates`
    /// contains `ca.pem`, and the key and certificate of the node in `server.pem`.
    ///
    /// # Panics
    /// See [`Self::start`].
    pub async fn start_with_tls(test: &str, plan: Plan, certificates: &Path) -> Self {
        Self::start_with(test, plan, &["--tls", &certificates.to_string_lossy()]).await
    }

    async fn start_with(test: &str, plan: Plan, options: &[&str]) -> Self {
        let folder = TempDir::with_prefix("zajil-cql-").expect("a folder for the nodes");
        let folder = NodeFolder(folder);
        let this = std::process::id().to_string();
        let commit_log = match plan.commit_log {
            CommitLog::Batch => "batch",
            CommitLog::Periodic => "periodic",
            CommitLog::Group => "group",
        };
        let nodes = plan.nodes.to_string();
        let mut words = vec!["start", "--dir", folder.path(), "--for", &this];
        words.extend(["--nodes", &nodes, "--commitlog", commit_log]);
        words.extend(options);
        let tombstones = plan.tombstones.map(|limit| limit.to_string());
        if let Some(tombstones) = &tombstones {
            words.extend(["--tombstones", tombstones]);
        }
        if let Some(profile) = plan.profile {
            words.extend(["--profile", profile]);
        }
        if let Speed::Fast = plan.speed {
            words.extend(["--jit", "full", "--heap", FAST_HEAP]);
        }
        let output = script(&words).await;
        let mut cql = Cql::from_output(test, output, plan.nodes);
        cql.login = plan.profile.map(|_| LOGIN);
        Self { cql, folder }
    }

    pub const fn cql(&self) -> &Cql {
        &self.cql
    }

    /// Kills a node with `kill -9`.
    ///
    /// # Errors
    /// The script fails.
    pub async fn kill(&self, node: u8) -> Result<()> {
        self.run_command("kill", node).await
    }

    /// Suspends a node. Its connections stay open, but it does not respond.
    ///
    /// # Errors
    /// The script fails.
    pub async fn freeze(&self, node: u8) -> Result<()> {
        self.run_command("freeze", node).await
    }

    /// Resumes a frozen node.
    ///
    /// # Errors
    /// The script fails.
    pub async fn thaw(&self, node: u8) -> Result<()> {
        self.run_command("thaw", node).await
    }

    /// Restarts a killed node with its data. Waits until it responds and has the tables of the
    /// others. If no other node is down, also waits until all nodes see each other.
    ///
    /// # Errors
    /// The node does not start.
    pub async fn start_again(&self, node: u8) -> Result<()> {
        self.run_command("start", node).await
    }

    /// Waits until all nodes respond and see each other, after one of them was disconnected.
    ///
    /// # Errors
    /// The nodes did not see each other in time.
    pub async fn await_together(&self) -> Result<()> {
        // The command `start` also waits for all other nodes. It does nothing to a node that runs.
        self.run_command("start", 1).await
    }

    /// Process ids of the nodes.
    ///
    /// # Errors
    /// The script did not store them.
    pub fn processes(&self) -> Result<Vec<u32>> {
        let nodes = 1..=self.cql.contact_points().len();
        let process = |node| {
            let file = self.folder.0.path().join(format!("node{node}/pid"));
            let text = std::fs::read_to_string(&file);
            let text = text.with_context(|| format!("cannot read {}", file.display()))?;
            text.trim().parse().context("it is no process id")
        };
        nodes.map(process).collect()
    }

    /// Watches a single [fast](Plan::fast) node for some seconds. Returns the table of the partition
    /// that was read or written most often, and how often. The tables of the system do not count.
    ///
    /// # Errors
    /// The script fails, or nothing was read or written.
    pub async fn busiest_partition(&self, seconds: u32) -> Result<(String, u64)> {
        let (folder, seconds) = (self.folder.path(), seconds.to_string());
        let report = script(&["busiest", "--dir", folder, "--seconds", &seconds]).await?;
        // A line has the keyspace and the table, the key, the count, and the error of the count.
        let read = |line: &str| {
            let mut words = line.split_whitespace();
            let (keyspace, table) = words.next()?.split_once('.')?;
            let count: u64 = words.nth_back(1)?.parse().ok()?;
            (!keyspace.starts_with("system")).then(|| (table.to_owned(), count))
        };
        let busiest = report
            .lines()
            .filter_map(read)
            .max_by_key(|(_, count)| *count);
        busiest.with_context(|| format!("the report names no partition: {report}"))
    }

    async fn run_command(&self, what: &str, node: u8) -> Result<()> {
        let node = node.to_string();
        script(&[what, "--dir", self.folder.path(), "--node", &node])
            .await
            .with_context(|| format!("{what} of CQL node {node}"))?;
        Ok(())
    }
}

impl NodeFolder {
    fn path(&self) -> &str {
        let path = self.0.path().to_str();
        path.expect("temporary folders have names in plain letters")
    }
}

impl Drop for NodeFolder {
    fn drop(&mut self) {
        // If the script fails, the nodes still end with this process.
        if let Err(why) = script_now(&["kill", "--dir", self.path()]) {
            println!("CQL nodes stay: {why}");
        }
    }
}

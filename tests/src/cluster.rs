//! Cluster for scenarios: several node processes with one database and one simulated WhatsApp.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;
use zajil_model::cluster::shard_group::GROUP_SHARDS;

use crate::checker::{self, Evidence, Report, Rules};
use crate::cql::Cql;
use crate::customer::Customer;
use crate::network::Network;
use crate::node::Node;
use crate::operator::{Account, Pace};
use crate::program::{self, Program};
use crate::scenario::settle_timeout;
use crate::test_run::temp_folder;
use crate::wait::{await_with_progress, seconds, until};
use crate::whatsapp::WhatsApp;

mod config;
mod cql_proxy;
mod roles;

pub use config::ClusterConfig;
pub use cql_proxy::CqlProxy;

/// UDP port of gossip on every node.
pub(crate) const GOSSIP: u16 = 7_946;

/// TCP port of the link on every node.
pub(crate) const LINK: u16 = 7_947;

/// Number of shards in a cluster. It never changes.
pub(crate) const SHARDS: u64 = 1_024;

/// Time limit for a node to stop. It is three times the longest time that a node needs, for busy
/// machines.
const STOP_TIMEOUT: Duration = seconds(60);

/// Maximum number of nodes in a scenario.
const MAX_NODES: u8 = 4;

/// Configuration of a scenario with several nodes.
#[derive(Clone, Debug)]
pub struct ClusterBuilder {
    nodes: u8,
    script: Value,
    paces: Vec<Pace>,
    keys: Option<PathBuf>,
    network: Option<Arc<Network>>,
    database_addresses: BTreeMap<u8, SocketAddr>,
    program: Program,
    settings: Vec<(String, String)>,
}

/// Running processes and records of a scenario. The fields are dropped in this order, so that the
/// nodes end before WhatsApp and the keyspace.
#[derive(Debug)]
pub struct Cluster {
    nodes: Vec<Node>,
    config: ClusterConfig,
    pub whatsapp: WhatsApp,
    pub account: Account,
    /// Sends each request to the next node.
    pub customer: Customer,
    /// Ids of the instances. All are connected to the simulated WhatsApp.
    pub instances: Vec<u64>,
    /// Rules for the checker. Scenarios add their barriers.
    pub rules: Rules,
    pub folder: TempDir,
}

impl Default for ClusterBuilder {
    fn default() -> Self {
        let pace = Pace::new(60.0, 10);
        Self {
            nodes: 3,
            script: json!({ "latency": { "min_ms": 2, "max_ms": 30 } }),
            paces: vec![pace; 6],
            keys: None,
            network: None,
            database_addresses: BTreeMap::new(),
            program: Program::default(),
            settings: Vec::new(),
        }
    }
}

impl ClusterBuilder {
    /// Three nodes, six instances with 60 messages per second each, and a WhatsApp that delivers
    /// all messages.
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn nodes(self, nodes: u8) -> Self {
        Self { nodes, ..self }
    }

    /// Sets the script of the simulated WhatsApp, which defines its delays and failures.
    #[must_use]
    pub fn script(self, script: Value) -> Self {
        Self { script, ..self }
    }

    /// Creates an instance for each of these rates.
    #[must_use]
    pub fn paces(self, paces: Vec<Pace>) -> Self {
        Self { paces, ..self }
    }

    #[must_use]
    pub fn run_as(self, program: Program) -> Self {
        Self { program, ..self }
    }

    /// Uses the keys of the nodes in this folder, which `zajil cluster init` created.
    #[must_use]
    pub fn keys(self, folder: PathBuf) -> Self {
        Self {
            keys: Some(folder),
            ..self
        }
    }

    /// Runs each node on a host of this network. Creates keys for the nodes, because outside
    /// loopback they need keys.
    #[must_use]
    pub fn on_network(self, network: &Arc<Network>) -> Self {
        Self {
            network: Some(network.clone()),
            ..self
        }
    }

    pub(crate) fn network(&self) -> Option<&Network> {
        self.network.as_deref()
    }

    /// Gives one node another address for the database, such as that of a proxy.
    #[must_use]
    pub fn database_address(mut self, number: u8, address: SocketAddr) -> Self {
        self.database_addresses.insert(number, address);
        self
    }

    /// Sets a setting of all nodes.
    #[must_use]
    pub fn with(mut self, key: &str, value: impl Into<String>) -> Self {
        self.settings.push((key.to_owned(), value.into()));
        self
    }

    /// Starts the nodes with the database server that all tests share.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start(self, test: &str) -> Result<Cluster> {
        self.start_on(Cql::shared(test).await, test).await
    }

    /// Starts the nodes with this database server.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start_on(self, cql: Cql, test: &str) -> Result<Cluster> {
        let folder = temp_folder()?;
        let mut config = ClusterConfig::new(cql, test);
        (config.network, config.program) = (self.network, self.program);
        (config.database_addresses, config.settings) = (self.database_addresses, self.settings);
        config.keys = match (self.keys, &config.network) {
            (None, Some(_)) => Some(program::create_keys(folder.path()).await?),
            (keys, _) => keys,
        };
        let at = config.shared_address();
        let whatsapp = WhatsApp::start_at(at, self.program, folder.path(), &self.script).await?;
        let mut nodes = Vec::new();
        for number in 1..=self.nodes {
            let data = folder.path().join(format!("node-{number}"));
            nodes.push(Node::start(&data, config.node_options(number)).await?);
        }
        let operator = nodes[0].operator();
        let account = operator.create_account("scenario").await;
        let addresses = nodes.iter().map(|node| node.addresses().clone()).collect();
        let mut cluster = Cluster {
            customer: Customer::load_balanced(addresses, &account.key),
            nodes,
            config,
            whatsapp,
            account,
            instances: Vec::new(),
            rules: Rules::default(),
            folder,
        };
        cluster.await_balanced(seconds(60)).await;
        for (number, pace) in self.paces.into_iter().enumerate() {
            cluster.add_instance(number, pace).await;
        }
        Ok(cluster)
    }
}

impl Cluster {
    async fn add_instance(&mut self, number: usize, pace: Pace) {
        let settings = json!({ "address": self.whatsapp.address().to_string() });
        // Create each instance through another node, because every node must be able to do this.
        let operator = self.nodes[number % self.nodes.len()].operator();
        let name = format!("number-{number}");
        let id = operator
            .create_simulator_instance(self.account.id, &name, pace, settings)
            .await;
        self.rules.paces.insert(id, pace);
        self.instances.push(id);
    }

    pub fn keyspace(&self) -> &str {
        self.config.keyspace()
    }

    /// Returns a node by its number, from 1.
    pub fn node(&self, number: u8) -> &Node {
        &self.nodes[usize::from(number) - 1]
    }

    pub fn node_mut(&mut self, number: u8) -> &mut Node {
        &mut self.nodes[usize::from(number) - 1]
    }

    /// Returns a customer that uses only this node.
    pub fn customer_at(&self, number: u8) -> Customer {
        self.customer.pinned_to(self.node(number).addresses())
    }

    /// Returns the numbers of all nodes that run and are not frozen.
    pub fn running(&self) -> Vec<u8> {
        (1..)
            .zip(&self.nodes)
            .filter(|(_, node)| node.addresses().api().is_some())
            .map(|(number, _)| number)
            .collect()
    }

    /// Kills a node with `kill -9`. Returns the time of the kill, as Unix time in microseconds.
    pub async fn kill(&mut self, number: u8) -> i64 {
        let at = self.node_mut(number).kill().await;
        self.rules.kills.push(at);
        at
    }

    /// Suspends a node. Its connections stay open, but it does not respond. Returns the time of the
    /// suspension, as Unix time in microseconds.
    ///
    /// # Errors
    /// The signal cannot be sent.
    pub async fn freeze(&mut self, number: u8) -> Result<i64> {
        let at = self.node_mut(number).freeze().await?;
        // The next owners repeat the messages that were in flight, as after a kill. So record a
        // kill.
        self.rules.kills.push(at);
        Ok(at)
    }

    /// Resumes a frozen node.
    ///
    /// # Errors
    /// The signal cannot be sent.
    pub async fn thaw(&mut self, number: u8) -> Result<()> {
        self.node_mut(number).thaw().await
    }

    /// Stops a node as a service manager does, and waits until it has ended.
    ///
    /// # Errors
    /// The node still runs after `STOP_TIMEOUT`.
    pub async fn stop(&mut self, number: u8) -> Result<ExitStatus> {
        self.stop_within(number, STOP_TIMEOUT).await
    }

    /// Like [`Self::stop`], for a node that may take longer.
    ///
    /// # Errors
    /// The node still runs after `timeout`.
    pub async fn stop_within(&mut self, number: u8, timeout: Duration) -> Result<ExitStatus> {
        self.node_mut(number).stop(timeout).await
    }

    /// Runs another program on a node, from its next start on.
    pub fn run_next(&mut self, number: u8, program: Program) {
        self.node_mut(number).run_next(program);
    }

    /// Starts a node again with its data.
    ///
    /// # Errors
    /// The node does not start.
    pub async fn start(&mut self, number: u8) -> Result<()> {
        self.node_mut(number).start_again().await
    }

    /// Starts an additional node. Returns its number.
    ///
    /// # Errors
    /// The node does not start.
    pub async fn add_node(&mut self) -> Result<u8> {
        let number = u8::try_from(self.nodes.len() + 1).context("there are few nodes")?;
        anyhow::ensure!(number <= MAX_NODES, "there are {MAX_NODES} nodes at most");
        let data = self.folder.path().join(format!("node-{number}"));
        let node = Node::start(&data, self.config.node_options(number)).await?;
        self.nodes.push(node);
        Ok(number)
    }

    pub const fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Returns how many shards each running node reports as its own.
    pub async fn owned_shards(&self) -> BTreeMap<u8, u64> {
        let mut owned = BTreeMap::new();
        for number in self.running() {
            let count = self.node(number).metric("zajil_shards_owned").await;
            owned.insert(number, count.unwrap_or(0.0) as u64);
        }
        owned
    }

    /// Returns how many leases the running nodes have lost.
    pub async fn lost_leases(&self) -> f64 {
        self.total("zajil_lease_lost_total").await
    }

    /// Returns the sum of a metric over the running nodes.
    pub async fn total(&self, metric: &str) -> f64 {
        let mut sum = 0.0;
        for number in self.running() {
            sum += self.node(number).metric(metric).await.unwrap_or_default();
        }
        sum
    }

    /// Waits until all running nodes own equally many groups, and none is moving.
    ///
    /// # Panics
    /// The shards are not balanced, and none has moved for `timeout`.
    pub async fn await_balanced(&self, timeout: Duration) {
        let nodes = self.running().len() as u64;
        await_with_progress("balanced", timeout, async || {
            let size = u64::from(GROUP_SHARDS);
            let groups = SHARDS / size;
            let share = groups / nodes * size..=groups.div_ceil(nodes) * size;
            let owned = self.owned_shards().await;
            let fair = owned.values().all(|count| share.contains(count));
            if fair
                && owned.values().sum::<u64>() == SHARDS
                && self.total("zajil_shards_in_motion").await == 0.0
            {
                Ok(())
            } else {
                Err(owned)
            }
        })
        .await;
    }

    /// Waits until every shard has an owner among the running nodes.
    ///
    /// # Panics
    /// Some shards have no owner, and no shard has moved for `timeout`.
    pub async fn await_owned(&self, timeout: Duration) {
        await_with_progress("all owned", timeout, async || {
            let owned: u64 = self.owned_shards().await.values().sum();
            if owned == SHARDS { Ok(()) } else { Err(owned) }
        })
        .await;
    }

    /// Whether a node runs an instance.
    pub async fn runs(&self, number: u8, instance: u64) -> bool {
        let path = format!("/metrics/instances?instance={instance}");
        let page = self.node(number).get(&path).await.text();
        page.contains(&format!("\"{instance}\""))
    }

    /// Returns the node that runs an instance.
    ///
    /// # Panics
    /// No node runs it for 30 seconds.
    pub async fn owner(&self, instance: u64) -> u8 {
        until("an instance has an owner", seconds(30), async || {
            for number in self.running() {
                if self.runs(number, instance).await {
                    return Some(number);
                }
            }
            None
        })
        .await
    }

    /// Waits until all messages are settled, and collects the evidence for the checker.
    pub async fn evidence(&self) -> Evidence {
        let frames = || self.whatsapp.frames();
        self.customer.evidence(settle_timeout(), frames).await
    }

    /// Waits until all messages are settled, and checks the guarantees.
    pub async fn check_guarantees(&self) -> Report {
        checker::check(&self.evidence().await, &self.rules)
    }
}

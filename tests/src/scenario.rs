//! Standard scenario with a single node: simulated WhatsApp, account, instances and customer.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::checker::{self, Barrier, Evidence, Report, Rules};
use crate::clock::wall_micros;
use crate::customer::Customer;
use crate::node::{Node, NodeOptions};
use crate::operator::{Account, Operator, Pace, UNLIMITED};
use crate::test_run::{short_or_long, temp_folder};
use crate::wait::seconds;
use crate::whatsapp::WhatsApp;

/// Returns the time limit for the last messages of a load to settle.
pub(crate) fn settle_timeout() -> Duration {
    short_or_long(seconds(60), seconds(900))
}

/// Number of kills after which the customer gets a new API key. Each kill costs a key up to 7.5 %
/// of its hourly quota, because the node reserves that much in advance. So 14 kills within an hour
/// exhaust any key.
const KILLS_OF_A_KEY: usize = 10;

/// Running processes and records of a scenario. The fields are dropped in this order, so that the
/// node ends before WhatsApp.
#[derive(Debug)]
pub struct Scenario {
    pub node: Node,
    pub whatsapp: WhatsApp,
    pub operator: Operator,
    pub account: Account,
    pub customer: Customer,
    /// Ids of the instances. All are connected to the simulated WhatsApp.
    pub instances: Vec<u64>,
    /// Rules for the checker. Scenarios add their kills and barriers.
    pub rules: Rules,
    pub folder: TempDir,
}

/// Configuration of a scenario.
#[derive(Clone, Debug)]
pub struct ScenarioBuilder {
    script: Value,
    paces: Vec<Pace>,
    options: NodeOptions,
    data: Option<PathBuf>,
}

impl Default for ScenarioBuilder {
    fn default() -> Self {
        Self {
            script: json!({}),
            paces: vec![Pace::new(200.0, 20)],
            options: NodeOptions::new(),
            data: None,
        }
    }
}

impl ScenarioBuilder {
    /// One instance with 200 messages per second, and a WhatsApp that delivers all messages.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the script of the simulated WhatsApp, which defines its delays and failures.
    #[must_use]
    pub fn script(self, script: Value) -> Self {
        Self { script, ..self }
    }

    /// Creates an instance for each rate (messages per second) and burst.
    #[must_use]
    pub fn paces(self, paces: &[(f64, u32)]) -> Self {
        let paces = paces
            .iter()
            .map(|(rate, burst)| Pace::new(*rate, *burst))
            .collect();
        Self { paces, ..self }
    }

    #[must_use]
    pub fn node_options(self, options: NodeOptions) -> Self {
        Self { options, ..self }
    }

    /// Stores the data of the node in this folder, instead of a temporary one. This is for tests
    /// of a particular disk, so the node fills its log with zeros as in production.
    #[must_use]
    pub fn data(self, folder: PathBuf) -> Self {
        Self {
            data: Some(folder),
            ..self
        }
    }

    /// Starts the scenario.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start(self) -> Result<Scenario> {
        let folder = temp_folder()?;
        let whatsapp = WhatsApp::start(folder.path(), &self.script).await?;
        let mut options = self.options.with("node.first_run", "never");
        if self.data.is_some() {
            options = options.with_zero_fill();
        }
        let data = self.data.unwrap_or_else(|| folder.path().join("data"));
        let node = Node::start(&data, options).await?;
        let operator = node.operator();
        let account = operator.create_account("scenario").await;
        let customer = operator.customer(&account.key);
        let mut rules = Rules::default();
        let mut instances = Vec::new();
        for (number, pace) in self.paces.into_iter().enumerate() {
            let settings = json!({ "address": whatsapp.address().to_string() });
            let name = format!("number-{number}");
            let id = operator
                .create_simulator_instance(account.id, &name, pace, settings)
                .await;
            rules.paces.insert(id, pace);
            instances.push(id);
        }
        Ok(Scenario {
            node,
            whatsapp,
            operator,
            account,
            customer,
            instances,
            rules,
            folder,
        })
    }
}

impl Scenario {
    /// Starts the default scenario.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start_default() -> Result<Self> {
        ScenarioBuilder::new().start().await
    }

    pub fn instance(&self) -> u64 {
        self.instances[0]
    }

    /// Kills the node, and starts it again with the same data. Returns the time of the kill.
    ///
    /// # Errors
    /// The node does not start.
    pub async fn kill_and_start_again(&mut self) -> Result<i64> {
        let at = self.node.kill().await;
        self.rules.kills.push(at);
        self.node.start_again().await?;
        if self.rules.kills.len().is_multiple_of(KILLS_OF_A_KEY) {
            self.customer
                .change_key(self.operator.create_key(self.account.id, UNLIMITED).await);
        }
        Ok(at)
    }

    /// Records a barrier that begins now. The checker reports each message in `scope` that is
    /// submitted after this time.
    pub fn record_barrier(&mut self, scope: checker::BarrierScope) {
        let from = wall_micros();
        self.rules.barriers.push(Barrier {
            scope,
            from,
            until: None,
        });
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

//! Standard scenario with the Cloud API: simulated Graph API, node, instance and customer.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{CloudApi, ENDLESS_VERSION};
use crate::checker::{self, Evidence, Report, Rules};
use crate::customer::{Customer, TextMessage};
use crate::http::Response;
use crate::node::{Node, NodeOptions};
use crate::operator::{Account, Operator, Pace};
use crate::program::Program;
use crate::scenario::settle_timeout;
use crate::test_run::temp_folder;
use crate::wait::seconds;

/// Time limit for all messages to settle. If the response to a message was lost, the node waits two
/// minutes for a callback about the message before it settles it.
const REPORT_TIMEOUT: Duration = seconds(180);

/// Running processes and records of a scenario. The fields are dropped in this order, so that the
/// node ends before the Graph API.
#[derive(Debug)]
pub struct CloudScenario {
    pub node: Node,
    pub cloud_api: CloudApi,
    pub operator: Operator,
    pub account: Account,
    pub customer: Customer,
    /// Instance of the first phone number.
    pub instance: u64,
    pub rules: Rules,
    pub folder: TempDir,
}

/// Configuration of a scenario.
#[derive(Clone, Debug)]
pub struct CloudScenarioBuilder {
    script: Value,
    options: NodeOptions,
    pace: Pace,
    has_separate_posts: bool,
}

impl Default for CloudScenarioBuilder {
    fn default() -> Self {
        Self {
            script: json!({}),
            options: NodeOptions::new(),
            pace: Pace::new(70.0, 10),
            has_separate_posts: false,
        }
    }
}

impl CloudScenarioBuilder {
    /// One instance with the rate that Meta allows. All messages arrive.
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn script(self, script: Value) -> Self {
        Self { script, ..self }
    }

    #[must_use]
    pub fn node_options(self, options: NodeOptions) -> Self {
        Self { options, ..self }
    }

    #[must_use]
    pub fn pace(self, pace: Pace) -> Self {
        Self { pace, ..self }
    }

    /// Lets the simulator post each status in a callback of its own.
    #[must_use]
    pub fn separate_posts(self) -> Self {
        Self {
            has_separate_posts: true,
            ..self
        }
    }

    /// Starts the scenario.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start(self) -> Result<CloudScenario> {
        let folder = temp_folder()?;
        let flags = Vec::from_iter(self.has_separate_posts.then_some("--separate-posts"));
        let cloud_api =
            CloudApi::start_with(Program::UnderTest, folder.path(), &self.script, &flags);
        let mut cloud_api = cloud_api.await?;
        let options = self
            .options
            .with("node.first_run", "never")
            .with("cloud.api_version", ENDLESS_VERSION)
            .with("cloud.base_url", cloud_api.base_url());
        let node = Node::start(&folder.path().join("data"), options).await?;
        cloud_api.send_webhooks_to(node.addresses());
        let operator = node.operator();
        let account = operator.create_account("scenario").await;
        let instance = cloud_api
            .create_instance(&operator, account.id, self.pace)
            .await;
        Ok(CloudScenario {
            customer: operator.customer(&account.key),
            node,
            cloud_api,
            operator,
            account,
            instance,
            rules: Rules::default(),
            folder,
        })
    }
}

impl CloudScenario {
    /// Starts the default scenario.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start_default() -> Result<Self> {
        CloudScenarioBuilder::new().start().await
    }

    /// Runs `zajil` in the folder of the scenario, and returns its output. The arguments are `words`,
    /// and then `texts`, which may have spaces.
    ///
    /// # Errors
    /// The command fails. The error contains its messages.
    pub async fn run_command(&self, words: &str, texts: &[&str]) -> Result<String> {
        let words: Vec<&str> = words.split_whitespace().collect();
        let arguments = [&words[..], texts, &["--data-dir", "data"]].concat();
        crate::program::run(&arguments, self.folder.path()).await
    }

    /// Returns the holds of the first instance.
    pub async fn holds(&self) -> Vec<Value> {
        let instance = self
            .customer
            .get(&format!("/instances/{}", self.instance))
            .await;
        serde_json::from_value(instance.data()["holds"].take()).unwrap_or_default()
    }

    /// Sends a template from the first instance. `fields` has its name and parameters.
    ///
    /// # Panics
    /// The node does not respond.
    pub async fn send_template(&self, recipient: &str, fields: &Value) -> Response {
        let (path, message) = (
            "/messages/send-template",
            TextMessage::to(recipient, "template"),
        );
        let sent = self
            .customer
            .send_via(path, self.instance, &message, fields);
        sent.await.expect("a running node responds")
    }

    /// Waits until all messages are settled, and collects the evidence for the checker.
    pub async fn evidence(&self) -> Evidence {
        let timeout = settle_timeout().max(REPORT_TIMEOUT);
        let frames = || self.cloud_api.frames();
        self.customer.evidence(timeout, frames).await
    }

    /// Waits until all messages are settled, and checks the guarantees.
    pub async fn check_guarantees(&self) -> Report {
        checker::check(&self.evidence().await, &self.rules)
    }
}

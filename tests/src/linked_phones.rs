//! Nodes whose instances are phones of the test server for the channel `web`.

use std::time::Duration;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};
use zajil_web_server::TestServer;

use crate::cluster::ClusterBuilder;
use crate::http::Response;
use crate::node::NodeOptions;
use crate::operator::Operator;
use crate::program::Program;
use crate::test_run::temp_folder;
use crate::wait::seconds;
use crate::{Customer, Node, eventually, until};

/// Time limit for one step, on a busy machine.
pub const PATIENCE: Duration = seconds(60);

const CLIENT_VERSION: &str = "2.3000.1099999999";

/// A single node with one account. The fields are dropped in this order.
#[derive(Debug)]
pub struct WebNode {
    pub node: Node,
    pub server: TestServer,
    pub phones: Phones,
    pub customer: Customer,
    pub options: NodeOptions,
    pub folder: TempDir,
}

/// Creates and pairs the instances of an account, through one node.
#[derive(Clone, Debug)]
pub struct Phones {
    pub operator: Operator,
    pub account: u64,
}

/// Returns the digits of a linked number. No recipient of a scenario has it.
pub fn own_number(index: usize) -> String {
    format!("97150{:07}", 1_000_000 + index)
}

/// Settings under which the budget of first contacts delays nothing.
pub fn without_budget() -> Value {
    json!({ "first_contacts_per_minute": 100_000, "first_contacts_per_day": 100_000 })
}

/// Returns the options of a single node that uses the server.
pub fn options_for(server: &TestServer) -> NodeOptions {
    NodeOptions::new()
        .with("web.url", server.url())
        .with("web.client_version", CLIENT_VERSION)
}

/// Returns a cluster without instances that uses the server, and the folder of its key.
///
/// # Errors
/// The key cannot be written.
pub fn cluster_of(server: &TestServer) -> Result<(ClusterBuilder, TempDir)> {
    let home = temp_folder()?;
    let key_file = home.path().join("secrets.key");
    std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
    let builder = ClusterBuilder::new()
        .paces(Vec::new())
        .with("web.url", server.url())
        .with("web.client_version", CLIENT_VERSION)
        .with("secrets.keys", key_file.to_string_lossy());
    Ok((builder, home))
}

impl WebNode {
    /// # Errors
    /// The node does not start.
    pub async fn start(server: TestServer, program: Program) -> Result<Self> {
        let folder = temp_folder()?;
        let options = options_for(&server)
            .run_as(program)
            .with("node.first_run", "never");
        let node = Node::start(&folder.path().join("data"), options.clone()).await?;
        let operator = node.operator();
        let account = operator.create_account("scenario").await;
        Ok(Self {
            customer: operator.customer(&account.key),
            phones: Phones {
                operator,
                account: account.id,
            },
            node,
            server,
            options,
            folder,
        })
    }
}

impl Phones {
    /// Creates an instance without a limit of its rate.
    ///
    /// # Errors
    /// The node refuses it.
    pub async fn create(&self, name: &str, transport: &str, settings: &Value) -> Result<u64> {
        let document = json!({
            "instance_name": name, "transport": transport, "transport_settings": settings,
            "pacing": { "rate": { "count": 100_000, "per": "second" }, "burst": 1_000 },
        });
        let created = self.operator.create_instance(self.account, &document).await;
        created.data()["id"]
            .as_u64()
            .with_context(|| created.text())
    }

    /// Creates an instance, pairs it with a number, and waits until people can write to it.
    ///
    /// # Errors
    /// The node or the server refuses.
    pub async fn link(&self, server: &TestServer, number: &str, settings: &Value) -> Result<u64> {
        let instance = self
            .create(&format!("phone-{number}"), "web", settings)
            .await?;
        self.call(Method::POST, instance, "/pairing")
            .await
            .expect_status(201);
        server.scan(&self.code(instance).await, number)?;
        self.await_state(instance, "open").await;
        server.until(number, |report| report.has_keys).await?;
        Ok(instance)
    }

    /// Waits for the QR code of a pairing.
    pub async fn code(&self, instance: u64) -> String {
        until("there is a code", PATIENCE, async || {
            let pairing = self.call(Method::GET, instance, "/pairing").await.data();
            pairing["qr"].as_str().map(str::to_owned)
        })
        .await
    }

    /// Waits for the end of a pairing, and returns it.
    pub async fn end_of_pairing(&self, instance: u64) -> Value {
        until("the pairing ends", PATIENCE, async || {
            let pairing = self.call(Method::GET, instance, "/pairing").await.data();
            (pairing["status"] != "starting" && pairing["status"] != "waiting").then_some(pairing)
        })
        .await
    }

    /// Returns `open`, `connecting`, or the reason why the session is closed.
    pub async fn state(&self, instance: u64) -> String {
        let status = self.call(Method::GET, instance, "/status").await.data();
        let state = status["reason"]
            .as_str()
            .or(status["connection_status"].as_str());
        state.unwrap_or_default().to_owned()
    }

    pub async fn await_state(&self, instance: u64, wanted: &str) {
        eventually(PATIENCE, wanted.to_owned(), async || {
            self.state(instance).await
        })
        .await;
    }

    /// Calls a route below that of an instance, without a body.
    pub async fn call(&self, method: Method, instance: u64, path: &str) -> Response {
        let path = format!("/instances/{instance}{path}");
        self.operator
            .dashboard(self.account, method, &path, None)
            .await
    }
}

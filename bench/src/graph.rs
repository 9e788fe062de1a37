//! Runs a simulator of Meta's Graph API in its own process.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use http::{Method, StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use zajil_graph_simulator::credentials::{APP_ID, VERIFY_TOKEN, WABA_ID, phone_number_id};
use zajil_graph_simulator::{
    Fault, GraphConfig, GraphScript, GraphServer, Limits, Rule, StatusTimes, Wait,
};
use zajil_node_host::clock::SystemClock;

use crate::bare::Client;
use crate::tls::TlsFront;
use crate::worker::{ChildProcess, ChildTask, next_command};

/// Name of the file in which the simulator records each message.
pub(crate) const LEDGER: &str = "ledger.ndjson";

/// Time in which Meta usually responds to a message, in milliseconds.
const RESPONSE_MS: u32 = 150;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GraphPlan {
    ledger: PathBuf,
    /// Number of phone numbers.
    numbers: u32,
    /// If set, senders use TLS with the certificate in this file.
    certificate: Option<PathBuf>,
    /// Whether statuses follow the response to their message.
    has_late_statuses: bool,
}

/// A running simulator. Dropping this value stops the process.
#[derive(Debug)]
pub(crate) struct Graph {
    pub(crate) address: SocketAddr,
    /// Set if senders must use TLS.
    pub(crate) tls: Option<TlsFront>,
    client: Client,
    _process: ChildProcess,
}

/// Number of requests since the simulator started.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counts {
    pub(crate) accepted: u64,
    /// Posts to the receiver, with those that failed.
    pub(crate) callbacks: u64,
    pub(crate) failed_callbacks: u64,
    /// Statuses and other events that the receiver has confirmed.
    pub(crate) events: u64,
}

/// Returns limits that allow any number of messages to anyone at any time: without rate limits, and
/// without the 24-hour window after a message of the recipient.
pub(crate) fn limits() -> Limits {
    Limits {
        per_second: 1_000_000,
        pair_burst: 1_000_000,
        window: false,
        ..Limits::default()
    }
}

impl GraphPlan {
    fn new(ledger: PathBuf, numbers: usize) -> Self {
        Self {
            ledger,
            numbers: numbers as u32,
            certificate: None,
            has_late_statuses: false,
        }
    }

    fn config(self) -> GraphConfig {
        let slow = Rule {
            fault: Fault::AnswerSlow(Wait::between(RESPONSE_MS, RESPONSE_MS)),
            probability: Some(1.0),
            every: None,
            recipients: Vec::new(),
            first_attempts: None,
        };
        let mut statuses = StatusTimes::default();
        if self.has_late_statuses {
            statuses.sent = Wait::between(RESPONSE_MS + 250, RESPONSE_MS + 750);
            (statuses.delivered, statuses.read) =
                (Wait::between(250, 750), Wait::between(250, 750));
        }
        GraphConfig {
            ledger: self.ledger,
            numbers: self.numbers,
            // Set no address for callbacks: any default address may belong to another program.
            webhook: None,
            separate_posts: true,
            script: GraphScript {
                limits: limits(),
                statuses,
                faults: vec![slow],
                ..GraphScript::default()
            },
            ..GraphConfig::default()
        }
    }
}

/// Runs the simulator in the child process.
pub(crate) async fn run(plan: GraphPlan) -> Result<()> {
    let certificate = plan.certificate.clone();
    let server = GraphServer::bind(plan.config(), Arc::new(SystemClock::new())).await?;
    let tls = certificate.map(|file| TlsFront::start(server.address(), &file));
    println!("{}", json!((server.address(), tls.transpose()?)));
    tokio::select! {
        served = server.serve(CancellationToken::new()) => Ok(served?),
        // The parent sends no commands. This future completes when the parent ends.
        ended = next_command::<Value>() => ended.map(drop),
    }
}

impl Graph {
    /// Starts a simulator with this many phone numbers, without rate limits and 24-hour windows.
    /// Responses take 150 ms, and each status is a post of its own. The simulator sends no status
    /// callbacks until [`Self::post_statuses_to`] sets their address.
    pub(crate) async fn start(folder: &Path, numbers: usize) -> Result<Self> {
        Self::start_with(GraphPlan::new(folder.join(LEDGER), numbers)).await
    }

    /// Like [`Self::start`], but behind TLS, and with `sent` after the response.
    pub(crate) async fn start_for_campaign(folder: &Path, numbers: usize) -> Result<Self> {
        let mut plan = GraphPlan::new(folder.join(LEDGER), numbers);
        plan.certificate = Some(folder.join("graph.pem"));
        plan.has_late_statuses = true;
        Self::start_with(plan).await
    }

    /// Like [`Self::start_for_campaign`], but leaves more CPU time to the node.
    pub(crate) async fn start_without_tls(ledger: PathBuf, numbers: usize) -> Result<Self> {
        let mut plan = GraphPlan::new(ledger, numbers);
        plan.has_late_statuses = true;
        Self::start_with(plan).await
    }

    async fn start_with(plan: GraphPlan) -> Result<Self> {
        let mut process = ChildProcess::start(&ChildTask::Graph(plan)).await?;
        let addresses = serde_json::from_str(&process.read_line().await?);
        let (address, tls) = addresses.context("unexpected output of the simulator")?;
        Ok(Self {
            address,
            tls,
            client: Client::new(address),
            _process: process,
        })
    }

    /// Sets the node that receives the status callbacks.
    pub(crate) async fn post_statuses_to(&self, node: SocketAddr) -> Result<()> {
        let receiver = json!({
            "override_callback_uri": format!("http://{node}/webhooks/cloud/{APP_ID}"),
            "verify_token": VERIFY_TOKEN,
        });
        let path = format!("/v25.0/{WABA_ID}/subscribed_apps");
        let body = receiver.to_string().into();
        let (status, answer) = self.client.call(Method::POST, &path, body).await?;
        ensure!(
            status == StatusCode::OK,
            "the simulator returned {status}: {answer:?}"
        );
        Ok(())
    }

    /// Replaces fields of the script, such as `faults`.
    pub(crate) async fn change_script(&self, fields: Value) -> Result<()> {
        const PATH: &str = "/simulator/script";
        let (_, script) = self
            .client
            .call(Method::GET, PATH, Default::default())
            .await?;
        let mut script: serde_json::Map<_, _> = serde_json::from_slice(&script)?;
        script.extend(serde_json::from_value::<serde_json::Map<_, _>>(fields)?);
        let body = Value::Object(script).to_string().into();
        let (status, answer) = self.client.call(Method::PUT, PATH, body).await?;
        ensure!(
            status == StatusCode::OK,
            "the simulator returned {status}: {answer:?}"
        );
        Ok(())
    }

    pub(crate) async fn counts(&self) -> Result<Counts> {
        let (status, body) = self
            .client
            .call(Method::GET, "/simulator/counts", Default::default())
            .await?;
        ensure!(status == StatusCode::OK, "the simulator returned {status}");
        let counts: Value = serde_json::from_slice(&body)?;
        let read = |name: &str| counts[name].as_u64().context("a count is missing");
        Ok(Counts {
            accepted: read("accepted")?,
            callbacks: read("webhook_posts")?,
            failed_callbacks: read("webhook_posts_failed")?,
            events: read("updates_delivered")?,
        })
    }
}

/// Phone number id of number `n`.
pub(crate) fn number(n: usize) -> String {
    phone_number_id(u32::try_from(n).expect("there are far fewer numbers"))
}

#[cfg(test)]
mod tests {
    use zajil_tasks::Tasks;
    use zajil_tests::wait::{seconds, until};

    use super::*;

    #[tokio::test]
    async fn statuses_are_sent_to_nobody_by_default() {
        let folder = tempfile::tempdir().unwrap();
        let plan = GraphPlan::new(folder.path().join(LEDGER), 1);
        let server = GraphServer::bind(plan.config(), Arc::new(SystemClock::new())).await;
        let server = server.unwrap();
        let client = Client::new(server.address());
        let (tasks, stop) = (Tasks::new(), CancellationToken::new());
        let _stop_at_end = stop.clone().drop_guard();
        tasks.spawn(server.serve(stop));

        let message = json!({
            "messaging_product": "whatsapp", "to": "+966501234567", "type": "text",
            "text": { "body": "Hello" },
        });
        let path = format!("/v25.0/{}/messages", number(0));
        let sent = client.call(Method::POST, &path, message.to_string().into());
        assert_eq!(sent.await.unwrap().0, StatusCode::OK);

        let posts = until("all statuses are due", seconds(30), async || {
            let counts = client.call(Method::GET, "/simulator/counts", Default::default());
            let counts: Value = serde_json::from_slice(&counts.await.unwrap().1).unwrap();
            let is_done = counts["updates_without_receiver"] == 3;
            is_done.then(|| counts["webhook_posts"].clone())
        });
        assert_eq!(posts.await, 0);
    }
}

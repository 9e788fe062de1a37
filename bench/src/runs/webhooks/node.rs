//! Zajil node for the webhook benchmarks, in its own process. All its accounts send messages
//! continuously, and each can get a webhook.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::json;
use tempfile::TempDir;
use zajil_simulator::script::INSTANT_SCRIPT;
use zajil_tests::Node;
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::node::NodeOptions;
use zajil_tests::operator::Pace;

use crate::cluster::OWN_PROGRAM;
use crate::concurrent::for_each_concurrent;
use crate::measure::{cpu_of, now};
use crate::runs::{BenchOptions, WARM_UP};
use crate::steady::MIN_SHARE;
use crate::workload::{BULK, MessageGenerator, instance_name, path};

/// Rate and burst of each account. Each message causes one event: the status `sent`.
const PACE: Pace = Pace::new(5.0, 1);

/// Additional length of the queues in seconds of sending. It is needed because the node already
/// sends while the benchmark prepares the measurement.
const PREPARATIONS: f64 = 40.0;

/// Time until the store has flushed the queued messages.
const SETTLE: Duration = Duration::from_secs(5);

/// Delay before repeating a request that admission control refused.
const RETRY_DELAY: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(super) struct WebhookNode {
    node: Node,
    api: Api,
    /// API key of each account.
    keys: Vec<String>,
    /// Deletes the data when dropped.
    _folder: TempDir,
}

/// CPU time and sent messages of the node in a period.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeUsage {
    pub(super) cpu: Duration,
    /// Messages that were sent.
    pub(super) sent: u64,
    seconds: f64,
}

/// Client of the Integration API.
#[derive(Clone, Debug)]
struct Api {
    http: Http,
    address: SocketAddr,
}

impl WebhookNode {
    /// Starts a node without webhooks. Each account has queued messages for this many seconds.
    pub(super) async fn start(run: &BenchOptions, accounts: usize, seconds: f64) -> Result<Self> {
        let folder = run.folder()?;
        let options = NodeOptions::new()
            .run_as(OWN_PROGRAM)
            .with("node.first_run", "never")
            .with("webhooks.allow_networks", "127.0.0.0/8");
        let node = Node::start(&folder.path().join("data"), options).await?;
        let operator = node.operator();
        let mut keys = Vec::with_capacity(accounts);
        for n in 0..accounts {
            let account = operator.create_account(&format!("account-{n}")).await;
            let settings = json!({ "script": INSTANT_SCRIPT });
            let name = instance_name(n);
            operator
                .create_simulator_instance(account.id, &name, PACE, settings)
                .await;
            keys.push(account.key);
        }
        let api = Api {
            http: Http::new(),
            address: node.addresses().api().context("the node runs")?,
        };
        let node = Self {
            node,
            api,
            keys,
            _folder: folder,
        };
        node.queue_messages(seconds + PREPARATIONS).await?;
        tokio::time::sleep(SETTLE).await;
        Ok(node)
    }

    async fn queue_messages(&self, seconds: f64) -> Result<()> {
        let bulks = (PACE.rate * seconds / BULK as f64).ceil() as usize;
        let (api, keys) = (self.api.clone(), self.keys.clone());
        for_each_concurrent(keys.into_iter().enumerate(), move |(n, key)| {
            let api = api.clone();
            async move {
                let mut generator = MessageGenerator::new(n as u64);
                for _ in 0..bulks {
                    let body = generator.body(&instance_name(n), BULK);
                    api.post(&key, path(BULK), body).await?;
                }
                Ok(())
            }
        })
        .await
    }

    /// Creates a webhook for each account.
    pub(super) async fn create_webhooks(&self, receivers: &[SocketAddr]) -> Result<()> {
        let (api, keys) = (self.api.clone(), self.keys.clone());
        let webhooks: Vec<_> = keys.into_iter().zip(receivers.iter().copied()).collect();
        for_each_concurrent(webhooks, move |(key, receiver)| {
            let api = api.clone();
            async move {
                let webhook = json!({ "url": format!("http://{receiver}/hook") });
                api.post(&key, "/integration/v1/webhooks", webhook.to_string())
                    .await
            }
        })
        .await
    }

    /// Messages per second of all accounts.
    pub(super) fn rate(&self) -> f64 {
        PACE.rate * self.keys.len() as f64
    }

    /// Waits for the warm-up, and measures the node until `period` ends.
    pub(super) async fn measure<T>(
        &self,
        period: impl Future<Output = Result<T>>,
    ) -> Result<(T, NodeUsage)> {
        tokio::time::sleep(Duration::from_secs_f64(WARM_UP)).await;
        let (sent, began, cpu) = (self.sent().await, now(), self.cpu()?);
        let result = period.await?;
        let (cpu, seconds) = (
            self.cpu()?.saturating_sub(cpu),
            (now() - began).as_secs_f64(),
        );
        let sent = self.sent().await - sent;
        ensure!(
            sent > MIN_SHARE * self.rate() * seconds,
            "the node sent only {sent} messages in {seconds:.1} s"
        );
        let sent = sent as u64;
        Ok((result, NodeUsage { cpu, sent, seconds }))
    }

    fn cpu(&self) -> Result<Duration> {
        cpu_of(self.node.process().context("the node runs")?.pid())
    }

    async fn sent(&self) -> f64 {
        let acks = self.node.metric("zajil_acks_total").await;
        acks.unwrap_or_default()
    }

    /// Kills the node, and waits until it has ended.
    pub(super) async fn kill(mut self) {
        self.node.kill().await;
    }
}

impl NodeUsage {
    /// Scales the usage to a period of `seconds`.
    pub(super) fn during(self, seconds: f64) -> Self {
        let share = seconds / self.seconds;
        Self {
            cpu: self.cpu.mul_f64(share),
            sent: (self.sent as f64 * share) as u64,
            seconds,
        }
    }
}

impl Api {
    /// Posts JSON. Repeats the request while admission control refuses it.
    async fn post(&self, key: &str, path: &str, body: String) -> Result<()> {
        let url = format!("http://{}{path}", self.address);
        let options = RequestOptions::bytes("application/json", body).with("x-api-key", key);
        loop {
            let answer = self.http.call(Method::POST, &url, options.clone()).await?;
            if answer.status != 503 {
                ensure!(answer.is_success(), "{path} failed: {}", answer.text());
                return Ok(());
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

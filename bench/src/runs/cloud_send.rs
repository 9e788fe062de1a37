//! Benchmark `cloud_send`: CPU time for sending through Meta's Cloud API, compared with plain HTTP
//! clients that send the same bodies.
//!
//! All clients send to the same simulator at the same rate. They run one after the other in several
//! rounds, so that a change of the machine's speed affects all of them.

use std::convert::Infallible;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use http::Method;
use serde_json::json;
use tokio::process::Command;
use zajil_graph_simulator::credentials::ACCESS_TOKEN;
use zajil_model::id::{AccountId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::message::{Chunk, Message, MessageRef, Payload, Purpose, Queue};
use zajil_model::suppression::Suppressions;
use zajil_model::time::Clock;
use zajil_model::wa_id::WaId;
use zajil_node_host::clock::SystemClock;
use zajil_tasks::Tasks;
use zajil_transport::{EventSink, NoMedia, Outbound, Transport, TransportFactory, TransportSpec};

use crate::bare::Client;
use crate::graph::{self, Graph};
use crate::measure::{Measurement, cpu_of, cpu_of_children, each, median};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, idle, print_result};
use crate::steady::{MIN_SHARE, send_at_rate};
use crate::test_node::{self, Speed, StoreKind, TestNode, TestTransport};

const BENCH: &str = "cloud_send";

/// Messages per second of all phone numbers together.
const RATE: f64 = 1_000.0;

const NUMBERS: usize = 100;

const NODE_JS_CLIENT: &str = include_str!("cloud_send/client.js");

/// CPU time per message in microseconds, for each round.
#[derive(Debug, Default)]
struct Costs {
    hyper: Vec<f64>,
    node_js: Vec<f64>,
    transport: Vec<f64>,
    node: Vec<f64>,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (rounds, seconds) = (run.count(5, 1), run.seconds(5.0, 1.0));
    let folder = run.folder()?;
    let graph = Graph::start(folder.path(), NUMBERS).await?;
    let work = Work {
        graph,
        messages: messages(seconds),
        seconds,
    };
    let has_node_js = has_node_js().await;
    let (measurement, children) = (Measurement::begin()?, cpu_of_children()?);
    let mut costs = Costs::default();
    for _ in 0..rounds {
        costs.hyper.push(work.hyper().await?);
        costs.transport.push(work.transport().await?);
        costs.node.push(work.node(&run).await?);
        if has_node_js {
            costs.node_js.push(work.node_js(folder.path()).await?);
        }
    }
    let other_cpu_share =
        measurement.other_cpu_share(cpu_of_children()?.saturating_sub(children))?;
    let details = json!({
        "seconds": seconds, "rounds": rounds, "per_second": RATE, "numbers": NUMBERS,
        "cpu_us_per_message": {
            "hyper": costs.hyper, "node_js": costs.node_js,
            "transport": costs.transport, "node": costs.node,
        },
        "foreign_cpu": other_cpu_share,
    });
    for (figure, ours) in [
        ("transport_above_hyper", &costs.transport),
        ("node_above_hyper", &costs.node),
    ] {
        let pairs = ours.iter().zip(&costs.hyper);
        let above = median(&pairs.map(|(ours, hyper)| ours - hyper).collect::<Vec<_>>());
        let result = BenchResult::new(BENCH, figure, above, "us/message", details.clone());
        print_result(&result.with_goal(Goal::AtMost(40.0)).with_cpu(median(ours)));
    }
    if has_node_js {
        let node = median(&costs.node);
        let result = BenchResult::new(BENCH, "cpu", node, "us/message", details);
        print_result(&result.with_baseline("fetch of Node.js", median(&costs.node_js)));
    }
    drop(work);
    memory(&run).await
}

/// Measures the memory of an idle phone number that uses the Cloud API.
async fn memory(run: &BenchOptions) -> Result<()> {
    let instances = idle::ACTIVE + run.count(10_000, 1_000);
    let folder = run.folder()?;
    let graph = Graph::start(folder.path(), instances).await?;
    let (each, details) =
        idle::memory_each(run, TestTransport::Cloud(graph.address), instances, 1.0).await?;
    print_result(
        &BenchResult::new(BENCH, "memory_each", each, "bytes", details)
            .with_goal(Goal::AtMost(2_048.0)),
    );
    Ok(())
}

/// Creates enough messages for one measurement.
fn messages(seconds: f64) -> Vec<Message> {
    let mut generator = crate::workload::MessageGenerator::new(0);
    let count = (RATE * (WARM_UP + seconds + 1.0)).ceil() as usize;
    (0..count).map(|_| generator.message()).collect()
}

fn wa_id(n: usize) -> WaId {
    let text = format!("3EB0{n:018X}");
    text.parse().expect("it has the form of an id")
}

async fn has_node_js() -> bool {
    let mut version = Command::new("node");
    version.arg("--version").stdout(Stdio::null());
    version.status().await.is_ok_and(|status| status.success())
}

/// Common input of all clients.
#[derive(Debug)]
struct Work {
    graph: Graph,
    messages: Vec<Message>,
    seconds: f64,
}

impl Work {
    /// Returns the CPU time of a process per message that the simulator accepts.
    async fn cost(&self, process: u32) -> Result<f64> {
        tokio::time::sleep(Duration::from_secs_f64(WARM_UP)).await;
        let (before, cpu) = (self.graph.counts().await?, cpu_of(process)?);
        tokio::time::sleep(Duration::from_secs_f64(self.seconds)).await;
        let cpu = cpu_of(process)?.saturating_sub(cpu);
        let after = self.graph.counts().await?;
        let accepted = after.accepted - before.accepted;
        ensure!(
            after.refused == before.refused && accepted as f64 > MIN_SHARE * RATE * self.seconds,
            "only {accepted} messages were accepted, {} refused",
            after.refused - before.refused
        );
        Ok(each(cpu, accepted))
    }

    /// Returns the CPU time of this process per message while `sending` runs.
    async fn own_cost(&self, sending: impl Future<Output = Infallible>) -> Result<f64> {
        tokio::select! {
            cost = self.cost(std::process::id()) => cost,
            never = sending => match never {},
        }
    }

    /// Returns the path and body of each message in the format of the Cloud API.
    fn posts(&self) -> Vec<(String, String)> {
        let post = |(n, message): (usize, &Message)| {
            let Payload::Text(text) = &message.payload else {
                unreachable!("all messages are texts");
            };
            let body = format!(
                r#"{{"messaging_product":"whatsapp","recipient_type":"individual","to":"{}","biz_opaque_callback_data":"{}","type":"text","text":{{"body":"{text}"}}}}"#,
                message.recipient,
                wa_id(n),
            );
            (
                format!("/v25.0/{}/messages", graph::number(n % NUMBERS)),
                body,
            )
        };
        self.messages.iter().enumerate().map(post).collect()
    }

    async fn hyper(&self) -> Result<f64> {
        let client = Arc::new(Client::new(self.graph.address));
        let tasks = Tasks::new();
        let posts = self.posts().into_iter();
        let mut posts = posts.map(|(path, body)| (path, Bytes::from(body)));
        self.own_cost(send_at_rate(RATE, |_| {
            let (client, post) = (client.clone(), posts.next());
            tasks.spawn(async move {
                let (path, body) = post.context("not enough messages were prepared")?;
                client.call(Method::POST, &path, body).await
            });
        }))
        .await
    }

    async fn node_js(&self, folder: &Path) -> Result<f64> {
        let [script, posts] = ["client.js", "posts.json"].map(|name| folder.join(name));
        std::fs::write(&script, NODE_JS_CLIENT)?;
        std::fs::write(&posts, serde_json::to_vec(&self.posts())?)?;
        let mut child = Command::new("node")
            .arg(script)
            .args([&self.graph.address.to_string(), ACCESS_TOKEN])
            .arg(posts)
            .arg(RATE.to_string())
            .kill_on_drop(true)
            .spawn()?;
        let cost = self.cost(child.id().context("Node.js ended")?).await;
        child.kill().await?;
        cost
    }

    /// Measures the Cloud API transport without the rest of the node.
    async fn transport(&self) -> Result<f64> {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let factory = test_node::cloud_factory(self.graph.address, &clock, &Tasks::new())?;
        let mut numbers: Vec<Arc<dyn Transport>> = Vec::new();
        for n in 0..NUMBERS {
            let spec = TransportSpec {
                device: None,
                instance: InstanceId::new(n as u64 + 1).context("no id")?,
                account: AccountId::new(1).context("no id")?,
                epoch: Epoch::default(),
                kind: zajil_cloud::KIND,
                settings: graph::settings(n),
                secrets: graph::secrets(),
                phone: None,
                media: Arc::new(NoMedia),
                message_ids: None,
            };
            numbers.push(factory.open(spec, EventSink::new(drop)).await?);
        }
        let mut frames = self.frames(&*clock)?.into_iter();
        self.own_cost(send_at_rate(RATE, |n| {
            numbers[n % NUMBERS].submit(frames.next().into_iter().collect());
        }))
        .await
    }

    fn frames(&self, clock: &dyn Clock) -> Result<Vec<Outbound>> {
        let chunk = Arc::new(Chunk {
            account: AccountId::new(1).context("no id")?,
            instance: InstanceId::new(1).context("no id")?,
            queue: Queue::Normal,
            first: MessageId::new(1).context("no id")?,
            created_at: clock.now(),
            bulk: None,
            request: RequestId(0),
            messages: self.messages.clone(),
        });
        let nobody = Suppressions::new();
        let frame = |(n, message): (usize, &Message)| {
            let of_chunk =
                MessageRef::new(chunk.clone(), u32::try_from(n)?).context("no such message")?;
            let cleared = nobody.clear(&message.recipient, Purpose::Service, of_chunk);
            Ok(Outbound {
                wa_id: wa_id(n),
                attempt: 1,
                is_trial: false,
                message: cleared.ok().context("nobody opted out")?,
            })
        };
        self.messages.iter().enumerate().map(frame).collect()
    }

    /// Measures a whole node with full queues.
    async fn node(&self, run: &BenchOptions) -> Result<f64> {
        let folder = run.folder()?;
        let data = StoreKind::Folder(folder.path().join("data"));
        let mut node = TestNode::open(&data, TestTransport::Cloud(self.graph.address)).await?;
        let speed = Speed::PerSecond(RATE / NUMBERS as f64);
        node.populate(NUMBERS, speed, true).await?;
        let node = Arc::new(node);
        node.fill(&node.instances, 2 * self.messages.len() / NUMBERS)
            .await?;
        node.set_paused(&node.instances, false).await?;
        let cost = self.cost(std::process::id()).await;
        let node = Arc::into_inner(node).context("the node is still in use")?;
        node.close().await?;
        cost
    }
}

//! Benchmark `cloud_statuses`: response time and CPU time for status callbacks of the Cloud API,
//! compared with a server that only reads them.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use ring::hmac;
use serde_json::{Value, json};
use zajil_graph_simulator::LedgerLine;
use zajil_graph_simulator::credentials::{APP_ID, APP_SECRET, WABA_ID};
use zajil_model::lifecycle::Status;

use crate::bare::Server;
use crate::driver::{LoadEnd, LoadPace, LoadPlan, RunningLoad};
use crate::graph::Graph;
use crate::measure::{Measurement, each, median};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, WARM_UP, print_result};
use crate::test_node::{Speed, StoreKind, TestNode, TestTransport};

const BENCH: &str = "cloud_statuses";

/// Number of messages per second whose statuses arrive.
const RATE: f64 = 1_000.0;

/// Statuses of each message, with their delay after sending in milliseconds.
const STATUSES: [(&str, usize); 3] = [("sent", 0), ("delivered", 200), ("read", 1_000)];

const NUMBERS: usize = 100;

/// Number of connections: enough for all callbacks that wait for a response at the same time. A
/// node responds when the status is stored durably. That takes up to 50 ms, because many statuses
/// share a commit.
const CONNECTIONS: usize = 512;

/// Rate at which each phone number sends the messages before the measurement, in messages per
/// second.
const SENDING: f64 = 20.0;

/// Poll interval while the messages are sent.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Results of a server in one round.
#[derive(Debug)]
struct Loaded {
    p50: f64,
    p99: f64,
    longest: f64,
    /// CPU time per callback in microseconds.
    cpu: f64,
    other_cpu_share: f64,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (rounds, seconds) = (run.count(5, 1), run.seconds(10.0, 2.0));
    let (mut node, mut bare) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        let folder = run.folder()?;
        let graph = Graph::start(folder.path(), NUMBERS).await?;
        let data = StoreKind::Folder(folder.path().join("data"));
        let test_transport = TestTransport::Cloud(graph.address);
        let test_node =
            TestNode::open_with_http(&data, test_transport, NUMBERS, Speed::PerSecond(SENDING))
                .await?;
        let each = (RATE * (WARM_UP + seconds)).ceil() as usize / NUMBERS;
        test_node.fill(&test_node.instances, each).await?;
        test_node
            .wait_for_sent((each * NUMBERS) as u64, POLL_INTERVAL)
            .await?;
        let webhooks = folder.path().join("webhooks.json");
        std::fs::write(
            &webhooks,
            serde_json::to_vec(&requests(&graph.accepted()?))?,
        )?;
        drop(graph);
        node.push(load(test_node.address()?, webhooks.clone(), seconds).await?);
        let read = test_node.totals().await?.of(Status::Read);
        ensure!(
            read as f64 > 0.9 * RATE * seconds,
            "only {read} messages have the status read"
        );
        test_node.close().await?;
        let server = Server::start().await?;
        bare.push(load(server.address, webhooks, seconds).await?);
    }
    let details = json!({
        "seconds": seconds, "rounds": rounds, "webhooks_per_second": RATE * STATUSES.len() as f64,
        "connections": CONNECTIONS, "numbers": NUMBERS, "node": all(&node), "hyper": all(&bare),
    });
    let of = |loaded: &[Loaded], value: fn(&Loaded) -> f64| {
        median(&loaded.iter().map(value).collect::<Vec<_>>())
    };
    let figure = |name, value, unit| {
        let result = BenchResult::new(BENCH, name, of(&node, value), unit, details.clone());
        result.with_baseline("bare hyper server", of(&bare, value))
    };
    print_result(&figure("p50", |loaded| loaded.p50, "ms"));
    let p99 = BenchResult::new(
        BENCH,
        "p99",
        of(&node, |loaded| loaded.p99),
        "ms",
        details.clone(),
    );
    print_result(&p99.with_goal(Goal::AtMost(250.0)));
    print_result(&figure("cpu", |loaded| loaded.cpu, "us/webhook"));
    Ok(())
}

fn all(rounds: &[Loaded]) -> Value {
    let list = |value: fn(&Loaded) -> f64| rounds.iter().map(value).collect::<Vec<_>>();
    json!({
        "p50_ms": list(|loaded| loaded.p50), "p99_ms": list(|loaded| loaded.p99),
        "max_ms": list(|loaded| loaded.longest), "cpu_us_per_webhook": list(|loaded| loaded.cpu),
        "foreign_cpu": list(|loaded| loaded.other_cpu_share),
    })
}

/// Sends the callbacks at their rate to a server in this process.
async fn load(address: SocketAddr, webhooks: PathBuf, seconds: f64) -> Result<Loaded> {
    let driving = RunningLoad::start(LoadPlan {
        address,
        key: String::new(),
        connections: CONNECTIONS,
        messages: 1,
        instances: Vec::new(),
        pace: LoadPace::Open(RATE * STATUSES.len() as f64),
        until: LoadEnd::Seconds(seconds),
        warm_up: WARM_UP,
        prepared: Some(webhooks),
    })
    .await?;
    let measurement = Measurement::begin()?;
    let driven = driving.end().await?.all_accepted()?;
    let milliseconds = |micros: u64| micros as f64 / 1_000.0;
    Ok(Loaded {
        p50: milliseconds(driven.p50_us),
        p99: milliseconds(driven.p99_us),
        longest: milliseconds(driven.max_us),
        cpu: each(measurement.cpu()?, driven.messages),
        other_cpu_share: measurement.other_cpu_share(Duration::from_micros(driven.cpu_us))?,
    })
}

/// Creates the signed callbacks for the messages, in the order in which Meta would send them.
pub(super) fn requests(messages: &[LedgerLine]) -> Vec<String> {
    let statuses = messages.iter().enumerate().flat_map(|(n, message)| {
        let at = n * 1_000 / RATE as usize;
        STATUSES.map(|(status, after)| (at + after, status, message))
    });
    let mut statuses: Vec<_> = statuses.collect();
    statuses.sort_by_key(|(at, ..)| *at);
    let key = hmac::Key::new(hmac::HMAC_SHA256, APP_SECRET.as_bytes());
    let request = |(_, status, message): &(usize, &str, &LedgerLine)| {
        let body = body(status, message).to_string();
        let tag = hmac::sign(&key, body.as_bytes());
        let signature: String = tag.as_ref().iter().map(|b| format!("{b:02x}")).collect();
        format!(
            "POST /webhooks/cloud/{APP_ID} HTTP/1.1\r\nhost: localhost\r\ncontent-type: \
             application/json\r\nx-hub-signature-256: sha256={signature}\r\ncontent-length: \
             {}\r\n\r\n{body}",
            body.len()
        )
    };
    statuses.iter().map(request).collect()
}

fn body(status: &str, message: &LedgerLine) -> Value {
    let recipient = message.recipient.trim_start_matches('+');
    json!({"object": "whatsapp_business_account", "entry": [{"id": WABA_ID, "changes": [{
        "field": "messages",
        "value": {
            "messaging_product": "whatsapp",
            "metadata": {
                "display_phone_number": "15550100000",
                "phone_number_id": message.phone_number_id,
            },
            "contacts": [{"profile": {"name": "Maria"}, "wa_id": recipient}],
            "statuses": [{
                "id": message.wamid,
                "status": status,
                "timestamp": message.received_at.as_seconds().to_string(),
                "recipient_id": recipient,
                "biz_opaque_callback_data": message.id,
                "pricing": {
                    "billable": true, "pricing_model": "PMP", "type": "regular",
                    "category": "service",
                },
            }],
        },
    }]}]})
}

//! Benchmark `restart`: kills a node with queued messages and starts it again. Measures the time
//! until it accepts messages, and until it sends.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::driver::{LoadPlan, Requests};
use crate::measure::now;
use crate::node::{Node, NodeCommand, NodePlan};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::workload::instance_name;

const BENCH: &str = "restart";

/// Number of instances (WhatsApp numbers) with queued messages.
const INSTANCES: usize = 1_000;

/// Messages per second of each instance.
const RATE: f64 = 10.0;

/// Seconds for a start with a queue of any length. The node is killed while it accepts at full
/// speed, so its flushes may be as far behind as the store allows. Replaying that part of the log
/// takes up to two seconds, and fjall's journals up to one more. A slow machine can need twice as
/// long, and one more second is for noise.
const MAX_SECONDS: f64 = 7.0;

/// Delay between attempts to reach the node.
const RETRY_DELAY: Duration = Duration::from_millis(2);

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (small, large) = run.count((1_000_000, 10_000_000), (50_000, 200_000));
    let large = run.rows.map_or(large, |rows| rows as usize);
    let figures = [
        ("accepting_1m", Some(1.0)),
        ("sending_1m", Some(2.0)),
        ("all_sending_1m", None),
    ];
    once(&run, small, figures).await?;
    let figures = [
        ("accepting_10m", Some(MAX_SECONDS)),
        ("sending_10m", Some(MAX_SECONDS)),
        ("all_sending_10m", None),
    ];
    once(&run, large, figures).await
}

/// Each of the `figures` has its name, and its target in seconds.
async fn once(
    run: &BenchOptions,
    messages: usize,
    figures: [(&'static str, Option<f64>); 3],
) -> Result<()> {
    let folder = run.folder()?;
    let (address, key, pending) = prepare(&folder, messages).await?;
    let dir = folder.path().join("data");
    let journal_bytes = journal_bytes(&dir)?;
    let plan = NodePlan {
        dir,
        listen: Some((address, key.clone())),
    };
    let began = now();
    let mut node = Node::start(plan).await?;
    let accepting = async {
        accepted(address, key).await?;
        anyhow::Ok(now() - began)
    };
    let sending = async {
        node.send(NodeCommand::Senders(1)).await?;
        let first = now() - began;
        node.send(NodeCommand::Senders(INSTANCES)).await?;
        anyhow::Ok((first, now() - began))
    };
    let (accepting, sending) = tokio::join!(accepting, sending);
    let (accepting, (first, all)) = (accepting?, sending?);
    node.stop().await?;
    let details = json!({
        "pending": pending, "instances": INSTANCES, "per_second": RATE,
        "journal_bytes": journal_bytes,
    });
    for ((figure, most), took) in figures.into_iter().zip([accepting, first, all]) {
        let result = BenchResult::new(BENCH, figure, took.as_secs_f64(), "s", details.clone());
        print_result(&match most {
            Some(most) => result.with_goal(Goal::AtMost(most)),
            None => result,
        });
    }
    Ok(())
}

/// Starts a node, queues messages and kills it. Returns an address for the next start, an API key,
/// and the number of queued messages.
async fn prepare(folder: &TempDir, messages: usize) -> Result<(SocketAddr, String, u64)> {
    let dir = folder.path().join("data");
    let plan = NodePlan { dir, listen: None };
    let mut node = Node::start(plan).await?;
    node.send(NodeCommand::Populate(INSTANCES, RATE)).await?;
    let key = node.send(NodeCommand::Key).await?.text;
    let pending = node
        .send(NodeCommand::Fill(INSTANCES, messages))
        .await?
        .pending;
    node.kill().await?;
    // Choose a free port now, because clients have to know the address before the node starts.
    let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .await?
        .local_addr()?;
    Ok((free, key, pending))
}

/// Returns how much fjall's journals contain. They are sparse files, so their length does not tell.
fn journal_bytes(data: &Path) -> Result<u64> {
    let mut bytes = 0;
    for file in fs::read_dir(data.join("projection"))? {
        let file = file?;
        if file.path().extension().is_some_and(|it| it == "jnl") {
            bytes += file.metadata()?.blocks() * 512;
        }
    }
    Ok(bytes)
}

/// Repeats a request until it is accepted.
async fn accepted(address: SocketAddr, key: String) -> Result<()> {
    let plan = LoadPlan {
        address,
        key,
        connections: 1,
        messages: 1,
        instances: vec![instance_name(0)],
        seconds: 0.0,
        warm_up: 0.0,
    };
    let requests = Requests::prepare(&plan);
    loop {
        if attempt(address, requests.get(0)).await.unwrap_or(false) {
            return Ok(());
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

async fn attempt(address: SocketAddr, request: &[u8]) -> Result<bool> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(request).await?;
    let mut answer = [0; 12];
    stream.read_exact(&mut answer).await.context("no answer")?;
    Ok(answer.ends_with(b" 201"))
}

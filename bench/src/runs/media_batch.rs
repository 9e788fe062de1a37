//! Benchmark `media_batch`: sends a batch with an image through Meta's Cloud API. Measures the
//! number of uploads and the memory of the node.
//!
//! For comparison, another new node sends the same batch without the image. The same node cannot
//! send both batches: its caches would still grow during the second one, which would falsify the
//! comparison.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use http::Method;
use rand::rngs::SmallRng;
use rand::{RngCore, SeedableRng};
use serde_json::{Value, json};
use zajil_tests::http::RequestOptions;
use zajil_tests::wait::{await_with_progress, seconds};

use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::{Measurement, cpu_of, cpu_of_children, each, now, peak_memory_of};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

const BENCH: &str = "media_batch";

const NUMBERS: usize = 10;

/// Messages per second of a phone number: the default limit of Meta.
const RATE: u32 = 80;

const IMAGE_BYTES: usize = 5_000_000;

/// Beginning of a PNG image.
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n";

/// Maximum memory, as a multiple of the memory without the image. If the node kept a copy of the
/// image for each phone number, the copies would take 50 MB and exceed the maximum.
const MAX_MEMORY_GROWTH: f64 = 1.2;

/// Time without a sent message after which the run fails.
const STALL_TIMEOUT: Duration = seconds(60);

/// A node with an instance for each phone number of a simulator.
#[derive(Debug)]
struct BatchNode {
    node: CloudNode,
    graph: Graph,
}

/// Results of a batch.
#[derive(Debug)]
struct SentBatch {
    seconds: f64,
    /// CPU time of the node per message, in microseconds.
    cpu: f64,
    /// Highest memory of the node since its start, in bytes.
    memory: f64,
    /// Number of files that the node uploaded.
    uploads: u64,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let messages = run.count(100_000, 2_000);
    let (measurement, children) = (Measurement::begin()?, cpu_of_children()?);
    let plain = {
        let folder = run.folder()?;
        let node = BatchNode::start(folder.path()).await?;
        node.send(None, messages).await?
    };
    let sent = {
        let folder = run.folder()?;
        let node = BatchNode::start(folder.path()).await?;
        let image = node.upload_image().await?;
        node.send(Some(&image), messages).await?
    };
    let children = cpu_of_children()?.saturating_sub(children);
    let details = json!({
        "messages": messages, "numbers": NUMBERS, "image_bytes": IMAGE_BYTES,
        "with_image": sent.details(), "without_image": plain.details(),
        "foreign_cpu": measurement.other_cpu_share(children)?,
    });
    let uploads = sent.uploads as f64;
    let uploads = BenchResult::new(BENCH, "uploads", uploads, "files", details.clone());
    print_result(&uploads.with_goal(Goal::AtMost(NUMBERS as f64)));
    let memory = BenchResult::new(BENCH, "memory", sent.memory, "bytes", details);
    print_result(
        &memory
            .with_baseline("the same without the image", plain.memory)
            .with_goal(Goal::AtMost(MAX_MEMORY_GROWTH))
            .with_cpu(sent.cpu),
    );
    Ok(())
}

impl BatchNode {
    async fn start(folder: &Path) -> Result<Self> {
        let graph = Graph::start(folder, NUMBERS).await?;
        let node = CloudNode::start(folder, &graph, NUMBERS, RATE).await?;
        Ok(Self { node, graph })
    }

    /// Uploads the image to the node, and returns its id.
    async fn upload_image(&self) -> Result<Value> {
        // Fill the image with random bytes. Other content could be compressed and would take less
        // memory.
        let mut image = vec![0; IMAGE_BYTES];
        SmallRng::seed_from_u64(crate::SEED).fill_bytes(&mut image);
        image[..PNG.len()].copy_from_slice(PNG);
        let file = RequestOptions::bytes("application/octet-stream", image);
        let stored = self
            .node
            .customer
            .call(Method::POST, "/media", file)
            .await?;
        Ok(stored.expect_status(201).data()["id"].take())
    }

    /// Sends a batch. Measures the node from the creation of the batch until the last message is
    /// sent.
    async fn send(&self, image: Option<&Value>, messages: u32) -> Result<SentBatch> {
        let process = self.node.process()?;
        let (began, cpu) = (now(), cpu_of(process)?);
        self.send_all(image, messages).await?;
        let cpu = cpu_of(process)?.saturating_sub(cpu);
        Ok(SentBatch {
            seconds: (now() - began).as_secs_f64(),
            cpu: each(cpu, u64::from(messages)),
            memory: peak_memory_of(process)? as f64,
            uploads: self.graph.counts().await?.uploads,
        })
    }

    /// Sends a batch, and waits until the simulator has accepted all messages.
    async fn send_all(&self, image: Option<&Value>, messages: u32) -> Result<()> {
        let goal = self.graph.counts().await?.accepted + u64::from(messages);
        let mut batch = json!({ "name": BENCH, "content": "Dear {{name}}" });
        if let Some(id) = image {
            batch["media"] = json!({ "media_id": id });
        }
        self.node.start_batch(batch, messages).await?;
        let sent = await_with_progress("all messages are sent", STALL_TIMEOUT, async || {
            let counts = self.graph.counts().await;
            match counts {
                Ok(counts) if counts.accepted < goal => Err(counts.accepted),
                counts => Ok(counts),
            }
        });
        sent.await?;
        Ok(())
    }
}

impl SentBatch {
    fn details(&self) -> Value {
        json!({
            "seconds": self.seconds, "cpu_us_per_message": self.cpu, "memory": self.memory,
        })
    }
}

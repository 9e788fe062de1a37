//! Benchmark `memory`: whether the memory of a node levels off over millions of messages, each to
//! a new person. The load keeps nothing for a message.

use std::ops::Range;

use anyhow::{Result, ensure};
use futures_util::{TryStreamExt as _, stream};
use serde_json::json;
use zajil_tests::load::phone_number;
use zajil_tests::wait::until;

use super::campaign::offer;
use super::{BenchOptions, print_result};
use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::{anonymous_memory_of, cpu_of, each, median, now, peak_memory_of};
use crate::progress::LOAD_MARGIN;
use crate::receivers::Receivers;
use crate::result::{BenchResult, Goal};

/// So many numbers at Meta's highest rate keep two cores busy.
const NUMBERS: usize = 4;
const RATE: u32 = 1_000;

/// Messages that are added at a time. At most two such steps are on their way to the webhook.
const STEP: u32 = 5_000;

/// One in this many messages is a request of its own, with an idempotency key.
const SINGLE_EVERY: u32 = 5;

/// Single requests in flight: enough to share their syncs.
const CONNECTIONS: usize = 32;

/// Steps between two lines of progress.
const STEPS_PER_LINE: usize = 10;

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let quarter = run.rows.unwrap_or(run.count(2_000_000, 4_000)) / 4;
    ensure!(quarter > 0, "`--rows` must be at least 4");
    let folder = run.folder()?;
    let graph = Graph::start_without_tls("/dev/null".into(), NUMBERS).await?;
    let mut receiver = Receivers::start(1).await?;
    let node = CloudNode::start(folder.path(), &graph, NUMBERS, RATE).await?;
    let url = format!("http://{}/hook", receiver.addresses[0]);
    let webhook = json!({ "url": url, "events_per_post": 100 });
    node.customer
        .post("/webhooks", &webhook)
        .await
        .expect_status(201);
    node.read_templates().await;

    let (process, began, mut quarters) = (node.process()?, now(), Vec::new());
    for end in (1..=4).map(|number| number * quarter) {
        let (cpu, mut samples) = (cpu_of(process)?, Vec::new());
        for first in (end - quarter..end).step_by(STEP as usize) {
            send(&node, first..end.min(first + STEP)).await?;
            receiver.await_read(first).await?;
            let mib = in_mib(anonymous_memory_of(process)?);
            if samples.len().is_multiple_of(STEPS_PER_LINE) {
                eprintln!(
                    "{first} read after {} s: {mib:.0} MiB",
                    (now() - began).as_secs()
                );
            }
            samples.push(mib);
        }
        // The kernel keeps the peak since the start, so none is missed between two samples.
        let (usual, peak) = (median(&samples), in_mib(peak_memory_of(process)?));
        let details = json!({
            "messages": end, "seconds": (now() - began).as_secs(), "median_mib": usual.round(),
            "peak_mib": peak.round(),
        });
        let last = samples[samples.len() - 1];
        let result = BenchResult::new("memory", "anonymous", last, "MiB", details);
        print_result(&result.with_cpu(each(cpu_of(process)? - cpu, quarter.into())));
        quarters.push([usual, peak]);
    }
    for (index, figure) in ["plateau", "peak"].into_iter().enumerate() {
        print_result(
            &BenchResult::new("memory", figure, quarters[3][index], "MiB", json!({}))
                .with_baseline("third quarter", quarters[2][index])
                .with_goal(Goal::AtMost(1.05)),
        );
    }
    receiver.await_read(4 * quarter).await
}

fn in_mib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// Sends login codes to some of the people, and a campaign to the others.
async fn send(node: &CloudNode, people: Range<u32>) -> Result<()> {
    let first_row = people.start + (people.end - people.start) / SINGLE_EVERY;
    node.start_batches(&offer(), first_row..people.end).await?;
    let send_code = |person: u32| async move {
        let (number, phone) = (person as usize % NUMBERS, phone_number(person));
        // A moment of overload must not end a long run, and the key makes a repetition safe.
        let response = until("a code is accepted", LOAD_MARGIN, async || {
            let response = node.send_code(number, &phone).await.ok();
            response.filter(|response| !matches!(response.status, 409 | 429 | 503))
        })
        .await;
        ensure!(response.is_success(), "code refused: {}", response.text());
        Ok(())
    };
    stream::iter((people.start..first_row).map(Ok))
        .try_for_each_concurrent(CONNECTIONS, send_code)
        .await
}

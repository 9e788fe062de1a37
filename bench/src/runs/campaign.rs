//! Benchmarks of campaigns on one node: a template to each row of a list through the Cloud API,
//! from the upload until every message is `read`, beside the least that any sender must do.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde::Serialize;
use serde_json::{Value, json};
use zajil_model::message::lifecycle::Status;
use zajil_tests::wait::{await_with_progress, seconds};

use crate::cloud_node::CloudNode;
use crate::graph::{Counts, Graph};
use crate::measure::{
    Measurement, bytes_written_by, cpu_of, cpu_of_children, each, median, now, peak_memory_of,
};
use crate::receivers::Receivers;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

pub(super) mod contacts;
mod floor;
pub(super) mod highest_rate;

/// Statuses of each message: `sent`, `delivered` and `read`.
const STATUSES: u64 = 3;

pub(super) const TEMPLATE: &str = "autumn_offer";

/// Time without a delivered status after which the run fails.
const STALL_TIMEOUT: Duration = seconds(60);

/// Time without writes after which a new node has prepared the files of its log.
const QUIET: Duration = seconds(1);

#[derive(Clone, Copy, Debug, Serialize)]
struct Campaign {
    numbers: usize,
    /// Messages per second of each number.
    rate: u32,
    messages: u32,
}

/// Results of a sender in one round.
#[derive(Clone, Copy, Debug, Serialize)]
struct Sent {
    seconds: f64,
    cpu_us_per_message: f64,
    /// Share of the callbacks that got another response than 200.
    refused_callbacks: f64,
}

/// What a node wrote for each message in one round, and its memory.
#[derive(Clone, Copy, Debug, Serialize)]
struct Written {
    /// Syncs of the log.
    syncs: f64,
    bytes: f64,
    /// Highest resident memory before the campaign, in MiB.
    idle_mib: f64,
}

pub(super) async fn one_number(run: BenchOptions) -> Result<()> {
    let campaign = Campaign::new(&run, 1, run.count(1_000, 100));
    measure(
        "campaign",
        &run,
        campaign,
        &[
            ("cpu", Goal::AtMost(1.8)),
            ("idle_memory", Goal::AtMost(100.0)),
            ("written", Goal::AtMost(2_500.0)),
        ],
    )
    .await
}

pub(super) async fn thousand_numbers(run: BenchOptions) -> Result<()> {
    let campaign = Campaign::new(&run, run.count(1_000, 101), 2);
    measure(
        "campaign_thousand",
        &run,
        campaign,
        &[
            ("cpu", Goal::AtMost(3.0)),
            // Each flush rewrites the open blocks of every number, for only ten messages.
            ("written", Goal::AtMost(3_000.0)),
        ],
    )
    .await
}

/// Compares a campaign that has a webhook with one that has none, and with the floor.
pub(super) async fn webhook(run: BenchOptions) -> Result<()> {
    let campaign = Campaign::new(&run, 1, run.count(1_000, 100));
    let receiver = || Receivers::start(1);
    let (mut node, mut without) = (Vec::new(), Vec::new());
    let (mut floor, mut bare_floor) = (Vec::new(), Vec::new());
    for _ in 0..run.count(3, 1) {
        bare_floor.push(floor::send(campaign, run.folder()?.path(), None).await?);
        floor.push(floor::send(campaign, run.folder()?.path(), Some(receiver().await?)).await?);
        node.push(
            send(campaign, run.folder()?.path(), Some(receiver().await?))
                .await?
                .0,
        );
        without.push(send(campaign, run.folder()?.path(), None).await?.0);
    }
    let details = json!({
        "campaign": campaign, "node": node, "without": without, "floor": floor,
        "bare_floor": bare_floor,
    });
    let cpu = |rounds| median_of(rounds, |sent: &Sent| sent.cpu_us_per_message);
    let figure = |name, value| {
        BenchResult::new(
            "campaign_webhook",
            name,
            value,
            "us/message",
            details.clone(),
        )
    };
    for result in [
        figure("added_cpu", cpu(&node) - cpu(&without))
            .with_baseline("bare sender", cpu(&bare_floor))
            .with_goal(Goal::AtMost(0.75)),
        figure("cpu", cpu(&node))
            .with_baseline("no webhook", cpu(&without))
            .with_goal(Goal::AtMost(1.7)),
        figure("cpu_of_floor", cpu(&node))
            .with_baseline("bare sender that posts events", cpu(&floor)),
    ] {
        print_result(&result);
    }
    Ok(())
}

/// Node and floor take turns, so that a change of the machine's speed affects both. `goals` are
/// those of this workload alone, by the name of their figure.
async fn measure(
    bench: &'static str,
    run: &BenchOptions,
    campaign: Campaign,
    goals: &[(&str, Goal)],
) -> Result<()> {
    let (measurement, children) = (Measurement::begin()?, cpu_of_children()?);
    let (mut node, mut written, mut floor) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..run.count(3, 1) {
        floor.push(floor::send(campaign, run.folder()?.path(), None).await?);
        let (sent, disk) = send(campaign, run.folder()?.path(), None).await?;
        node.push(sent);
        written.push(disk);
    }
    let children = cpu_of_children()?.saturating_sub(children);
    let details = json!({
        "campaign": campaign, "node": node, "written": written, "floor": floor,
        "foreign_cpu": measurement.other_cpu_share(children)?,
    });
    let figure = |name, value, unit| {
        let result = BenchResult::new(bench, name, value, unit, details.clone());
        match goals.iter().find(|(figure, _)| *figure == name) {
            Some((_, goal)) => result.with_goal(*goal),
            None => result,
        }
    };
    let cpu = |rounds| median_of(rounds, |sent: &Sent| sent.cpu_us_per_message);
    let time = |rounds| median_of(rounds, |sent: &Sent| sent.seconds);
    let rate = |rounds| f64::from(campaign.messages) / time(rounds);
    let refused = median_of(&node, |sent| sent.refused_callbacks);
    let syncs = median_of(&written, |disk| disk.syncs);
    let bytes = median_of(&written, |disk| disk.bytes);
    for result in [
        figure("cpu", cpu(&node), "us/message").with_baseline("bare sender", cpu(&floor)),
        figure("duration", time(&node), "s").with_baseline("bare sender", time(&floor)),
        figure("rate", rate(&node), "messages/s").with_baseline("bare sender", rate(&floor)),
        figure(
            "idle_memory",
            median_of(&written, |node| node.idle_mib),
            "MiB",
        ),
        figure("syncs", syncs, "1/message").with_goal(Goal::AtMost(0.1)),
        figure("written", bytes, "bytes/message"),
        figure("refused_callbacks", refused, "share").with_goal(Goal::AtMost(0.01)),
    ] {
        print_result(&result);
    }
    Ok(())
}

/// Sends the campaign through a new node with default settings.
async fn send(
    campaign: Campaign,
    folder: &Path,
    receiver: Option<Receivers>,
) -> Result<(Sent, Written)> {
    let graph = Graph::start_for_campaign(folder, campaign.numbers).await?;
    let node = CloudNode::start(folder, &graph, campaign.numbers, campaign.rate).await?;
    if let Some(receiver) = &receiver {
        let webhook = json!({ "url": format!("http://{}/hook", receiver.addresses[0]) });
        node.customer
            .post("/webhooks", &webhook)
            .await
            .expect_status(201);
    }
    node.read_templates().await;
    let process = node.process()?;
    let (bytes, syncs) = (await_quiet(process).await?, node.syncs().await?);
    let idle_mib = peak_memory_of(process)? as f64 / f64::from(1 << 20);
    let (began, cpu) = (now(), cpu_of(process)?);
    node.start_batches(&offer(), 0..campaign.messages).await?;
    let counts = campaign.await_statuses(&graph, receiver).await?;
    let sent = campaign.sent(now() - began, cpu_of(process)? - cpu, counts);
    let messages = f64::from(campaign.messages);
    let written = Written {
        syncs: (node.syncs().await? - syncs) / messages,
        bytes: (bytes_written_by(process)? - bytes) as f64 / messages,
        idle_mib,
    };
    let read = node.customer.count(Status::Read).await;
    ensure!(
        read == u64::from(campaign.messages),
        "only {read} messages are read"
    );
    Ok((sent, written))
}

/// Returns the settings of a campaign for a list with the column `name`.
pub(super) fn offer() -> Value {
    let template = json!({ "name": TEMPLATE, "parameters": { "1": "{{name}}", "2": "20 %" } });
    json!({ "name": "campaign", "channel_template": template })
}

/// Waits until a process has stopped writing. Returns how many bytes it has written.
pub(super) async fn await_quiet(process: u32) -> Result<u64> {
    loop {
        let bytes = bytes_written_by(process)?;
        tokio::time::sleep(QUIET).await;
        if bytes_written_by(process)? == bytes {
            return Ok(bytes);
        }
    }
}

/// Waits until a sender has confirmed every status of this many messages since its start.
pub(super) async fn await_statuses(graph: &Graph, messages: u32) -> Result<Counts> {
    let all = STATUSES * u64::from(messages);
    await_with_progress("all statuses arrive", STALL_TIMEOUT, async || {
        match graph.counts().await {
            Ok(counts) if counts.events < all => Err(counts.events),
            counts => Ok(counts),
        }
    })
    .await
}

impl Campaign {
    fn new(run: &BenchOptions, numbers: usize, rate: u32) -> Self {
        Self {
            numbers,
            rate,
            messages: (numbers as f64 * f64::from(rate) * run.seconds(30.0, 2.0)) as u32,
        }
    }

    /// Waits until the sender has confirmed every status, and posted it to the receiver. The waiting
    /// costs the sender nothing.
    async fn await_statuses(self, graph: &Graph, receiver: Option<Receivers>) -> Result<Counts> {
        // Only `read` is certain: a status that another has overtaken causes no event.
        if let Some(mut receiver) = receiver {
            receiver.await_read(self.messages).await?;
        }
        await_statuses(graph, self.messages).await
    }

    fn sent(self, took: Duration, cpu: Duration, counts: Counts) -> Sent {
        Sent {
            seconds: took.as_secs_f64(),
            cpu_us_per_message: each(cpu, u64::from(self.messages)),
            refused_callbacks: counts.failed_callbacks as f64 / counts.callbacks as f64,
        }
    }
}

fn median_of<T>(rounds: &[T], value: impl Fn(&T) -> f64) -> f64 {
    median(&rounds.iter().map(value).collect::<Vec<_>>())
}

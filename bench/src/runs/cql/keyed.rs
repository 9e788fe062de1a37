//! Benchmark `cql_keyed`: cost of an `Idempotency-Key`. Sends single messages with and without a
//! key, in turns, to nodes that store their data on three CQL servers.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::requests::{DatabaseRequests, FLUSHED, RequestCounter, at_rest};
use crate::cluster::load::{LoadSender, RequestStats};
use crate::cluster::{Cluster, WhatsAppKind};
use crate::measure::{median, now};
use crate::progress::{LOAD_MARGIN, step};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;
use crate::test_node::Speed;

const BENCH: &str = "cql_keyed";

/// Number of instances (WhatsApp numbers): enough that every node owns some.
const INSTANCES: usize = 60;

/// Number of concurrent requests.
const MAX_CONCURRENT_REQUESTS: usize = 48;

/// Seconds of a turn that is not recorded. After two turns of a minute on two cores, the Java
/// runtimes of the servers still spend a seventh of the machine's time on compiling their code.
const WARM_UP_S: u64 = 150;

/// Messages per second while database requests are counted, with and without keys. The rate must be
/// equal, because messages that arrive together share database requests: a higher rate needs fewer
/// requests per message. The rate is so low that even a slow machine can accept it with keys.
const COUNTED_RATE: f64 = 50.0;

/// Measured speed of the requests with or without a key. Each list has one value per turn.
#[derive(Default)]
struct Speeds {
    per_second: Vec<f64>,
    p50_ms: Vec<f64>,
    p99_ms: Vec<f64>,
}

impl Speeds {
    /// Adds a turn that took `seconds` until the last response.
    fn add(&mut self, stats: &RequestStats, seconds: f64) {
        let waits = stats.waits();
        let quantile = |quantile| waits.value_at_quantile(quantile) as f64 / 1e3;
        self.per_second.push(stats.took.len() as f64 / seconds);
        self.p50_ms.push(quantile(0.5));
        self.p99_ms.push(quantile(0.99));
    }
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let mut cluster = Cluster::start_over(Server::start_three().await?, 3).await?;
    cluster
        .populate(INSTANCES, Speed::Unlimited, WhatsAppKind::Within)
        .await?;
    let seconds = run.seconds(10.0, 4.0);
    let time = Duration::from_secs_f64(seconds);
    let sender = LoadSender::new(cluster.nodes.customer.clone());
    // Do not record the first two turns, one with keys and one without: the Java runtime of the
    // servers still compiles its code.
    let warm_up = Duration::from_secs(run.count(WARM_UP_S, 4));
    for has_key in [true, false] {
        turn("warm up", &cluster, &sender.with_keys(has_key), warm_up).await?;
    }
    let mut speeds = [Speeds::default(), Speeds::default()];
    let turns = run.count(4, 2);
    for number in 1..=turns {
        // Alternate the order, because the speed of the servers may change during a turn.
        let order = if number % 2 == 0 {
            [true, false]
        } else {
            [false, true]
        };
        for has_key in order {
            let name = format!("turn {number} of {turns}");
            let (stats, took) = turn(&name, &cluster, &sender.with_keys(has_key), time).await?;
            speeds[usize::from(has_key)].add(&stats, took);
        }
    }
    speed_figures(&speeds, time);
    // Count the requests last. The first key makes each node search for old keys, and the requests
    // of that search must not be counted.
    tokio::time::sleep(FLUSHED).await;
    let idle = at_rest(&cluster, seconds).await?;
    let without = count_requests(&cluster, &sender.with_keys(false), time).await?;
    let with = count_requests(&cluster, &sender.with_keys(true), time).await?;
    request_figure(&idle, &without, &with);
    Ok(())
}

/// Sends single messages for a while. Then waits until the nodes have sent them, so that this work
/// does not slow down the next turn. Returns the results, and the seconds until the last response.
async fn turn(
    name: &str,
    cluster: &Cluster,
    sender: &LoadSender,
    time: Duration,
) -> Result<(RequestStats, f64)> {
    let measure = async {
        let (sent, began) = (cluster.sent().await, now());
        sender
            .press(&cluster.nodes.instances, MAX_CONCURRENT_REQUESTS, time)
            .await;
        let seconds = (now() - began).as_secs_f64();
        let stats = wait_for_accepted(cluster, sender, sent).await?;
        anyhow::Ok((stats, seconds))
    };
    let name = format!("{name}: single messages {}", kind(sender));
    step(name, time + LOAD_MARGIN, measure).await
}

/// Sends single messages at [`COUNTED_RATE`]. Counts the database requests until all messages are
/// flushed.
async fn count_requests(
    cluster: &Cluster,
    sender: &LoadSender,
    time: Duration,
) -> Result<DatabaseRequests> {
    let count = async {
        let sent = cluster.sent().await;
        let counting = RequestCounter::begin(cluster).await?;
        let load = sender.post(&cluster.nodes.instances, COUNTED_RATE);
        tokio::time::sleep(time).await;
        load.stop().await;
        let stats = wait_for_accepted(cluster, sender, sent).await?;
        tokio::time::sleep(FLUSHED).await;
        counting.end(cluster, stats.took.len() as u64).await
    };
    let name = format!("count database requests {}", kind(sender));
    step(name, time + LOAD_MARGIN, count).await
}

fn kind(sender: &LoadSender) -> &'static str {
    if sender.has_keys() {
        "with an Idempotency-Key"
    } else {
        "without an Idempotency-Key"
    }
}

/// Waits until the nodes have sent all accepted messages, in addition to `sent` earlier ones.
async fn wait_for_accepted(
    cluster: &Cluster,
    sender: &LoadSender,
    sent: u64,
) -> Result<RequestStats> {
    let stats = sender.take_stats();
    ensure!(stats.failures() == 0, "requests failed: {:?}", stats.failed);
    cluster
        .wait_for_sent(sent + stats.took.len() as u64)
        .await?;
    Ok(stats)
}

fn speed_figures([without, with]: &[Speeds; 2], time: Duration) {
    let details = json!({
        "servers": 3, "copies": 3, "nodes": 3, "instances": INSTANCES, "at_once": MAX_CONCURRENT_REQUESTS,
        "seconds_each": time.as_secs_f64(),
        "per_second": { "with": with.per_second, "without": without.per_second },
        "p50_ms": { "with": with.p50_ms, "without": without.p50_ms },
        "p99_ms": { "with": with.p99_ms, "without": without.p99_ms },
    });
    let figure = |name, unit, of: fn(&Speeds) -> &Vec<f64>, goal| {
        let result = BenchResult::new(BENCH, name, median(of(with)), unit, details.clone());
        print_result(
            &result
                .with_baseline("without a key", median(of(without)))
                .with_goal(goal),
        );
    };
    figure(
        "messages",
        "messages/s",
        |speeds| &speeds.per_second,
        Goal::AtLeast(0.5),
    );
    figure("p99", "ms", |speeds| &speeds.p99_ms, Goal::AtMost(2.0));
}

/// Prints the database requests per message with and without a key. The requests that idle nodes
/// also send are subtracted.
fn request_figure(idle: &DatabaseRequests, without: &DatabaseRequests, with: &DatabaseRequests) {
    let at_rest = idle.of(|_| true) / idle.seconds;
    let each = |counted: &DatabaseRequests| counted.above(counted.of(|_| true), at_rest);
    let by_kind = |counted: &DatabaseRequests| counted.by_kind(counted.messages as f64);
    let details = json!({
        "servers": 3, "copies": 3, "nodes": 3, "instances": INSTANCES, "per_second": COUNTED_RATE,
        "requests_per_message": { "with": by_kind(with), "without": by_kind(without) },
        "requests_per_second_at_rest": idle.by_kind(idle.seconds),
    });
    let result = BenchResult::new(BENCH, "requests", each(with), "requests/message", details);
    print_result(
        &result
            .with_baseline("without a key", each(without))
            .with_goal(Goal::AtMost(2.0)),
    );
}

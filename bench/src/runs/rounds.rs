//! Shared parts of the benchmarks `failover` and `handoff`, which repeatedly kill or stop a node
//! under load.
//!
//! All waits have a time limit. If a limit is exceeded, the benchmark fails or reports it in a
//! figure.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use zajil_tests::clock::wall_micros;

use crate::cluster::Cluster;
use crate::cluster::ledger_view::LedgerView;
use crate::cluster::load::{BackgroundLoad, LoadSender, RequestStats};
use crate::measure::now;
use crate::progress::step;
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

/// Number of nodes. Each owns a third of the shards.
pub(super) const NODES: u8 = 3;

/// Messages per second of each instance (WhatsApp number).
pub(super) const RATE: f64 = 10.0;

/// Single messages per second that clients submit, to any node.
const SINGLE_RATE: f64 = 50.0;

/// Time limit for the next move of shards, while they are not balanced.
const BALANCE_TIMEOUT: Duration = Duration::from_secs(120);

/// Time limit for all instances to send again.
const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

/// Time limit for a round: more than all of its waits together.
const ROUND_TIMEOUT: Duration = Duration::from_secs(600);

/// Missing messages count as lost if none of them arrives for this long. There is no limit for the
/// total time, because emptying the queues takes minutes after twenty rounds.
const STUCK_TIMEOUT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A cluster of three nodes under load, with instances, clients and the ledger.
pub(super) struct FailoverBench {
    pub(super) cluster: Cluster,
    pub(super) ledger: LedgerView,
    sender: LoadSender,
    /// Number of messages in the queue of each instance at the start of a round.
    pub(super) queued: usize,
}

/// Node that is removed in a round, and its instances.
pub(super) struct Round {
    /// The node that will be killed or stopped.
    pub(super) victim: u8,
    /// The instances that the victim runs.
    pub(super) instances: Vec<u64>,
    /// Share of all instances that the victim runs.
    pub(super) share: f64,
    /// When filling the queues started.
    pub(super) refill_started_at: i64,
}

impl FailoverBench {
    /// Starts the cluster. Each queue gets messages for `seconds` of sending.
    pub(super) async fn set_up(instances: usize, seconds: f64) -> Result<Self> {
        let mut cluster = Cluster::start(NODES).await?;
        cluster.populate(instances, RATE).await?;
        Ok(Self {
            ledger: LedgerView::of(cluster.nodes.whatsapp.ledger())?,
            sender: LoadSender::new(cluster.nodes.customer.clone()),
            queued: (seconds * RATE) as usize,
            cluster,
        })
    }

    /// Starts the load of the clients.
    pub(super) fn post(&self) -> BackgroundLoad {
        self.sender.post(&self.cluster.nodes.instances, SINGLE_RATE)
    }

    /// Waits until the shards are balanced, fills the queues, and waits until all instances send.
    pub(super) async fn begin(&mut self, round: usize) -> Result<Round> {
        self.cluster.nodes.await_balanced(BALANCE_TIMEOUT).await;
        let all = self.cluster.nodes.instances.clone();
        let count = self.refill_size(&all)?;
        let refill_started_at = wall_micros();
        self.sender.fill_queues(&all, count).await?;
        let sending = self
            .await_submissions(&all, wall_micros(), RESUME_TIMEOUT)
            .await?;
        let silent = sending.iter().filter(|first| first.is_none()).count();
        ensure!(
            silent == 0,
            "{silent} of {} instances with full queues sent nothing for {RESUME_TIMEOUT:?}",
            all.len()
        );
        let victim = u8::try_from(round % usize::from(NODES)).expect("there are few nodes") + 1;
        let owners = self.cluster.instance_owners().await;
        let instances: Vec<_> = owners
            .into_iter()
            .filter(|(_, node)| *node == victim)
            .map(|(instance, _)| instance)
            .collect();
        Ok(Round {
            victim,
            share: instances.len() as f64 / all.len() as f64,
            instances,
            refill_started_at,
        })
    }

    /// Returns how many messages to add to each queue, so that the shortest one has `queued`
    /// messages. Always adding `queued` would make the queues longer in every round.
    fn refill_size(&mut self, all: &[u64]) -> Result<usize> {
        self.ledger.catch_up()?;
        let accepted = self.sender.stats(|stats| stats.accepted.len()) / all.len();
        let submitted = all.iter().map(|one| self.ledger.submissions(*one).len());
        let shortest_queue = accepted.saturating_sub(submitted.max().unwrap_or_default());
        Ok(self.queued.saturating_sub(shortest_queue))
    }

    /// Waits until each of these instances has submitted a message after `at`. Returns the times,
    /// with `None` for those that did not before the timeout.
    pub(super) async fn await_submissions(
        &mut self,
        instances: &[u64],
        at: i64,
        timeout: Duration,
    ) -> Result<Vec<Option<i64>>> {
        let began = now();
        loop {
            self.ledger.catch_up()?;
            let first: Vec<_> = instances
                .iter()
                .map(|one| self.ledger.first_after(*one, at))
                .collect();
            if first.iter().all(Option::is_some) || now() - began > timeout {
                return Ok(first);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until all accepted messages have reached their recipients, and returns the final
    /// results.
    pub(super) async fn end(&mut self) -> Result<FailoverResult> {
        let accepted = self.sender.stats(|stats| stats.accepted.clone());
        eprintln!("wait for {} accepted messages ...", accepted.len());
        let lost = self.wait_received(&accepted).await?;
        let statuses = self.wait_settled().await;
        Ok(self.result(&accepted, lost, &statuses))
    }

    /// Waits until all accepted messages have reached their recipients, or no more arrive. Returns
    /// how many are missing.
    async fn wait_received(&mut self, accepted: &BTreeSet<u32>) -> Result<usize> {
        let (mut missing, mut last_progress) = (usize::MAX, now());
        while missing > 0 && now() - last_progress < STUCK_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.ledger.catch_up()?;
            let still_missing = self.ledger.missing(accepted);
            if still_missing < missing {
                (missing, last_progress) = (still_missing, now());
            }
        }
        Ok(missing)
    }

    /// Waits until the last acks are stored, shortly after the messages arrived. Returns the number
    /// of messages by status.
    async fn wait_settled(&self) -> Value {
        let (mut statuses, began) = (self.cluster.statuses().await, now());
        while unsettled(&statuses) > 0 && now() - began < STUCK_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
            statuses = self.cluster.statuses().await;
        }
        statuses
    }

    fn result(&self, accepted: &BTreeSet<u32>, lost: usize, statuses: &Value) -> FailoverResult {
        let stats = self.sender.stats(|stats| {
            let waits = stats.waits();
            json!({
                "messages": accepted.len(), "requests": stats.took.len(),
                "failed": stats.failed, "repeated_as_told": stats.repeated,
                "answer_p50_ms": waits.value_at_quantile(0.5) as f64 / 1e3,
                "answer_p99_ms": waits.value_at_quantile(0.99) as f64 / 1e3,
                "answer_max_ms": waits.max() as f64 / 1e3,
            })
        });
        FailoverResult {
            lost,
            shown_twice: self.ledger.shown_twice(),
            failed: self.sender.stats(RequestStats::failures),
            repeated: self.ledger.repeated.len() as u64,
            unknown: statuses["unknown"].as_u64().unwrap_or_default(),
            details: json!({ "customers": stats, "statuses": statuses, "frames_again": self.ledger.repeated }),
        }
    }
}

fn unsettled(statuses: &Value) -> u64 {
    let of = |status: &str| statuses[status].as_u64().unwrap_or_default();
    of("scheduled") + of("pending") + of("processing")
}

/// Results after the last round.
pub(super) struct FailoverResult {
    /// Accepted messages that never reached their recipient.
    lost: usize,
    /// Messages that reached their recipient more than once.
    shown_twice: usize,
    /// Requests that failed despite retries.
    pub(super) failed: u64,
    /// Messages that were sent again under the same WhatsApp id.
    pub(super) repeated: u64,
    /// Messages with an unknown outcome.
    pub(super) unknown: u64,
    pub(super) details: Value,
}

impl FailoverResult {
    /// Prints how many messages were lost, and how many were shown twice.
    pub(super) fn print_losses(&self, bench: &'static str, details: &Value) {
        print_none(bench, "lost", self.lost as u64, details);
        print_none(bench, "shown_twice", self.shown_twice as u64, details);
    }
}

/// Prints a count whose goal is zero.
pub(super) fn print_none(bench: &'static str, figure: &'static str, count: u64, details: &Value) {
    let result = BenchResult::new(bench, figure, count as f64, "in all", details.clone());
    print_result(&result.with_goal(Goal::AtMost(0.0)));
}

pub(super) fn rounds(run: &BenchOptions) -> usize {
    run.rounds(20, 3)
}

/// Runs one round, counted from 0, and reports its progress.
pub(super) async fn run_round<T>(
    run: &BenchOptions,
    number: usize,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    let name = format!("round {} of {}", number + 1, rounds(run));
    step(name, ROUND_TIMEOUT, work).await
}

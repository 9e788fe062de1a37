//! List of all benchmarks, and their common options. The submodules implement the benchmarks.

use std::path::PathBuf;
use std::pin::Pin;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::result::BenchResult;

mod accept;
mod audience;
mod backlog;
mod batch_rate;
mod campaign;
mod campaign_faults;
mod cloud_send;
mod cloud_statuses;
mod console;
mod cql;
mod failover;
mod fairness;
mod graph_send;
mod handoff;
mod idle;
mod join;
mod latency;
mod linked_phones;
mod media_batch;
mod overload;
mod paced;
mod restart;
mod rounds;
pub(crate) mod sending_hours;
mod webhooks;

type BenchFuture = Pin<Box<dyn Future<Output = Result<()>>>>;

#[derive(Debug)]
pub(crate) struct Benchmark {
    /// Name on the command line and in the results.
    pub(crate) name: &'static str,
    /// Short description for `list`.
    pub(crate) what: &'static str,
    /// Runs the benchmark and prints its figures.
    pub(crate) run: fn(BenchOptions) -> BenchFuture,
}

impl Benchmark {
    /// Whether the nodes use a CQL database, and not the embedded store.
    pub(crate) fn is_of_cluster(&self) -> bool {
        OF_CLUSTERS.iter().any(|other| other.name == self.name)
    }
}

pub(crate) fn all() -> impl Iterator<Item = &'static Benchmark> {
    let can_run =
        |it: &&Benchmark| cfg!(feature = "web-test-server") || !it.name.starts_with("web_");
    OF_SINGLE_NODES.iter().chain(OF_CLUSTERS).filter(can_run)
}

const OF_SINGLE_NODES: &[Benchmark] = &[
    Benchmark {
        name: "accept_bulk",
        what: "accept bulks of 100 over HTTP, stored durably",
        run: |run| Box::pin(accept::bulk(run)),
    },
    Benchmark {
        name: "accept_single",
        what: "accept single messages over HTTP, stored durably",
        run: |run| Box::pin(accept::single(run)),
    },
    Benchmark {
        name: "accept_latency",
        what: "response time of single messages at half of the highest rate",
        run: |run| Box::pin(latency::run(run)),
    },
    Benchmark {
        name: "paced_1k",
        what: "1,000 instances with full queues at 10 messages a second",
        run: |run| Box::pin(paced::thousand(run)),
    },
    Benchmark {
        name: "paced_10k",
        what: "10,000 instances at 1 message a second, a tenth of them changed meanwhile",
        run: |run| Box::pin(paced::ten_thousand(run)),
    },
    Benchmark {
        name: "sending_hours",
        what: "a million rows in 20 zones, half of them closed, beside the same without hours",
        run: |run| Box::pin(sending_hours::run(run)),
    },
    Benchmark {
        name: "audience",
        what: "copy a million rows, beside their upload as CSV; check them, beside their copy",
        run: |run| Box::pin(audience::run(run)),
    },
    Benchmark {
        name: "batch_rate",
        what: "a batch at 600 a minute over 10 instances on three nodes, one of which is killed",
        run: |_| Box::pin(batch_rate::run()),
    },
    Benchmark {
        name: "fairness",
        what: "1,000 instances with 10 messages each, beside a batch of a million messages",
        run: |run| Box::pin(fairness::run(run)),
    },
    Benchmark {
        name: "idle",
        what: "memory of idle instances: 100,000, of which 1,000 have work",
        run: |run| Box::pin(idle::run(run)),
    },
    Benchmark {
        name: "backlog",
        what: "ten million queued messages: memory, and their effect on accepting and sending",
        run: |run| Box::pin(backlog::run(run)),
    },
    Benchmark {
        name: "restart",
        what: "kill a node with one and ten million queued messages: time to accept and send",
        run: |run| Box::pin(restart::run(run)),
    },
    Benchmark {
        name: "console",
        what: "pages at 10,000 instances and ten million messages; sending beside twenty open tabs",
        run: |run| Box::pin(console::run(run)),
    },
    Benchmark {
        name: "campaign",
        what: "templates at 1,000 a second, from the upload until read, beside a bare sender",
        run: |run| Box::pin(campaign::one_number(run)),
    },
    Benchmark {
        name: "campaign_thousand",
        what: "the same over 1,000 numbers at 2 a second each",
        run: |run| Box::pin(campaign::thousand_numbers(run)),
    },
    Benchmark {
        name: "campaign_peak",
        what: "the same over 8 numbers at 1,000 a second each: highest rate",
        run: |run| Box::pin(campaign::peak(run)),
    },
    Benchmark {
        name: "campaign_webhook",
        what: "`campaign` with a webhook, without, and a bare sender that posts each event",
        run: |run| Box::pin(campaign::webhook(run)),
    },
    Benchmark {
        name: "campaign_slow",
        what: "one number at 1,000 a second while Meta responds after 500 ms: share of the rate",
        run: |run| Box::pin(campaign_faults::slow(run)),
    },
    Benchmark {
        name: "campaign_outage",
        what: "502 on every route for 4 s and for 10 minutes: lost messages, time to resume",
        run: |run| Box::pin(campaign_faults::outages(run)),
    },
    Benchmark {
        name: "campaign_failing",
        what: "every message fails by callback after 1 s: rows until the batch pauses",
        run: |run| Box::pin(campaign_faults::failing(run)),
    },
    Benchmark {
        name: "cloud_send",
        what: "send through the Cloud API: CPU per message beside bare clients, idle memory",
        run: |run| Box::pin(cloud_send::run(run)),
    },
    Benchmark {
        name: "cloud_statuses",
        what: "3,000 signed status webhooks a second: response time and CPU, beside a bare server",
        run: |run| Box::pin(cloud_statuses::run(run)),
    },
    Benchmark {
        name: "webhook_delivery",
        what: "5,000 events a second to 1,000 webhooks: delay, and CPU beside a bare client",
        run: |run| Box::pin(webhooks::delivery(run)),
    },
    Benchmark {
        name: "webhook_dead",
        what: "the same while a tenth of the webhooks never answers: delay of the others",
        run: |run| Box::pin(webhooks::dead(run)),
    },
    Benchmark {
        name: "media_batch",
        what: "100,000 messages with an image over ten numbers: uploads, memory of the node",
        run: |run| Box::pin(media_batch::run(run)),
    },
    Benchmark {
        name: "graph_send",
        what: "CPU per single template message in Meta's format, beside send-template",
        run: |run| Box::pin(graph_send::run(run)),
    },
    Benchmark {
        name: "web_send",
        what: "texts of a linked phone to new and known contacts: CPU beside Baileys",
        run: |run| Box::pin(linked_phones::send(run)),
    },
    Benchmark {
        name: "web_idle",
        what: "memory of 2,000 connected, idle linked phones",
        run: |run| Box::pin(linked_phones::idle(run)),
    },
    Benchmark {
        name: "overload",
        what: "overload for a minute: responses, memory, recovery",
        run: |run| Box::pin(overload::run(run)),
    },
];

const OF_CLUSTERS: &[Benchmark] = &[
    Benchmark {
        name: "cql_accept_bulk",
        what: "accept bulks of 100 over a CQL server, beside one insert per message",
        run: |run| Box::pin(cql::accept_bulk(run)),
    },
    Benchmark {
        name: "cql_requests",
        what: "CQL requests per message until it is settled",
        run: |run| Box::pin(cql::requests(run)),
    },
    Benchmark {
        name: "cql_limits",
        what: "CQL requests and partitions that the daily limit and the cap add, with 40 slow numbers",
        run: |run| Box::pin(cql::many_numbers::limits::run(run)),
    },
    Benchmark {
        name: "cql_callbacks",
        what: "300 callbacks a second for 2,000 numbers of one app, on three nodes: refusals",
        run: |run| Box::pin(cql::many_numbers::callbacks(run)),
    },
    Benchmark {
        name: "cql_reads",
        what: "CQL requests of a page, of totals and of a person at 1,000 numbers; a restart",
        run: |run| Box::pin(cql::many_numbers::reads(run)),
    },
    Benchmark {
        name: "cql_replies",
        what: "CQL requests of single replies and STOPs to a campaign of 1,000 numbers",
        run: |run| Box::pin(cql::many_numbers::replies::run(run)),
    },
    Benchmark {
        name: "cql_campaign",
        what: "a campaign over 10 and 1,000 numbers on three nodes: CQL requests and CPU",
        run: |run| Box::pin(cql::many_numbers::campaign(run)),
    },
    Benchmark {
        name: "cql_keyed",
        what: "single messages over three CQL servers, with and without an Idempotency-Key",
        run: |run| Box::pin(cql::keyed(run)),
    },
    Benchmark {
        name: "cql_server_lost",
        what: "freeze one of three CQL servers for 20 s: pauses of sending, lost leases",
        run: |run| Box::pin(cql::server_lost(run)),
    },
    Benchmark {
        name: "failover",
        what: "kill a node under load: time until others send, lost messages",
        run: |run| Box::pin(failover::run(run)),
    },
    Benchmark {
        name: "handoff",
        what: "stop a node under load: pauses, failed requests, unknown outcomes",
        run: |run| Box::pin(handoff::run(run)),
    },
    Benchmark {
        name: "web_moves",
        what: "drain a node with 300 linked phones, kill another: time until all are connected",
        run: |run| Box::pin(linked_phones::moves(run)),
    },
    Benchmark {
        name: "join",
        what: "add a fourth node under load: time until shards are balanced, and pacing meanwhile",
        run: |run| Box::pin(join::run(run)),
    },
];

#[derive(Clone, Debug)]
pub(crate) struct BenchOptions {
    seconds: Option<f64>,
    rows: Option<u32>,
    numbers: Option<u32>,
    quick: bool,
    dir: Option<PathBuf>,
}

/// Seconds before each measurement starts.
pub(crate) const WARM_UP: f64 = 2.0;

impl BenchOptions {
    pub(crate) fn new(
        seconds: Option<f64>,
        rows: Option<u32>,
        numbers: Option<u32>,
        quick: bool,
        dir: Option<PathBuf>,
    ) -> Self {
        Self {
            seconds,
            rows,
            numbers,
            quick,
            dir,
        }
    }

    /// Returns the duration of a measurement: the requested one, or the default for full or quick
    /// runs.
    pub(crate) fn seconds(&self, full: f64, quick: f64) -> f64 {
        self.seconds
            .unwrap_or(if self.quick { quick } else { full })
    }

    /// Selects the value for full or quick runs.
    pub(crate) fn count<T>(&self, full: T, quick: T) -> T {
        if self.quick { quick } else { full }
    }

    /// Creates a temporary folder, which is deleted when the result is dropped.
    pub(crate) fn folder(&self) -> Result<TempDir> {
        let made = match &self.dir {
            Some(dir) => tempfile::tempdir_in(dir),
            None => tempfile::tempdir(),
        };
        made.context("cannot create a folder for the data")
    }
}

pub(crate) fn print_result(result: &BenchResult) {
    println!("{}", result.line());
}

//! List of all benchmarks, and their common options. The submodules implement the benchmarks.

use std::path::PathBuf;
use std::pin::Pin;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::result::BenchResult;

mod accept;
mod backlog;
mod campaign;
mod console;
mod contacts;
mod cql;
mod failover;
mod handoff;
mod idle;
mod latency;
mod memory;
mod report;
mod restart;
mod rounds;
mod send;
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
    OF_SINGLE_NODES.iter().chain(OF_CLUSTERS)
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
        name: "report",
        what: "a year's report for 1,000 numbers and ten million messages; keeping their totals",
        run: |run| Box::pin(report::run(run)),
    },
    Benchmark {
        name: "contacts",
        what: "import a million contacts and filter them, beside an upload of the same rows",
        run: |run| Box::pin(contacts::run(run)),
    },
    Benchmark {
        name: "send",
        what: "from the console's Send to the first message of 200,000, beside the previous version",
        run: |run| Box::pin(send::run(run)),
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
        name: "campaign_webhook",
        what: "`campaign` with a webhook, without, and a bare sender that posts each event",
        run: |run| Box::pin(campaign::webhook(run)),
    },
    Benchmark {
        name: "campaign_contacts",
        what: "`campaign` to contacts, with and without changes, beside a file with their cells",
        run: |run| Box::pin(campaign::contacts::run(run)),
    },
    Benchmark {
        name: "campaign_rate",
        what: "the highest rate of a campaign on one node with its embedded store",
        run: |run| Box::pin(campaign::highest_rate::run(run)),
    },
    Benchmark {
        name: "webhook_delivery",
        what: "5,000 events a second to 1,000 webhooks: delay, and CPU beside a bare client",
        run: |run| Box::pin(webhooks::delivery(run)),
    },
    Benchmark {
        name: "reply_latency",
        what: "time from a reply to the webhook, idle and beside a campaign",
        run: |run| Box::pin(latency::reply(run)),
    },
    Benchmark {
        name: "code_latency",
        what: "time from the request for a login code to Meta, idle and beside a campaign",
        run: |run| Box::pin(latency::code(run)),
    },
    Benchmark {
        name: "memory",
        what: "memory over two million messages with keys, new user ids and a webhook",
        run: |run| Box::pin(memory::run(run)),
    },
];

const OF_CLUSTERS: &[Benchmark] = &[
    Benchmark {
        name: "cql_limits",
        what: "CQL requests and partitions that the daily limit and the cap add, with 40 slow numbers",
        run: |run| Box::pin(cql::many_numbers::limits::run(run)),
    },
    Benchmark {
        name: "cql_campaign",
        what: "a campaign over 10 and 1,000 numbers on three nodes: CQL requests and CPU",
        run: |run| Box::pin(cql::many_numbers::campaign(run)),
    },
    Benchmark {
        name: "cql_cost",
        what: "a message on three nodes, beside the embedded store and the previous version",
        run: |run| Box::pin(cql::many_numbers::cost::run(run)),
    },
    Benchmark {
        name: "cql_audience",
        what: "CQL requests for a message to a contact and for a reminder, beside one from a file",
        run: |run| Box::pin(cql::many_numbers::audience::run(run)),
    },
    Benchmark {
        name: "cql_scale",
        what: "the same load for each node, on one, three and six nodes: how each cost grows",
        run: |run| Box::pin(cql::many_numbers::scale::run(run)),
    },
    Benchmark {
        name: "cql_rate",
        what: "the highest rate of a campaign on three nodes, and which processes use the CPU",
        run: |run| Box::pin(cql::many_numbers::rate::run(run)),
    },
    Benchmark {
        name: "cql_slow",
        what: "300 numbers with a daily limit and a cap, a slow database and a killed node",
        run: |run| Box::pin(cql::many_numbers::slow_database::run(run)),
    },
    Benchmark {
        name: "cql_keys",
        what: "single sends a second on three nodes, with and without an Idempotency-Key",
        run: |run| Box::pin(cql::keys::run(run)),
    },
    Benchmark {
        name: "cql_reply",
        what: "time from a reply to the webhook on three nodes; CQL requests of an idle webhook",
        run: |run| Box::pin(cql::many_numbers::reply::run(run)),
    },
    Benchmark {
        name: "cql_contacts",
        what: "contacts on three nodes: CQL requests, CPU, and what waits during an import",
        run: |run| Box::pin(cql::many_numbers::contacts::run(run)),
    },
    Benchmark {
        name: "cql_import",
        what: "import 100,000 contacts into three database servers, beside a campaign",
        run: |run| Box::pin(cql::many_numbers::import::run(run)),
    },
    Benchmark {
        name: "failover",
        what: "kill a node under load: CQL requests, time until others send, lost messages",
        run: |run| Box::pin(failover::run(run)),
    },
    Benchmark {
        name: "handoff",
        what: "stop a node under load: pauses, failed requests, unknown outcomes",
        run: |run| Box::pin(handoff::run(run)),
    },
];

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct BenchOptions {
    /// Length of each measurement in seconds [default: depends on the benchmark].
    #[arg(long)]
    seconds: Option<f64>,
    /// Measure for a few seconds with small amounts. Shows that the benchmark works, not how fast
    /// Zajil is.
    #[arg(long)]
    quick: bool,
    /// Number of rows or messages in `backlog`, `restart`, `contacts`, `send`, `memory`,
    /// `report`, `cql_campaign`, `cql_limits`, `cql_keys`, `cql_contacts` and `cql_import`.
    /// In `cql_scale`, it is the number of messages for each node.
    #[arg(long)]
    rows: Option<u32>,
    /// Number of instances in `report`, `campaign_rate` and the benchmarks whose names begin with `cql_`.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    numbers: Option<u32>,
    /// Number of rounds in `campaign_contacts`, `cql_cost`, `cql_scale`, `failover` and `handoff`.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Folder for temporary data. Its disk is the one that is measured.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,
}

/// Seconds before each measurement starts.
pub(crate) const WARM_UP: f64 = 2.0;

impl BenchOptions {
    /// Returns the duration of a measurement: the requested one, or the default for full or quick
    /// runs.
    pub(crate) fn seconds(&self, full: f64, quick: f64) -> f64 {
        self.seconds
            .unwrap_or(if self.quick { quick } else { full })
    }

    /// Like [`Self::seconds`], for the number of rounds.
    pub(crate) fn rounds(&self, full: u32, quick: u32) -> usize {
        self.rounds.unwrap_or(self.count(full, quick)) as usize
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

//! Command line of `zajil-bench`, the performance benchmarks of Zajil. Each result is compared with
//! a baseline that was measured in the same run.
//!
//! `zajil-bench NAME` prints one line of JSON for each figure, and `zajil-bench list` prints all
//! names. Benchmarks of several nodes report their progress on standard error.
//! `bench/README.md` describes the workloads and the results.
//!
//! Reading order: [`runs`] (the workloads), [`test_node`] (the measured node), [`cluster`] (several
//! nodes), [`driver`] (the load), [`result`] (the output).

use std::process::{Command, ExitCode};

use anyhow::{Context, Result, bail};
use clap::Parser;
use zajil_node::cli::Cli;
use zajil_node_host::signals::Signals;

mod bare;
mod cloud_node;
mod cluster;
mod concurrent;
mod counting_store;
mod disk;
mod driver;
mod graph;
mod instant_transport;
mod measure;
mod node;
mod progress;
mod receivers;
mod result;
mod runs;
mod server;
mod steady;
mod test_node;
mod tls;
mod worker;
mod workload;

use runs::{BenchOptions, Benchmark};

/// Seed of all random choices, the same in every run.
const SEED: u64 = 7;

/// Measure the performance of Zajil, and print one line of JSON for each result.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Name of a benchmark, `all`, or `list` to print all names.
    name: String,
    #[command(flatten)]
    options: BenchOptions,
}

fn main() -> ExitCode {
    let mut words = std::env::args().skip(1);
    let done = match words.next().as_deref() {
        Some(worker::SUBCOMMAND) => worker::run(),
        Some(cluster::ZAJIL_SUBCOMMAND) => {
            let words = std::iter::once(cluster::ZAJIL_SUBCOMMAND.to_owned()).chain(words);
            return zajil_node::command::run(Cli::parse_from(words));
        }
        _ => measure_all(&Arguments::parse()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

fn measure_all(arguments: &Arguments) -> Result<()> {
    match arguments.name.as_str() {
        "list" => {
            for benchmark in runs::all() {
                println!("{:16} {}", benchmark.name, benchmark.what);
            }
            Ok(())
        }
        "all" => each_in_a_process(),
        name => match runs::all().find(|benchmark| benchmark.name == name) {
            Some(benchmark) => run(benchmark, arguments.options.clone()),
            None => bail!("unknown benchmark {name}: `list` prints all names"),
        },
    }
}

/// Runs every benchmark in its own process, so that none is affected by the previous one.
fn each_in_a_process() -> Result<()> {
    let program = std::env::current_exe().context("cannot find this program")?;
    let options: Vec<_> = std::env::args()
        .skip(1)
        .filter(|word| word != "all")
        .collect();
    let mut failed = Vec::new();
    for benchmark in runs::all() {
        let status = Command::new(&program)
            .arg(benchmark.name)
            .args(&options)
            .status()?;
        if !status.success() {
            failed.push(benchmark.name);
        }
    }
    if failed.is_empty() {
        return Ok(());
    }
    bail!("these benchmarks failed: {}", failed.join(", "))
}

fn run(benchmark: &Benchmark, options: BenchOptions) -> Result<()> {
    test_node::runtime(benchmark.is_of_cluster())?
        .block_on(unless_asked_to_stop((benchmark.run)(options)))
        .with_context(|| benchmark.name.to_owned())
}

/// Runs the work until it is done or a signal arrives. Dropping the work ends all processes that it
/// started.
async fn unless_asked_to_stop(work: impl Future<Output = Result<()>>) -> Result<()> {
    let mut signals = Signals::take()?;
    tokio::select! {
        done = work => done,
        () = signals.next() => bail!("stopped by a signal"),
    }
}

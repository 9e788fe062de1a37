//! `zajil export`: writes all data of a stopped store to one file.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use zajil_actors::account_deletion::unfinished_deletions;
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_cluster::Member;
use zajil_model::cluster::lease::LeaseRow;
use zajil_model::time::Clock;
use zajil_node_cli::progress::Progress;
use zajil_node_cli::settings::Settings;
use zajil_node_cli::{input, output};
use zajil_node_host::clock::SystemClock;
use zajil_storage::RowStore;
use zajil_storage_engines::EmbeddedStore;
use zajil_storage_engines::embedded::{self, EmbeddedConfig};
use zajil_storage_engines::transfer::{self, ExportSource, TransferCounts};

use crate::config::Config;
use crate::runtime::build_runtime;
use crate::telemetry;

#[cfg(feature = "cluster")]
pub(super) mod database;

/// Number of records between two progress reports.
const REPORT_INTERVAL: u64 = 100_000;

/// Options of `zajil export`.
#[derive(Args, Debug)]
pub struct ExportArgs {
    /// File to create. It must not exist yet. It contains secrets, so only its owner can read it.
    #[arg(long, value_name = "FILE", value_parser = input::named_file())]
    pub out: PathBuf,
}

/// # Errors
/// The settings are invalid, a node is running, or the store or the file fails.
pub fn run(settings: &Settings, args: &ExportArgs) -> Result<ExitCode> {
    let config = Config::read(settings)?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let counts = match &config.shared {
        None => from_folder(&config, clock, args)?,
        #[cfg(not(feature = "cluster"))]
        Some(_) => return Err(crate::left_out::LeftOut::Cluster.into()),
        #[cfg(feature = "cluster")]
        Some(shared) => database::export(&config, shared, &clock, args)?,
    };
    output::print_line(&format!(
        "exported {} to {}",
        describe_counts(counts),
        args.out.display()
    ));
    Ok(ExitCode::SUCCESS)
}

/// Describes what was exported or imported.
pub(super) fn describe_counts(counts: TransferCounts) -> String {
    let TransferCounts {
        rows,
        messages,
        changes,
        ..
    } = counts;
    format!("{messages} messages, {rows} rows and {changes} changes")
}

/// Returns a callback that reports the progress every `REPORT_INTERVAL` records.
pub(super) fn report_progress(progress: &mut Progress) -> impl FnMut(TransferCounts) + Send {
    let mut next = REPORT_INTERVAL;
    move |counts| {
        let done = counts.rows + counts.messages + counts.changes;
        if done >= next {
            progress.set(done, "");
            next = done + REPORT_INTERVAL;
        }
    }
}

fn from_folder(
    config: &Config,
    clock: Arc<dyn Clock>,
    args: &ExportArgs,
) -> Result<TransferCounts> {
    let now = clock.now();
    let store = open_folder(config, clock)?;
    build_runtime()?.block_on(warn_of_deletions(&store));
    write(&store.source()?, args, now)
}

/// Never refuses, because an export may be the last way to save the data of a damaged store.
async fn warn_of_deletions(store: &dyn RowStore) {
    for account in unfinished_deletions(store).await.unwrap_or_default() {
        output::warning(&format!(
            "the account {account} is still being deleted, so the export may contain its data. Run \
             a node until `zajil account usage` shows the account as deleted, and export again."
        ));
    }
}

/// Opens an embedded store that exists already.
pub(super) fn open_folder(config: &Config, clock: Arc<dyn Clock>) -> Result<EmbeddedStore> {
    let folder = &config.data_dir;
    let shown = folder.display();
    ensure!(embedded::exists(folder), "there is no store in {shown}");
    let on_fatal = Arc::new(|reason: &str| tracing::error!(reason, "the store failed"));
    let store = EmbeddedStore::open(EmbeddedConfig {
        min_free: config.min_free,
        zero_fill: config.zero_fill,
        ..EmbeddedConfig::new(folder, clock, on_fatal)
    });
    store.context("cannot open the store; stop the node that uses it")
}

/// Returns the leases that stopped nodes left behind. Fails if a node is still running.
pub(super) async fn check_nodes_stopped(rows: &StoredOwnership) -> Result<Vec<(Member, LeaseRow)>> {
    let leases = rows.leases().await?;
    if let Some((member, _)) = leases.first() {
        let node = member.node.0;
        eprintln!(
            "node {node} did not release its lease; checking for 8 s whether it is still running"
        );
    }
    match rows.find_live(&leases).await? {
        Some(member) => Err(still_running(&member)),
        None => Ok(leases),
    }
}

fn still_running(Member { node, link, .. }: &Member) -> anyhow::Error {
    anyhow!(
        "node {} (link {link}) is running: first stop all nodes with `zajil cluster drain`",
        node.0
    )
}

fn write(
    source: &ExportSource,
    args: &ExportArgs,
    now: zajil_model::time::Timestamp,
) -> Result<TransferCounts> {
    let mut progress = Progress::new(None, "exported");
    let counts = transfer::export(source, &args.out, now, &mut report_progress(&mut progress));
    progress.finish();
    Ok(counts?)
}

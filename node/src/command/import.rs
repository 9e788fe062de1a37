//! `zajil import`: fills an empty store of any kind from an export.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result};
use clap::Args;
use zajil_actors::runtime::shard_router::free_shards;
use zajil_model::time::Clock;
use zajil_storage::cql::KeyspaceContents;
use zajil_storage::embedded::EmbeddedConfig;
use zajil_storage::transfer::{
    self, FeedLayout, Import, ImportError, TransferCounts, VerifiedExport,
};
use zajil_storage::{CqlStore, EmbeddedStore, RowWrite, StagedFolder, Store};

use super::export::{describe_counts, report_progress};
use super::restore::ON_HOLD;
use crate::cli::Settings;
use crate::clock::SystemClock;
use crate::config::{ClusterStoreConfig, Config};
use crate::progress::Progress;
use crate::runtime::build_runtime;
use crate::{assembly, input, output, telemetry};

/// Options of `zajil import`.
#[derive(Args, Debug)]
pub struct ImportArgs {
    /// File that `zajil export` created.
    #[arg(value_parser = input::named_file())]
    pub file: PathBuf,
}

/// # Errors
/// The settings or the file are invalid, or the store is not empty. In these cases, nothing is
/// written. Or the store fails during the import.
pub fn run(settings: &Settings, args: &ImportArgs) -> Result<ExitCode> {
    let config = settings.read()?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let checked = check(&args.file)?;
    let (counts, into) = match &config.shared {
        None => into_folder(&config, &clock, args, &checked)?,
        Some(shared) => into_database(&config, shared, &clock, args, &checked)?,
    };
    output::print_line(&format!(
        "imported {} into {into}\n{ON_HOLD}",
        describe_counts(counts)
    ));
    Ok(ExitCode::SUCCESS)
}

fn check(file: &Path) -> Result<VerifiedExport> {
    let mut progress = Progress::new(None, "checked");
    let checked = transfer::check(file, &mut report_progress(&mut progress));
    progress.finish();
    Ok(checked?)
}

/// Fills a temporary folder beside the data folder, and renames it when it is complete.
fn into_folder(
    config: &Config,
    clock: &Arc<dyn Clock>,
    args: &ImportArgs,
    checked: &VerifiedExport,
) -> Result<(TransferCounts, String)> {
    let name = config.data_dir.display().to_string();
    let folder = StagedFolder::begin(&config.data_dir, ".importing")?;
    let on_fatal = Arc::new(|reason: &str| tracing::error!(reason, "the store failed"));
    let store = EmbeddedStore::open(EmbeddedConfig {
        min_free: config.min_free,
        min_lsn: checked.feed_end,
        ..EmbeddedConfig::new(folder.path(), Arc::clone(clock), on_fatal)
    });
    let store = Arc::new(store.context("cannot create the store")?);
    let to = (store, name.clone(), FeedLayout::Global, Vec::new());
    let counts = write(args, checked, to, clock.as_ref())?;
    folder.publish()?;
    Ok((counts, name))
}

fn into_database(
    config: &Config,
    shared: &ClusterStoreConfig,
    clock: &Arc<dyn Clock>,
    args: &ImportArgs,
    checked: &VerifiedExport,
) -> Result<(TransferCounts, String)> {
    let name = format!("keyspace {}", shared.keyspace);
    let store = CqlStore::open(assembly::database(config, shared, clock));
    let store = Arc::new(store.context("cannot open the store")?);
    match build_runtime()?.block_on(store.contents())? {
        KeyspaceContents::Empty => {}
        KeyspaceContents::PartialImport => return Err(ImportError::Unfinished(name).into()),
        KeyspaceContents::Data => return Err(ImportError::NotEmpty(name).into()),
    }
    let to = (store, name.clone(), FeedLayout::PerShard, free_shards());
    let counts = write(args, checked, to, clock.as_ref())?;
    Ok((counts, name))
}

/// Imports everything and closes the store.
fn write<S: Store + 'static>(
    args: &ImportArgs,
    checked: &VerifiedExport,
    (store, name, feeds, rows): (Arc<S>, String, FeedLayout, Vec<RowWrite>),
    clock: &dyn Clock,
) -> Result<TransferCounts> {
    let import = Import {
        file: &args.file,
        checked,
        store: store.clone(),
        name,
        feeds,
        rows,
        now: clock.now(),
    };
    let mut progress = Progress::new(None, "imported");
    let counts = build_runtime()?.block_on(async {
        let counts = transfer::import(import, &mut report_progress(&mut progress)).await?;
        store.close().await.map_err(ImportError::Store)?;
        Ok::<_, ImportError>(counts)
    });
    progress.finish();
    Ok(counts?)
}

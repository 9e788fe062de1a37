//! `zajil import`: fills an empty store of any kind from an export.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, anyhow};
use clap::Args;
use zajil_model::time::Clock;
use zajil_node_cli::progress::Progress;
use zajil_node_cli::settings::Settings;
use zajil_node_cli::{input, output};
use zajil_node_host::clock::SystemClock;
use zajil_storage::{RowWrite, Store};
use zajil_storage_engines::embedded::{EmbeddedConfig, EmbeddedStore, OpenError, StagedStore};
use zajil_storage_engines::transfer::{
    self, FeedLayout, Import, ImportError, TransferCounts, VerifiedExport,
};

use super::export::{describe_counts, report_progress};
use super::restore::ON_HOLD;
use crate::config::Config;
use crate::runtime::build_runtime;
use crate::{left_out, telemetry};

#[cfg(feature = "cluster")]
mod database;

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
    let config = Config::read(settings)?;
    left_out::check_settings(&config)?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let checked = check(&args.file)?;
    let (counts, into) = match &config.shared {
        None => into_folder(&config, &clock, args, &checked)?,
        #[cfg(not(feature = "cluster"))]
        Some(_) => return Err(crate::left_out::LeftOut::Cluster.into()),
        #[cfg(feature = "cluster")]
        Some(shared) => database::import(&config, shared, &clock, args, &checked)?,
    };
    output::print_line(&format!(
        "imported {} into {into}\n{ON_HOLD}",
        describe_counts(counts)
    ));
    Ok(ExitCode::SUCCESS)
}

pub(super) fn check(file: &Path) -> Result<VerifiedExport, ImportError> {
    let mut progress = Progress::new(None, "checked");
    transfer::check(file, &mut report_progress(&mut progress))
}

fn into_folder(
    config: &Config,
    clock: &Arc<dyn Clock>,
    args: &ImportArgs,
    checked: &VerifiedExport,
) -> Result<(TransferCounts, String)> {
    let name = config.data_dir.display().to_string();
    let folder = StagedStore::begin(&config.data_dir)?;
    let on_fatal = Arc::new(|reason: &str| tracing::error!(reason, "the store failed"));
    let store = EmbeddedStore::open(EmbeddedConfig {
        min_free: config.min_free,
        zero_fill: config.zero_fill,
        min_lsn: checked.feed_end,
        ..EmbeddedConfig::new(folder.path(), Arc::clone(clock), on_fatal)
    });
    let store = Arc::new(store.map_err(|error| explain_open_error(error, &name))?);
    let to = (store, name.clone(), FeedLayout::Global, Vec::new());
    let counts = write(args, checked, to, clock.as_ref())?;
    folder.publish()?;
    Ok((counts, name))
}

fn explain_open_error(error: OpenError, folder: &str) -> anyhow::Error {
    match error {
        OpenError::Log(cause) if cause.is_no_space() => anyhow!(
            "the disk of {folder} is too small or too full for a store: free some space, or name \
             a folder on a larger disk with --data-dir"
        ),
        other => anyhow::Error::new(other).context("cannot create the store"),
    }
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
        store.raise_format().await.map_err(ImportError::Store)?;
        let counts = transfer::import(import, &mut report_progress(&mut progress)).await?;
        left_out::check_data(&*store).await?;
        store.close().await.map_err(ImportError::Store)?;
        anyhow::Ok(counts)
    });
    progress.finish();
    counts
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use zajil_storage_engines::embedded::log::LogError;

    use super::*;

    #[test]
    fn only_a_lack_of_space_blames_the_disk() {
        let explained = |kind: ErrorKind| {
            let cause = LogError::Io {
                operation: "fill",
                file: PathBuf::from("data/log"),
                source: kind.into(),
            };
            explain_open_error(OpenError::Log(cause), "data").to_string()
        };

        assert!(explained(ErrorKind::StorageFull).starts_with("the disk of data is too small"));
        assert_eq!(explained(ErrorKind::NotFound), "cannot create the store");
    }
}

//! `zajil restore`: restores a backup into a data folder, and allows sending afterwards.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use serde_json::json;
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_model::time::Clock;
use zajil_storage::transfer::restore_marks;
use zajil_storage::{Store, embedded};

use super::export::{check_nodes_stopped, open_database, open_folder};
use super::{connect, run_client};
use crate::cli::Settings;
use crate::client::NodeOptions;
use crate::clock::SystemClock;
use crate::{input, output, telemetry};

pub(super) const ON_HOLD: &str = "A node that starts on it sends nothing until `zajil restore release`. \
     Linked phones have to be paired again.";

/// Options of `zajil restore`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct RestoreArgs {
    /// Backup to restore.
    #[arg(required = true, value_parser = input::named_file())]
    pub file: Option<PathBuf>,
    /// Subcommand to run instead.
    #[command(subcommand)]
    pub action: Option<RestoreAction>,
}

/// Subcommands of `zajil restore`.
#[derive(Debug, Subcommand)]
pub enum RestoreAction {
    /// Mark a database or a copied data folder as restored, before any node starts on it. Holds
    /// sending, and discards the sessions of linked phones.
    Hold,
    /// Allow sending after a restore or import. The waiting messages settle as
    /// `unknown`.
    Release {
        /// Node to connect to.
        #[command(flatten)]
        target: NodeOptions,
        /// Send the messages that were waiting. Some may have been sent already.
        #[arg(long)]
        resend: bool,
    },
}

pub fn run(settings: &Settings, args: RestoreArgs) -> Result<ExitCode> {
    match (args.action, args.file) {
        (Some(RestoreAction::Release { target, resend }), _) => {
            run_client(release(settings, target, resend))
        }
        (Some(RestoreAction::Hold), _) => hold(settings),
        (None, Some(file)) => restore(settings, &file),
        (None, None) => bail!("missing argument: the backup file to restore"),
    }
}

fn restore(settings: &Settings, file: &Path) -> Result<ExitCode> {
    let config = settings.read()?;
    telemetry::start_log(&config.log);
    embedded::restore(file, &config.data_dir, Arc::new(SystemClock::new()))?;
    output::print_line(&format!(
        "restored into {}\n{ON_HOLD}",
        config.data_dir.display()
    ));
    Ok(ExitCode::SUCCESS)
}

fn hold(settings: &Settings) -> Result<ExitCode> {
    let config = settings.read()?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let store: Arc<dyn Store> = match &config.shared {
        Some(shared) => open_database(&config, shared, &clock)?,
        None => Arc::new(open_folder(&config, Arc::clone(&clock))?),
    };
    run_client(async {
        check_nodes_stopped(&StoredOwnership::new(store.clone(), Arc::clone(&clock))).await?;
        store.write(restore_marks(clock.now())).await?;
        store.close().await?;
        output::print_line(&format!("the store is marked as restored\n{ON_HOLD}"));
        Ok(())
    })
}

async fn release(settings: &Settings, target: NodeOptions, resend: bool) -> Result<()> {
    let client = connect(settings, &target)?;
    let answer = client
        .operations("/restore/release", json!({ "resend": resend }))
        .await?;
    output::print_record(&answer["data"], &[("settled", "/settled")], target.json)?;
    Ok(())
}

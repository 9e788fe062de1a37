//! `zajil restore`: restores a backup into a data folder, and allows sending afterwards.

use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_contract::time::ApiTime;
use zajil_model::restore::OUTCOMES_SOURCE;
use zajil_model::restore::earlier::EARLIER_SOURCE;
use zajil_model::time::Clock;
use zajil_node_cli::command::run_client;
use zajil_node_cli::output::{self, shown_time};
use zajil_node_cli::settings::Settings;
use zajil_node_cli::{exit, input};
use zajil_node_host::clock::SystemClock;
use zajil_storage::Store;
use zajil_storage::transfer::restore_marks;
use zajil_storage_engines::embedded;

use super::export::{check_nodes_stopped, open_folder};
use crate::config::Config;
use crate::runtime::build_runtime;
use crate::{left_out, telemetry};

mod carry_over;
#[cfg(feature = "cluster")]
mod database;
pub mod old_store;
mod release;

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
    /// Prevent sending from a database or data folder that you have restored from a snapshot or a
    /// copy. Run this before any node starts on the restored data.
    ///
    /// Nodes then send nothing until you run `zajil restore release`. The command also deletes the
    /// sessions of linked phones, because their encryption keys are out of date, so you must pair
    /// the phones again. In a database, it also writes off the data that the snapshot lacks.
    Hold,
    /// Update a restored node with the changes that were made after the backup. The node must be
    /// running.
    ///
    /// If you still have the old data folder, the command copies its messages, replies, limits,
    /// settings, contacts, opt-outs, erasures and unposted events. Without that folder, you can
    /// give lists of opt-outs and erasures.
    CarryOver(Box<carry_over::CarryOverArgs>),
    /// Allow sending after a restore or an import.
    ///
    /// A message that was still waiting when the backup was made may have been sent since then.
    /// Such messages get the status `unknown`, and are not sent again.
    Release(release::ReleaseArgs),
    /// Allow campaigns to send after a restore. With this command, you confirm that nobody started,
    /// resumed, cancelled or retried them after the backup was made.
    Confirm(release::ConfirmArgs),
}

pub fn run(settings: &Settings, args: RestoreArgs) -> Result<ExitCode> {
    match (args.action, args.file) {
        (Some(RestoreAction::Release(args)), _) => run_client(release::run(settings, args)),
        (Some(RestoreAction::Confirm(args)), _) => run_client(release::confirm(settings, args)),
        (Some(RestoreAction::CarryOver(args)), _) => run_client(carry_over::run(settings, *args)),
        (Some(RestoreAction::Hold), _) => hold(settings),
        (None, Some(file)) => restore(settings, &file),
        (None, None) => bail!("missing argument: the backup file to restore"),
    }
}

fn restore(settings: &Settings, file: &Path) -> Result<ExitCode> {
    let config = Config::read(settings)?;
    telemetry::start_log(&config.log);
    let runtime = build_runtime()?;
    let backup_at = embedded::restore(
        file,
        &config.data_dir,
        Arc::new(SystemClock::new()),
        config.zero_fill,
        |store| {
            let checked = runtime.block_on(left_out::check_data(store));
            checked.map_err(|error| exit::describe(&error))
        },
    )?;
    output::print_line(&format!(
        "restored into {}\n{ON_HOLD}",
        config.data_dir.display()
    ));
    output::print_line(&what_is_missing(backup_at.map(ApiTime), &[]));
    output::print_line(
        "A backup does not contain secrets.key. The node needs its old key to use the secrets of \
         numbers and webhooks.",
    );
    Ok(ExitCode::SUCCESS)
}

fn hold(settings: &Settings) -> Result<ExitCode> {
    let config = Config::read(settings)?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    match &config.shared {
        #[cfg(not(feature = "cluster"))]
        Some(_) => Err(crate::left_out::LeftOut::Cluster.into()),
        #[cfg(feature = "cluster")]
        Some(shared) => {
            let mut fence = zajil_actors::fence::Fence::new(Arc::clone(&clock));
            let store = super::export::database::open(&config, shared, &clock, &mut fence)?;
            let recovery = database::recover(&store, &clock, fence);
            run_client(mark(store.clone(), &clock, Box::pin(recovery)))
        }
        None => {
            let store = Arc::new(open_folder(&config, Arc::clone(&clock))?);
            run_client(mark(store, &clock, Box::pin(async { Ok(()) })))
        }
    }
}

/// `recovery` runs only after sending is on hold.
async fn mark(
    store: Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    recovery: Pin<Box<dyn Future<Output = Result<()>> + '_>>,
) -> Result<()> {
    check_nodes_stopped(&StoredOwnership::new(store.clone(), Arc::clone(clock))).await?;
    store.write(restore_marks(clock.now())).await?;
    recovery.await?;
    store.close().await?;
    output::print_line(&format!("the store is marked as restored\n{ON_HOLD}"));
    output::print_line(&what_is_missing(None, &[]));
    Ok(())
}

fn what_is_missing(backup_at: Option<ApiTime>, carried_over: &[&str]) -> String {
    let age = match backup_at.map(shown_time) {
        Some(time) => format!("The backup is of {time}."),
        None => "The backup does not say when it was made.".to_owned(),
    };
    let later = match carried_over {
        [] => "It lacks later messages, opt-outs and erasures: see `zajil restore carry-over`."
            .to_owned(),
        sources => format!("Carried over: {}.", sources.join(", ")),
    };
    let caveat = if carried_over.contains(&old_store::CONTACTS_SOURCE) {
        ""
    } else if carried_over.contains(&OUTCOMES_SOURCE) && !carried_over.contains(&EARLIER_SOURCE) {
        "\nContacts and their groups are as in the backup."
    } else {
        "\nKeys, passwords and users that were withdrawn since then are valid again."
    };
    format!("{age}\n{later}{caveat}")
}

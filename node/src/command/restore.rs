//! `zajil restore`: restores a backup into a data folder, and allows sending afterwards.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::json;
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_contract::operations::{PreviewRestore, Release, ReleaseRestore};
use zajil_contract::time::ApiTime;
use zajil_model::time::Clock;
use zajil_storage::transfer::restore_marks;
use zajil_storage::{Store, embedded};

use super::export::{check_nodes_stopped, open_folder};
use super::{connect, run_client};
use crate::cli::Settings;
use crate::client::{Client, NodeOptions};
use crate::clock::SystemClock;
use crate::exit;
use crate::output::{self, shown, shown_time};
use crate::runtime::build_runtime;
use crate::{input, left_out, telemetry};

mod carry_over;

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
    /// Repeat the opt-outs and erasures that came after the backup, on the running restored node.
    CarryOver(Box<carry_over::CarryOverArgs>),
    /// Allow sending after a restore or import. The waiting messages settle as
    /// `unknown`.
    Release {
        /// Node to connect to.
        #[command(flatten)]
        target: NodeOptions,
        /// Send the messages that were waiting. Some may have been sent already.
        #[arg(long)]
        resend: bool,
        /// Only show the time of the backup, and how many people --resend would write to.
        #[arg(long)]
        dry_run: bool,
        /// Do not ask before --resend, and release even if a carry-over is incomplete.
        #[arg(long, short)]
        yes: bool,
    },
}

pub fn run(settings: &Settings, args: RestoreArgs) -> Result<ExitCode> {
    match (args.action, args.file) {
        (
            Some(RestoreAction::Release {
                target,
                resend,
                dry_run,
                yes,
            }),
            _,
        ) => run_client(release(settings, target, resend, dry_run, yes)),
        (Some(RestoreAction::CarryOver(args)), _) => run_client(carry_over::run(settings, *args)),
        (Some(RestoreAction::Hold), _) => hold(settings),
        (None, Some(file)) => restore(settings, &file),
        (None, None) => bail!("missing argument: the backup file to restore"),
    }
}

fn restore(settings: &Settings, file: &Path) -> Result<ExitCode> {
    let config = settings.read()?;
    telemetry::start_log(&config.log);
    let runtime = build_runtime()?;
    let backup_at = embedded::restore(
        file,
        &config.data_dir,
        Arc::new(SystemClock::new()),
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
    Ok(ExitCode::SUCCESS)
}

fn hold(settings: &Settings) -> Result<ExitCode> {
    let config = settings.read()?;
    telemetry::start_log(&config.log);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let store: Arc<dyn Store> = match &config.shared {
        #[cfg(not(feature = "cluster"))]
        Some(_) => return Err(crate::left_out::LeftOut::Cluster.into()),
        #[cfg(feature = "cluster")]
        Some(shared) => super::export::database::open(&config, shared, &clock)?,
        None => Arc::new(open_folder(&config, Arc::clone(&clock))?),
    };
    run_client(async {
        check_nodes_stopped(&StoredOwnership::new(store.clone(), Arc::clone(&clock))).await?;
        store.write(restore_marks(clock.now())).await?;
        store.close().await?;
        output::print_line(&format!("the store is marked as restored\n{ON_HOLD}"));
        output::print_line(&what_is_missing(None, &[]));
        Ok(())
    })
}

async fn release(
    settings: &Settings,
    target: NodeOptions,
    resend: bool,
    dry_run: bool,
    yes: bool,
) -> Result<()> {
    let client = connect(settings, &target)?;
    let preview = client.call(PreviewRestore::call()).await?;
    let (state, is_held) = (&preview.data, preview.data.held);
    let [complete, incomplete] = [true, false].map(|wanted| {
        let sources = state
            .carried_over
            .iter()
            .filter(|(_, is_complete)| **is_complete == wanted);
        Vec::from_iter(sources.map(|(name, _)| name.as_str()))
    });
    if is_held && !target.json {
        eprintln!("{}", what_is_missing(state.backup_at, &complete));
    }
    ensure!(
        !is_held || yes || incomplete.is_empty() || complete.contains(&"folder"),
        "the carry-over of the {} is incomplete: repeat it, or release without it with --yes",
        incomplete.join(" and ")
    );
    let (mut result, mut settled) = (preview.json(), None);
    let waiting = (dry_run || resend).then_some(&state.waiting);
    if !dry_run {
        let (messages, people) = (state.waiting.messages, state.waiting.people);
        let is_asked = resend && !yes && !target.json && people > 0 && input::has_person();
        let question =
            format!("Send {messages} messages to {people} people? Some may have them already.");
        ensure!(
            !is_asked || input::confirm(&question)?,
            "nothing was released"
        );
        let body = Release::fields().resend(resend);
        settled = Some(client.call(ReleaseRestore::call(body)).await?.data.settled);
        let now =
            json!({ "settled": settled, "resend": resend, "held": false, "waiting": waiting });
        result = output::merged(result, now);
    }
    let text = output::aligned(&[
        ("settled", shown(&settled)),
        ("to send", shown(&waiting.map(|waiting| waiting.messages))),
        ("people", shown(&waiting.map(|waiting| waiting.people))),
        ("on hold", shown(&(is_held && dry_run))),
    ]);
    Ok(output::print_either(&result, &text, target.json)?)
}

fn what_is_missing(backup_at: Option<ApiTime>, carried_over: &[&str]) -> String {
    let later = match carried_over {
        [] => "It lacks later opt-outs and erasures: `zajil restore carry-over` repeats them."
            .to_owned(),
        sources => format!("Carried over: {}.", sources.join(", ")),
    };
    let time = backup_at.map(shown_time);
    let time = time.as_deref().unwrap_or("a time that it does not name");
    format!(
        "The backup is of {time}.\n\
         {later}\n\
         Keys, passwords and users that were withdrawn since then are valid again."
    )
}

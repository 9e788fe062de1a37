//! `zajil backup`: writes a consistent copy of a running node's data, or verifies such a copy.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand};
use serde_json::json;
use zajil_contract::operations::{CreateBackup, NewBackup};
use zajil_contract::time::ApiTime;
use zajil_model::time::Timestamp;
use zajil_node_cli::client::{Client, NodeOptions};
use zajil_node_cli::command::{connect, examples, run_client};
use zajil_node_cli::exit::UsageError;
use zajil_node_cli::input;
use zajil_node_cli::output::{self, shown, shown_time};
use zajil_node_cli::progress::Progress;
use zajil_node_cli::settings::Settings;
use zajil_storage_engines::embedded::{self, RestoreError};
use zajil_storage_engines::transfer::ImportError;

use super::import;

/// Megabytes between two progress reports: about a second of work.
const REPORT_MEGABYTES: u64 = 100;

/// Options of `zajil backup`.
#[derive(Args, Debug)]
#[command(subcommand_negates_reqs = true)]
pub struct BackupArgs {
    /// Node to connect to.
    #[command(flatten)]
    target: NodeOptions,
    /// File to create. It must not exist yet. The file is written on the node's machine, even if
    /// you call the node with --url.
    #[arg(required = true, help_heading = "Arguments", value_parser = input::named_file())]
    file: Option<PathBuf>,
    #[command(subcommand)]
    action: Option<BackupAction>,
}

#[derive(Debug, Subcommand)]
enum BackupAction {
    /// The same as `zajil backup FILE`.
    #[command(hide = true)]
    Create {
        /// File to create.
        #[arg(value_parser = input::named_file())]
        file: PathBuf,
    },
    /// Check that a backup or an export is complete and undamaged, without restoring it.
    ///
    /// The command reads the whole file, writes nothing, and needs no node. The exit code is 0 if
    /// the file is intact, 1 if it is not, and 2 if it cannot be opened.
    #[command(after_help = examples(&["zajil backup verify /var/backups/zajil-monday"]))]
    Verify {
        /// File on this machine, from `zajil backup` or `zajil export`.
        #[arg(value_parser = input::named_file())]
        file: PathBuf,
    },
}

pub fn run(settings: &Settings, args: BackupArgs) -> Result<ExitCode> {
    let target = &args.target;
    match (args.file, args.action) {
        (Some(file), None) | (None, Some(BackupAction::Create { file })) => {
            run_client(create(settings, target, &file))
        }
        (None, Some(BackupAction::Verify { file })) => verify(&file, target.json),
        _ => bail!(UsageError(
            "use either `zajil backup FILE` or `zajil backup verify FILE`".to_owned()
        )),
    }
}

async fn create(settings: &Settings, target: &NodeOptions, file: &Path) -> Result<()> {
    let client = connect(settings, target)?;
    // The node creates the file, and its working directory may differ from that of this command.
    let file = std::path::absolute(file).context("cannot resolve the path of the backup file")?;
    let name = file
        .to_str()
        .context("the path of the backup file must be UTF-8")?;
    client
        .call(CreateBackup::call(NewBackup::fields().file(name)))
        .await?;
    let done = format!("backed up to {} on the node's machine", file.display());
    output::print_done(&done, target.json)
}

fn verify(file: &Path, json: bool) -> Result<ExitCode> {
    let name = file.display().to_string();
    let bytes = match File::open(file).and_then(|opened| opened.metadata()) {
        Ok(metadata) if metadata.is_file() => metadata.len(),
        Ok(_) => bail!(UsageError(format!("{name} is not a file: name one backup"))),
        Err(error) => bail!(UsageError(format!("cannot open {name}: {error}"))),
    };
    let (kind, created_at) = match verify_backup(file, bytes) {
        Err(RestoreError::NotABackup(_)) => match import::check(file) {
            Err(ImportError::NotAnExport(_)) => {
                bail!(
                    "{name} is neither a backup nor an export; if it is compressed, unpack it first"
                )
            }
            export => ("export", Some(ApiTime(export?.at))),
        },
        backup => ("backup", backup?.map(ApiTime)),
    };
    let text = output::aligned(&[
        (kind, shown(&name)),
        ("created", shown_time(created_at)),
        ("result", "intact".to_owned()),
    ]);
    let result = json!({ "file": name, "kind": kind, "created_at": created_at, "bytes": bytes });
    output::print_either(&result, &text, json)?;
    Ok(ExitCode::SUCCESS)
}

fn verify_backup(file: &Path, bytes: u64) -> Result<Option<Timestamp>, RestoreError> {
    let megabytes = |bytes: u64| bytes / 1_000_000;
    // The bar disappears when it is dropped.
    let mut progress = Progress::new(Some(megabytes(bytes)), "MB checked");
    embedded::verify(file, &mut |read| {
        progress.set(megabytes(read) / REPORT_MEGABYTES * REPORT_MEGABYTES, "");
    })
}

//! `zajil backup`: writes a consistent copy of a running node's data.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use zajil_contract::operations::{CreateBackup, NewBackup};
use zajil_tasks::boxed;

use super::connect;
use crate::client::{Client, NodeOptions};
use crate::settings::Settings;
use crate::{input, output};

/// Write a consistent copy of a running node's data to a new file on the node's machine.
#[derive(Args, Debug)]
pub struct BackupArgs {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// File to create. It must not exist yet. The file is written on the node's machine, even if
    /// you call the node with --url.
    #[arg(help_heading = "Arguments", value_parser = input::named_file())]
    pub file: PathBuf,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: BackupArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    // The node creates the file, and its working directory may differ from that of this command.
    let file =
        std::path::absolute(&args.file).context("cannot resolve the path of the backup file")?;
    let name = file
        .to_str()
        .context("the path of the backup file must be UTF-8")?;
    client
        .call(CreateBackup::call(NewBackup::fields().file(name)))
        .await?;
    let done = format!("backed up to {} on the node's machine", file.display());
    output::print_done(&done, args.target.json)?;
    Ok(())
}

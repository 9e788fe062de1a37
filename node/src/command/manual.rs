//! `zajil manual`: writes the manual pages, for packages.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Args, CommandFactory};
use zajil_node_cli::output;

use crate::cli::Cli;

mod markdown;

/// Write a manual page for each command to a folder.
#[derive(Args, Debug)]
pub struct ManualArgs {
    /// Folder for the pages. It is created if necessary, and existing pages are replaced.
    #[arg(required_unless_present = "markdown")]
    pub folder: Option<PathBuf>,
    /// Print all commands as one Markdown page instead. This is `docs/reference/commands.md`.
    #[arg(long, conflicts_with = "folder")]
    pub markdown: bool,
}

pub fn run(args: &ManualArgs) -> Result<ExitCode> {
    let Some(folder) = &args.folder else {
        output::print(&markdown::page(&Cli::command()))?;
        return Ok(ExitCode::SUCCESS);
    };
    let message = || format!("cannot write the manual pages to {}", folder.display());
    std::fs::create_dir_all(folder).with_context(message)?;
    clap_mangen::generate_to(Cli::command(), folder).with_context(message)?;
    Ok(ExitCode::SUCCESS)
}

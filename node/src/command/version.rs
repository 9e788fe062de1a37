//! `zajil version`: prints the version and the commit of the program.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use serde_json::json;
use zajil_node_cli::output;

/// Print the version and the commit of this program.
#[derive(Args, Debug)]
pub struct VersionArgs {
    /// Print the version and the commit as JSON.
    #[arg(long)]
    pub json: bool,
}

pub fn run(args: &VersionArgs) -> Result<ExitCode> {
    // `build.rs` sets the commit.
    let (version, commit) = (env!("CARGO_PKG_VERSION"), zajil_node_host::COMMIT);
    let text = output::aligned(&[
        ("version", version.to_owned()),
        ("commit", commit.to_owned()),
    ]);
    output::print_either(
        &json!({ "version": version, "commit": commit }),
        &text,
        args.json,
    )?;
    Ok(ExitCode::SUCCESS)
}

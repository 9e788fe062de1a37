//! `zajil check`: prints all settings with their sources, and reports errors. For a cluster, it
//! also says whether this version needs all nodes stopped. It writes nothing.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use serde_json::json;
use zajil_node_cli::exit::{self, Failure};
use zajil_node_cli::output;
use zajil_node_cli::settings::{Settings, environment};
use zajil_node_host::settings::schema;

use crate::config::{Config, files};
use crate::left_out;

#[cfg(feature = "cluster")]
mod keyspace;

/// Check the settings.
#[derive(Args, Debug)]
pub struct CheckArgs {
    /// Print the table of all settings for `docs/reference/settings.md`, without checking anything.
    #[arg(long)]
    pub table: bool,
    /// Print the settings and the errors as JSON.
    #[arg(long, conflicts_with = "table")]
    pub json: bool,
}

pub fn run(settings: &Settings, args: &CheckArgs) -> Result<ExitCode> {
    if args.table {
        output::print(&schema::table())?;
        return Ok(ExitCode::SUCCESS);
    }
    let mut layers = settings.layers(environment());
    let mut warnings = files::check(&mut layers);
    warnings.extend(files::check_for_commands(&mut layers));
    let checked = Config::from_layers(&mut layers);
    #[cfg(feature = "cluster")]
    let checked = checked.and_then(|config| {
        let Some(shared) = &config.shared else {
            return Ok(config);
        };
        warnings.extend(files::cluster::check(shared, &mut layers));
        Config::from_layers(&mut layers)
    });
    for warning in warnings {
        output::warning(&warning);
    }
    let needs_stop = checked.as_ref().ok().and_then(needs_stop);
    if args.json {
        let errors = exit::settings_errors(layers.errors());
        let report =
            json!({ "settings": layers.to_json(), "errors": errors, "needs_stop": needs_stop });
        output::print_json(&report)?;
        left_out::check_settings(&checked?)?;
        return Ok(ExitCode::SUCCESS);
    }
    output::print(&layers.to_toml())?;
    match checked {
        Ok(config) => {
            left_out::check_settings(&config)?;
            if config.shared.is_some() && needs_stop == Some(false) {
                output::print(
                    "\n# No stop is needed: this version can be started node by node.\n",
                )?;
            }
            Ok(ExitCode::SUCCESS)
        }
        Err(errors) => {
            eprintln!("\nzajil: {errors}");
            Ok(Failure::Usage.into())
        }
    }
}

/// Whether this version needs all nodes of a cluster stopped; `None` if that is unknown.
fn needs_stop(config: &Config) -> Option<bool> {
    match &config.shared {
        None => Some(false),
        #[cfg(not(feature = "cluster"))]
        Some(_) => None,
        #[cfg(feature = "cluster")]
        Some(shared) => keyspace::needs_stop(config, shared),
    }
}

//! `zajil log-level`: shows or changes the log level of a running node.

use anyhow::Result;
use clap::Args;
use http::Method;
use serde_json::json;

use crate::cli::Settings;
use crate::client::NodeOptions;
use crate::command::connect;
use crate::output::{self};

/// Options of `zajil log-level`.
#[derive(Args, Debug)]
pub struct LogLevelArgs {
    /// A value of log.level, such as debug or info,access=info. `default` goes back to the setting.
    pub level: Option<String>,
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
}

pub async fn run(settings: &Settings, args: LogLevelArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let answer = match args.level {
        Some(level) => {
            client
                .change("/log-level", Method::PUT, json!({ "level": level }))
                .await?
        }
        None => client.get_operations("/log-level").await?,
    };
    Ok(output::print_record(
        &answer["data"],
        &[("level", "/level")],
        args.target.json,
    )?)
}

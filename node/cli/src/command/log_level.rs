//! `zajil log-level`: shows or changes the log level of a running node.

use anyhow::Result;
use clap::Args;
use zajil_contract::operations::{GetLogLevel, LogLevel, NewLevel, SetLogLevel};
use zajil_tasks::boxed;

use crate::client::{Client, NodeOptions};
use crate::command::connect;
use crate::output::{self, Column, shown};
use crate::settings::Settings;

const COLUMNS: &[Column<LogLevel>] = &[("level", |log| shown(&log.level))];

/// Options of `zajil log-level`.
#[derive(Args, Debug)]
pub struct LogLevelArgs {
    /// New log level, such as `debug`. You can add a level for one part of Zajil: for example,
    /// `info,access=info` also logs every HTTP request. `default` returns to the level in the
    /// setting `log.level`.
    pub level: Option<String>,
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: LogLevelArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let level = match args.level {
        Some(level) => {
            let body = NewLevel::fields().level(level);
            client.call(SetLogLevel::call(body)).await?
        }
        None => client.call(GetLogLevel::call()).await?,
    };
    output::print_record(&level, COLUMNS, args.target.json)
}

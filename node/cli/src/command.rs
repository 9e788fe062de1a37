//! The commands that call a node. Each command has its own file; this one has their shared helpers.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::builder::RangedI64ValueParser;
use clap::{Args, Subcommand};
use tokio::runtime::Builder;
use zajil_contract::stats::Counts;
use zajil_contract::words::Status;
use zajil_model::time::Timestamp;
use zajil_node_host::settings::units;

use crate::client::{KeyOption, NodeClient, NodeOptions, RequestError};
use crate::settings::Settings;

pub mod account;
pub mod audit;
pub mod batch;
pub mod cluster;
pub mod contact;
mod download;
pub mod filter;
pub mod instance;
pub mod key;
pub mod list_file;
pub mod log_level;
mod lookup;
pub mod media;
pub mod message;
pub mod person;
pub mod price;
mod rate;
pub mod ready;
pub mod report;
mod secrets;
pub mod status;
pub mod suppression;
pub mod template;
pub mod user;
pub mod webhook;

/// Subcommands that need the operator token, and the node that they call.
#[derive(Args, Debug)]
pub struct OperatorArgs<A: Subcommand> {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// Subcommand to run.
    #[command(subcommand)]
    pub action: A,
}

/// Subcommands of both APIs, for which an API key is enough, and the node that they call.
#[derive(Args, Debug)]
pub struct SharedArgs<A: Subcommand> {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// API key to use.
    #[command(flatten)]
    pub access: KeyOption,
    /// Subcommand to run.
    #[command(subcommand)]
    pub action: A,
}

/// Sets the fields of a request whose values are `Some`, as in `given!(body, rate = &args.rate)`.
/// The other fields stay absent, because `null` would clear them.
macro_rules! given {
    ($body:expr, $($field:ident = $value:expr),+ $(,)?) => {{
        let mut body = $body;
        $(if let Some(value) = $value {
            body = body.$field(value);
        })+
        body
    }};
}
use given;

/// Runs a command that calls a node. One thread is enough.
pub fn run_client(work: impl Future<Output = Result<()>>) -> Result<ExitCode> {
    Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(work)?;
    Ok(ExitCode::SUCCESS)
}

/// Explains the error of a request that names an unknown instance in `field`: adds the command that
/// lists the instances. Returns other errors unchanged.
fn explain_instances(error: RequestError, field: &str) -> anyhow::Error {
    let is_unknown = error.refuses(field);
    let error = anyhow::Error::from(error);
    if is_unknown {
        error.context("`zajil number list` shows the numbers that you can use")
    } else {
        error
    }
}

/// Formats the examples at the end of a help page.
pub fn examples(commands: &[&str]) -> String {
    let lines = commands.iter().flat_map(|command| command.lines());
    lines.fold("Examples:".to_owned(), |text, line| text + "\n  " + line)
}

/// Returns the number of messages whose status is not final.
fn unsettled(counts: &Counts) -> u64 {
    counts.of(&Status::Scheduled) + counts.of(&Status::Pending) + counts.of(&Status::Processing)
}

/// Parses `--limit`.
fn at_least_one() -> RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(1..)
}

fn id(text: &str) -> Result<u64, String> {
    let message = "an id is a whole number, such as 417295023104";
    text.parse().map_err(|_| message.to_owned())
}

/// Parses a duration with a unit.
fn duration(text: &str) -> Result<Duration, String> {
    let message = "must be a time such as 30s, 2h or 7d";
    units::parse_duration(text).ok_or_else(|| message.to_owned())
}

/// Returns the UTC day of a time as the API reads it, such as 2026-08-21.
fn utc_day(time: Timestamp) -> Result<String> {
    let time = jiff::Timestamp::from_microsecond(time.as_micros())?;
    Ok(time.strftime("%Y-%m-%d").to_string())
}

pub fn connect(settings: &Settings, target: &NodeOptions) -> Result<NodeClient> {
    let client = NodeClient::open(&settings.read_for_client()?, target)?;
    Ok(client.noting(&settings.changes))
}

fn connect_with_key(
    settings: &Settings,
    target: &NodeOptions,
    access: KeyOption,
) -> Result<NodeClient> {
    let client = NodeClient::open_with_key(&settings.read_for_client()?, target, access.key)?;
    Ok(client.noting(&settings.changes))
}

/// Reads a response for a test, which leaves out its optional fields.
#[cfg(test)]
fn sample<T: serde::de::DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).unwrap()
}

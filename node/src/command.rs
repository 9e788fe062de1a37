//! Runs the commands of `zajil`. Each command has its own file; this one has their shared helpers.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::{Args, Parser, Subcommand};
use tokio::runtime::Builder;
use zajil_contract::stats::Counts;
use zajil_contract::words::Status;
use zajil_model::time::Timestamp;

use crate::cli::{Cli, Command, Settings};
use crate::client::{KeyOption, NodeClient, NodeOptions, RequestError};
use crate::config::units;
use crate::exit::{self, Failure};
use crate::output;

pub mod account;
pub mod audit;
pub mod backup;
pub mod batch;
pub mod check;
pub mod cluster;
pub mod completions;
pub mod contact;
mod download;
pub mod export;
pub mod import;
pub mod instance;
pub mod key;
mod list_file;
pub mod log_level;
mod lookup;
pub mod manual;
pub mod media;
pub mod message;
pub mod person;
mod rate;
pub mod ready;
pub mod restore;
mod secrets;
pub mod serve;
pub mod simulator;
pub mod status;
pub mod suppression;
pub mod template;
pub mod user;
pub mod version;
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

/// Runs a command line, and prints its error as text or JSON.
pub fn run_line(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let json = exit::wants_json(&arguments);
    match Cli::try_parse_from(arguments) {
        Ok(cli) => finish(execute(cli), json),
        Err(error) if json && error.use_stderr() => {
            finish(Err(exit::usage_error(&error).into()), json)
        }
        Err(error) => error.exit(),
    }
}

/// Runs a command line that was parsed already.
pub fn run(cli: Cli) -> ExitCode {
    finish(execute(cli), false)
}

fn execute(cli: Cli) -> Result<ExitCode> {
    let changes = cli.settings.changes.clone();
    dispatch(cli).map_err(|error| changes.explain(error))
}

fn dispatch(cli: Cli) -> Result<ExitCode> {
    let settings = cli.settings;
    let Some(command) = cli.command else {
        return serve::run(&settings, &serve::NO_COMMAND);
    };
    match command {
        Command::Serve(args) => serve::run(&settings, &args),
        Command::Ready(args) => run_client(ready::run(&settings, args)),
        Command::Status(args) => run_client(status::run(&settings, args)),
        Command::Simulator(args) => simulator::run(&settings, args),
        Command::Check(args) => check::run(&settings, &args),
        Command::Cluster(args) => cluster::run(&settings, args),
        Command::Completions(args) => completions::run(&args),
        Command::Manual(args) => manual::run(&args),
        Command::Version(args) => version::run(&args),
        Command::Restore(args) => restore::run(&settings, args),
        Command::Export(args) => export::run(&settings, &args),
        Command::Import(args) => import::run(&settings, &args),
        Command::Account(args) => run_client(account::run(&settings, args)),
        Command::User(args) => run_client(user::run(&settings, args)),
        Command::Audit(args) => run_client(audit::run(&settings, args)),
        Command::LogLevel(args) => run_client(log_level::run(&settings, args)),
        Command::Key(args) => run_client(key::run(&settings, args)),
        Command::Instance(args) => run_client(instance::run(&settings, args)),
        Command::Message(args) => run_client(message::run(&settings, args)),
        Command::Media(args) => run_client(media::run(&settings, args)),
        Command::Batch(args) => run_client(batch::run(&settings, args)),
        Command::Contact(args) => run_client(contact::run(&settings, args)),
        Command::Person(args) => run_client(person::run(&settings, args)),
        Command::Suppression(args) => run_client(suppression::run(&settings, args)),
        Command::Template(args) => run_client(template::run(&settings, args)),
        Command::Webhook(args) => run_client(webhook::run(&settings, args)),
        Command::Backup(args) => run_client(backup::run(&settings, args)),
    }
}

/// Returns the exit code of a command. Prints its error to standard error.
fn finish(done: Result<ExitCode>, json: bool) -> ExitCode {
    done.unwrap_or_else(|error| {
        let closed = |error: &std::io::Error| error.kind() == ErrorKind::BrokenPipe;
        if error.downcast_ref().is_some_and(closed) {
            // The reader closed the pipe, as in `zajil message list | head -1`.
            return ExitCode::SUCCESS;
        }
        if json {
            // Print the JSON on one line, so that scripts can separate it from earlier warnings.
            eprintln!("{}", output::safe_json(&exit::to_json(&error).to_string()));
        } else {
            eprintln!("zajil: {}", output::escaped_lines(&exit::describe(&error)));
        }
        Failure::of(&error).into()
    })
}

/// Runs a command that calls a node. One thread is enough.
fn run_client(work: impl Future<Output = Result<()>>) -> Result<ExitCode> {
    Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(work)?;
    Ok(ExitCode::SUCCESS)
}

/// Explains the error of a request that names an unknown instance in `field`: adds the command line
/// option that is wrong, and the command that lists the instances. Returns other errors unchanged.
fn explain_instances(error: RequestError, field: &str, option: &str) -> anyhow::Error {
    let is_unknown = error.refuses(field);
    let error = anyhow::Error::from(error);
    if is_unknown {
        error.context(format!(
            "wrong value for {option}; `zajil number list` shows the valid ones"
        ))
    } else {
        error
    }
}

/// Formats the examples at the end of a help page.
pub(crate) fn examples(commands: &[&str]) -> String {
    let lines = commands.iter().flat_map(|command| command.lines());
    lines.fold("Examples:".to_owned(), |text, line| text + "\n  " + line)
}

/// Returns the number of messages whose status is not final.
fn unsettled(counts: &Counts) -> u64 {
    counts.of(&Status::Scheduled) + counts.of(&Status::Pending) + counts.of(&Status::Processing)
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

fn connect(settings: &Settings, target: &NodeOptions) -> Result<NodeClient> {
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

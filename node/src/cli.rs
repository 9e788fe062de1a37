//! Command line of `zajil`: its commands and global options.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

use crate::command::{
    OperatorArgs, SharedArgs, account, audit, backup, batch, check, cluster, completions, contact,
    export, import, instance, key, log_level, manual, media, message, person, ready, restore,
    serve, simulator, status, suppression, template, user, version, webhook,
};
use crate::config::{Config, ConfigErrors, DEFAULT_FILE, Layers, PACKAGE_FILE, ValueSource};
use crate::{exit, input};

/// Output of `zajil --version`. `-V` prints only the number.
const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (commit ",
    // Set by `build.rs`.
    env!("ZAJIL_COMMIT"),
    ")"
);

/// Path that opens standard input as a file.
const STDIN_FILE: &str = "/dev/stdin";

/// Returns the environment variables of this process. Replaces bytes that are not UTF-8: variables
/// of other programs may have them.
pub fn environment() -> impl Iterator<Item = (String, String)> {
    let text = |value: OsString| value.to_string_lossy().into_owned();
    std::env::vars_os().map(move |(name, value)| (text(name), text(value)))
}

/// Accepts WhatsApp messages over HTTP, stores them durably, sends them within the rate limit of
/// each number, and reports their delivery status.
///
/// Without a command, `zajil` runs a node (`zajil serve`) with its data in ./zajil-data.
#[derive(Debug, Parser)]
#[command(
    name = "zajil",
    version,
    long_version = VERSION,
    max_term_width = 100,
    after_help = exit::HELP
)]
pub struct Cli {
    /// Options that set or override settings.
    #[command(flatten)]
    pub settings: Settings,
    /// Command to run [default: serve].
    #[command(subcommand)]
    pub command: Option<Command>,
}

/// Commands of `zajil`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a node (default command).
    Serve(serve::ServeArgs),
    /// Check whether a node is ready for requests.
    ///
    /// Exits with 0 if it is, else with 1, as health checks of containers require. Needs no token.
    #[command(after_help = "Examples:\n  \
        zajil ready --data-dir /var/lib/zajil\n  \
        zajil ready --operations-url http://10.0.0.7:8081 --wait 60s")]
    Ready(ready::ReadyArgs),
    /// Show the instances, the backlog, the pace and the problems of a node on one screen.
    ///
    /// The instances are those of all accounts, or of the one that --account names. Those with the
    /// most waiting messages come first. Webhooks are shown if they fail.
    Status(status::StatusArgs),
    /// Run a simulated WhatsApp, for tests and demos.
    ///
    /// Instances connect to it if they are created with
    /// `zajil instance create NAME --address HOST:PORT`.
    Simulator(simulator::SimulatorArgs),
    /// Create, list and change accounts. An account owns instances, API keys and batches.
    Account(OperatorArgs<account::AccountAction>),
    /// Create, change, disable and remove users. They sign in to the Dashboard API.
    User(OperatorArgs<user::UserAction>),
    /// Show the audit log of an account: who did what, newest first.
    Audit(audit::AuditArgs),
    /// Create, list, revoke and rotate API keys.
    Key(OperatorArgs<key::KeyAction>),
    /// Create and manage instances: the WhatsApp numbers that send messages.
    Instance(instance::InstanceArgs),
    /// Send, list and cancel single messages, show their status, and read replies.
    Message(SharedArgs<message::MessageAction>),
    /// Upload, show, download and delete files of messages.
    Media(SharedArgs<media::MediaAction>),
    /// Send a message to every recipient in a file, and manage batches.
    Batch(SharedArgs<batch::BatchAction>),
    /// Manage contacts: names and labels for phone numbers.
    Contact(SharedArgs<contact::ContactAction>),
    /// Manage suppressions: recipients who opted out of messages.
    Suppression(SharedArgs<suppression::SuppressionAction>),
    /// Show, export or erase everything about one person.
    Person(SharedArgs<person::PersonAction>),
    /// Manage texts with variables, and the templates that WhatsApp approves.
    Template(SharedArgs<template::TemplateAction>),
    /// Create and manage webhooks: URLs that get the events of an account.
    Webhook(SharedArgs<webhook::WebhookAction>),
    /// Write a consistent copy of a running node's data to a new file.
    Backup(backup::BackupArgs),
    /// Restore a backup into an empty data folder, or allow sending after a restore.
    ///
    /// No node may use the folder. A node that starts on restored data sends nothing until
    /// `zajil restore release`, because the backup does not show what was sent after it was made.
    Restore(restore::RestoreArgs),
    /// Export all data of a stopped store to a file, for `zajil import` into any kind of store.
    ///
    /// The settings select the store, as for `zajil serve`. Stop all nodes that use it first.
    Export(export::ExportArgs),
    /// Import an export into an empty store of any kind.
    ///
    /// The settings select the store, as for `zajil serve`: a data folder that does not exist yet,
    /// or an unused keyspace. A node that starts on it sends nothing until `zajil restore release`,
    /// because the exported store may still be in use.
    Import(import::ImportArgs),
    /// Show the log level of a running node, or change it until the node restarts.
    LogLevel(log_level::LogLevelArgs),
    /// Check the settings, and print each value with its source.
    Check(check::CheckArgs),
    /// Create the keys of a cluster, and show or drain its nodes.
    Cluster(cluster::ClusterArgs),
    /// Print a completion script for a shell.
    #[command(after_help = "Examples:\n  \
        zajil completions bash > ~/.local/share/bash-completion/completions/zajil\n  \
        zajil completions fish > ~/.config/fish/completions/zajil.fish\n  \
        zajil completions zsh > ~/.zfunc/_zajil   # with ~/.zfunc in fpath")]
    Completions(completions::CompletionsArgs),
    /// Write a manual page for each command to a folder.
    #[command(after_help = "Example:\n  zajil manual /usr/local/share/man/man1; man zajil-message")]
    Manual(manual::ManualArgs),
    /// Print the version and the commit of this program.
    Version(version::VersionArgs),
}

/// Options that set or override settings.
#[derive(Args, Clone, Debug, Default)]
pub struct Settings {
    /// Configuration file, or `-` for standard input [default: ./zajil.toml, if it exists].
    #[arg(long, global = true, value_name = "FILE", help_heading = "Settings")]
    pub config: Option<PathBuf>,
    /// Data folder [default: ./zajil-data].
    #[arg(long, global = true, value_name = "FOLDER", help_heading = "Settings")]
    pub data_dir: Option<String>,
    /// Log level: error, warn, info, debug or trace, or a list of target=level.
    #[arg(long, global = true, value_name = "LEVEL", help_heading = "Settings")]
    pub log_level: Option<String>,
    /// Value for any setting. Can be repeated.
    #[arg(
        long,
        global = true,
        value_name = "KEY=VALUE",
        help_heading = "Settings"
    )]
    pub set: Vec<String>,
    /// What the command has changed so far. Every command that calls a node gets the settings.
    #[arg(skip)]
    pub changes: crate::client::Changes,
}

impl Settings {
    /// Reads the settings. Later layers override earlier ones: defaults, file, environment, flags.
    pub fn layers(&self, environment: impl IntoIterator<Item = (String, String)>) -> Layers {
        let mut layers = Layers::defaults();
        match &self.config {
            Some(file) if input::is_stdin(file) => layers.file(STDIN_FILE.as_ref()),
            Some(file) => layers.file(file),
            None if PathBuf::from(DEFAULT_FILE).exists() => layers.file(DEFAULT_FILE.as_ref()),
            None => {}
        }
        layers.environment(environment);
        for pair in &self.set {
            layers.set_pair(pair, ValueSource::Flag("--set"));
        }
        if let Some(folder) = &self.data_dir {
            layers.set(
                "node.data_dir",
                folder.clone(),
                ValueSource::Flag("--data-dir"),
            );
        }
        if let Some(level) = &self.log_level {
            layers.set("log.level", level.clone(), ValueSource::Flag("--log-level"));
        }
        layers
    }

    /// Like [`Self::read`], for a command that calls a node. If nothing points to another one, that
    /// is the node of the package.
    pub fn read_for_client(&self) -> Result<Config, ConfigErrors> {
        let config = self.read()?;
        let has_own = self.config.is_some()
            || PathBuf::from(DEFAULT_FILE).exists()
            || config.data_dir.exists()
            || config.data_dir != *Layers::defaults().text("node.data_dir");
        let names_node = config.client.url.is_some() || config.client.operations_url.is_some();
        if has_own || names_node {
            return Ok(config);
        }
        let packaged = Self {
            config: Some(PACKAGE_FILE.into()),
            ..self.clone()
        };
        // Only its folder: a token in the file must not go to a node that --url names.
        Ok(match packaged.read() {
            Ok(Config { data_dir, .. }) => Config { data_dir, ..config },
            Err(_) => config,
        })
    }

    /// Reads and checks the settings, with the environment variables of this process.
    ///
    /// # Errors
    /// Lists all invalid settings at once.
    pub fn read(&self) -> Result<Config, ConfigErrors> {
        Config::from_layers(&mut self.layers(environment()))
    }
}

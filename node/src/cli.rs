//! Command line of `zajil`: its commands and global options.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

use crate::command::{
    OperatorArgs, SharedArgs, account, audit, backup, batch, check, cluster, completions, contact,
    examples, export, import, instance, key, log_level, manual, media, message, person, ready,
    restore, serve, simulator, status, suppression, template, user, version, webhook,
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
    /// Run a node. This is the default command.
    #[command(after_help = examples(&[
        "zajil serve --data-dir /var/lib/zajil --listen 0.0.0.0:8080",
    ]))]
    Serve(serve::ServeArgs),
    /// Check whether a node is ready for requests.
    ///
    /// The exit code is 0 if the node is ready and 1 if it is not, which suits the health check of
    /// a container. The command needs no token.
    #[command(after_help = examples(&[
        "zajil ready --data-dir /var/lib/zajil",
        "zajil ready --operations-url http://10.0.0.7:8081 --wait 60s",
    ]))]
    Ready(ready::ReadyArgs),
    /// Show a node's numbers, waiting messages, sending rate and problems on one screen.
    ///
    /// The screen covers all accounts, unless you choose one with --account. The numbers with the
    /// most waiting messages are listed first. A webhook is listed only if it is failing.
    #[command(after_help = examples(&["zajil status"]))]
    Status(status::StatusArgs),
    /// Run a simulated WhatsApp, for tests and demos.
    ///
    /// To connect a number to this simulator, create the number with `zajil number create NAME
    /// --address HOST:PORT`.
    #[command(after_help = examples(&["zajil simulator --graph 127.0.0.1:9091"]))]
    Simulator(simulator::SimulatorArgs),
    /// Manage accounts. Each account has its own numbers, API keys and campaigns.
    Account(OperatorArgs<account::AccountAction>),
    /// Manage users: the people who sign in to the console or the Dashboard API.
    User(OperatorArgs<user::UserAction>),
    /// Show the audit log of an account: who did what, newest first.
    #[command(after_help = examples(&[
        "zajil audit --since 7d",
        "zajil audit --action user.login_failed",
    ]))]
    Audit(audit::AuditArgs),
    /// Manage API keys, which programs use to call Zajil.
    Key(OperatorArgs<key::KeyAction>),
    /// Manage the WhatsApp numbers that send your messages.
    #[command(name = "number", alias = "instance")]
    Instance(instance::InstanceArgs),
    /// Send single messages, check their status, and read replies.
    Message(SharedArgs<message::MessageAction>),
    /// Manage the pictures, videos and other files that messages contain.
    Media(SharedArgs<media::MediaAction>),
    /// Send a message to many recipients as a campaign, and manage campaigns.
    #[command(name = "campaign", alias = "batch")]
    Batch(SharedArgs<batch::BatchAction>),
    /// Manage contacts and their groups. A contact is a phone number with a name and a label.
    Contact(SharedArgs<contact::ContactAction>),
    /// Manage opt-outs: the people who do not want your messages.
    #[command(name = "opt-out", alias = "suppression")]
    Suppression(SharedArgs<suppression::SuppressionAction>),
    /// Show, export or erase all data that Zajil has about one person.
    Person(SharedArgs<person::PersonAction>),
    /// Manage templates, which Meta approves, and saved texts, which only Zajil stores.
    Template(SharedArgs<template::TemplateAction>),
    /// Manage webhooks: the URLs to which Zajil posts events, such as replies and deliveries.
    Webhook(SharedArgs<webhook::WebhookAction>),
    /// Write a backup of a running node's data to a new file.
    #[command(after_help = examples(&["zajil backup /var/backups/zajil-monday"]))]
    Backup(backup::BackupArgs),
    /// Restore a backup into an empty data folder, or let a restored node start sending again.
    ///
    /// Stop any node that uses the folder first. A node that starts on restored data sends nothing
    /// until you run `zajil restore release`, because the backup does not show which messages were
    /// sent after it was made.
    #[command(after_help = examples(&[
        "zajil restore /var/backups/zajil-monday --data-dir restored",
        "zajil restore release --dry-run --data-dir restored",
    ]))]
    Restore(restore::RestoreArgs),
    /// Export all data to a file, in order to move it to another kind of store with `zajil import`.
    ///
    /// The command reads the store that `zajil serve` would use with the same settings. Stop all
    /// nodes that use this store first.
    Export(export::ExportArgs),
    /// Import a file from `zajil export` into an empty store.
    ///
    /// The command writes to the store that `zajil serve` would use with the same settings. The
    /// store must be new: either a data folder that does not exist yet, or an unused keyspace in
    /// ScyllaDB or Cassandra. A node that starts on the imported data sends nothing until you run
    /// `zajil restore release`, because the old store may still be in use.
    Import(import::ImportArgs),
    /// Show the log level of a running node, or change it until the node restarts.
    LogLevel(log_level::LogLevelArgs),
    /// Check the settings, and print each value and where it comes from.
    #[command(after_help = examples(&["zajil check --config zajil.toml"]))]
    Check(check::CheckArgs),
    /// Create the keys of a cluster, show its nodes, or shut a node down gracefully.
    Cluster(cluster::ClusterArgs),
    /// Print a completion script for a shell.
    #[command(after_help = examples(&[
        "zajil completions bash > ~/.local/share/bash-completion/completions/zajil",
        "zajil completions fish > ~/.config/fish/completions/zajil.fish",
        "zajil completions zsh > ~/.zfunc/_zajil   # with ~/.zfunc in fpath",
    ]))]
    Completions(completions::CompletionsArgs),
    /// Write a manual page for each command to a folder.
    #[command(after_help = examples(&["zajil manual /usr/local/share/man/man1"]))]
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
    /// Log level: error, warn, info, debug or trace. To set the level for one part of Zajil, add
    /// PART=LEVEL after a comma. For example, `info,access=info` also logs every HTTP request.
    #[arg(long, global = true, value_name = "LEVEL", help_heading = "Settings")]
    pub log_level: Option<String>,
    /// Override any setting, such as `log.level=debug`. Can be repeated.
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

//! Command line of `zajil`: its commands and global options.

use clap::{Parser, Subcommand};
use zajil_node_cli::command::{
    OperatorArgs, SharedArgs, account, audit, batch, contact, examples, instance, key, log_level,
    media, message, person, price, ready, report, status, suppression, template, user, webhook,
};
use zajil_node_cli::exit;
use zajil_node_cli::settings::Settings;
use zajil_node_host::VERSION;

use crate::command::{
    backup, check, cluster, completions, export, import, manual, restore, serve, simulator, version,
};

pub(crate) mod guesses;
mod short_help;
mod synonyms;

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
    after_help = exit::HELP,
    mut_args = short_help::shorten_common,
    mut_subcommands = short_help::shorten,
    mut_subcommands = synonyms::add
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
    /// The exit code is 0 if the node is ready and 1 if it is not. The command needs no token.
    #[command(after_help = examples(&[
        "zajil ready --data-dir /var/lib/zajil",
        "zajil ready --operations-url http://10.0.0.7:8081 --wait 60s",
    ]))]
    Ready(ready::ReadyArgs),
    /// Show a node's numbers, waiting messages, sending rate and problems on one screen.
    ///
    /// The screen covers all accounts, unless you choose one with --account. The numbers with the
    /// most waiting messages are listed first. A webhook or a background job is listed only if it
    /// is failing.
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
    #[command(name = "number")]
    Instance(instance::InstanceArgs),
    /// Send single messages, check their status, and read replies.
    Message(SharedArgs<message::MessageAction>),
    /// Manage the pictures, videos and other files that messages contain.
    Media(SharedArgs<media::MediaAction>),
    /// Send a message to many recipients as a campaign, and manage campaigns.
    #[command(name = "campaign")]
    Batch(SharedArgs<batch::BatchAction>),
    /// Show what was sent in a period, what it cost and what it earned.
    ///
    /// The default period is this month. A message counts on the UTC day on which it left, and its
    /// cost on the day of its delivery. Amounts are rounded, and exact with --json or --output. For
    /// the recipients of one campaign, use `zajil campaign report`.
    #[command(after_help = examples(&[
        "zajil report --period last_month",
        "zajil report --from 2026-11-20 --to 2026-12-01 --output black-friday.csv",
    ]))]
    Report(report::ReportArgs),
    /// Manage your prices, with which Zajil estimates what messages cost.
    Price(OperatorArgs<price::PriceAction>),
    /// Manage contacts and their groups. A contact is a phone number with columns, such as a name.
    Contact(SharedArgs<contact::ContactAction>),
    /// Manage groups of contacts, like `zajil contact group`.
    #[command(hide = true)]
    Group(SharedArgs<contact::group::GroupAction>),
    /// Manage opt-outs: the people who do not want your messages.
    #[command(name = "opt-out")]
    Suppression(SharedArgs<suppression::SuppressionAction>),
    /// Show, export or erase all data that Zajil has about one person.
    Person(SharedArgs<person::PersonAction>),
    /// Manage templates, which Meta approves, and saved texts, which only Zajil stores.
    Template(SharedArgs<template::TemplateAction>),
    /// Manage webhooks: the URLs to which Zajil posts events, such as replies and deliveries.
    Webhook(SharedArgs<webhook::WebhookAction>),
    /// Write a backup of a running node's data to a new file, or verify a backup.
    #[command(after_help = examples(&[
        "zajil backup /var/backups/zajil-monday",
        "zajil backup verify /var/backups/zajil-monday",
    ]))]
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
    ///
    /// Exporting millions of messages from a database takes about an hour if each came in its own
    /// request, and minutes if they were submitted in bulk.
    Export(export::ExportArgs),
    /// Import a file from `zajil export` into an empty store.
    ///
    /// The command writes to the store that `zajil serve` would use with the same settings. The
    /// store must be new: either a data folder that is empty or missing, or an unused keyspace in
    /// ScyllaDB or Cassandra. A node that starts on the imported data sends nothing until you run
    /// `zajil restore release`, because the old store may still be in use.
    Import(import::ImportArgs),
    /// Show the log level of a running node, or change it until the node restarts.
    LogLevel(log_level::LogLevelArgs),
    /// Check the settings, and print each value and where it comes from.
    ///
    /// In a cluster, the command also reads from the database whether this version needs all nodes
    /// stopped. It changes nothing, and only warns if it cannot reach the database.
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

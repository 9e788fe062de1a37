//! `zajil audit`: shows the audit log of an account.

use anyhow::Result;
use clap::Args;

use crate::cli::Settings;
use crate::client::NodeOptions;
use crate::command::connect;
use crate::output::{self, Column};

const COLUMNS: [Column; 7] = [
    ("time", "/at"),
    ("action", "/action"),
    ("subject", "/subject"),
    ("actor", "/actor"),
    ("name", "/actor_name"),
    ("address", "/address"),
    ("detail", "/detail"),
];

/// Options of `zajil audit`.
#[derive(Args, Debug)]
pub struct AuditArgs {
    /// Show only this action, such as user.login_failed, or this kind, such as user.
    #[arg(long)]
    pub action: Option<String>,
    /// Show only what this actor did: an email address, the name of a key, key:ID or operator.
    #[arg(long)]
    pub actor: Option<String>,
    /// Show only entries about this id or name.
    #[arg(long)]
    pub subject: Option<String>,
    /// Show only entries from this UTC day or time (RFC 3339) on.
    #[arg(long, value_name = "DAY|TIME")]
    pub from: Option<String>,
    /// Show only entries before this UTC day or time.
    #[arg(long, value_name = "DAY|TIME")]
    pub to: Option<String>,
    /// Maximum number of entries.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    pub limit: u32,
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
}

pub async fn run(settings: &Settings, args: AuditArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let filters = [
        ("action", args.action),
        ("actor", args.actor),
        ("subject", args.subject),
        ("from", args.from),
        ("to", args.to),
    ];
    let lines = client.list("/audit", &filters, args.limit).await?;
    output::print_table(&lines, &COLUMNS, args.target.json)?;
    if !lines[args.limit as usize - 1].is_null() {
        output::warning("there may be older entries: raise --limit");
    }
    Ok(())
}

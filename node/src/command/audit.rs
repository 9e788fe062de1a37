//! `zajil audit`: shows the audit log of an account.

use anyhow::Result;
use clap::Args;
use zajil_contract::audit::{AuditLine, ListAudit};

use crate::cli::Settings;
use crate::client::{Client, NodeOptions};
use crate::command::connect;
use crate::output::{self, Column, shown, shown_time};

const COLUMNS: &[Column<AuditLine>] = &[
    ("time", |line| shown_time(line.at)),
    ("action", |line| shown(&line.action)),
    ("subject", |line| shown(&line.subject)),
    ("actor", |line| shown(&line.actor)),
    ("name", |line| shown(&line.actor_name)),
    ("address", |line| shown(&line.address)),
    ("detail", |line| shown(&line.detail)),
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
    let call = ListAudit::call()
        .action(args.action)
        .actor(args.actor)
        .subject(args.subject)
        .from(args.from)
        .to(args.to);
    let lines = client.list(call, args.limit as usize).await?;
    output::print_table(&lines, COLUMNS, args.target.json)?;
    if lines.data.len() >= args.limit as usize {
        output::warning("there may be older entries: raise --limit");
    }
    Ok(())
}

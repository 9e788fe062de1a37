//! `zajil audit`: shows the audit log of an account.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use zajil_contract::audit::{AuditLine, ListAudit};
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;
use zajil_tasks::boxed;

use super::at_least_one;
use crate::client::{Client, NodeOptions};
use crate::command::{connect, duration};
use crate::output::{self, Column, columns, shown_time};
use crate::settings::Settings;

const COLUMNS: &[Column<AuditLine>] = columns! { |line|
    "time" => shown_time(line.at),
    "action" => line.action,
    "subject" => line.subject,
    "actor" => line.actor,
    "name" => line.actor_name,
    "address" => line.address,
    "detail" => line.detail,
};

/// Options of `zajil audit`.
#[derive(Args, Debug)]
pub struct AuditArgs {
    /// Show only this action, such as `user.login_failed`. To show a whole group of actions, give
    /// only the part before the dot, such as `user`.
    #[arg(long)]
    pub action: Option<String>,
    /// Show only what this user or key did. Give an email address, the name of an API key, key:ID,
    /// or `operator`.
    #[arg(long)]
    pub actor: Option<String>,
    /// Show only entries about the object with this id or name.
    #[arg(long)]
    pub subject: Option<String>,
    /// Show only entries that were made within this time, such as 2h or 7d.
    #[arg(long, value_name = "TIME", value_parser = duration, conflicts_with_all = ["from", "to"])]
    pub since: Option<Duration>,
    /// Show only entries from this UTC day or this time onwards, such as 2027-03-12 or
    /// 2027-03-12T09:00:00+03:00.
    #[arg(long, value_name = "DAY|TIME")]
    pub from: Option<String>,
    /// Show only entries before this UTC day or time.
    #[arg(long, value_name = "DAY|TIME")]
    pub to: Option<String>,
    /// Maximum number of entries.
    #[arg(long, default_value_t = 50, value_parser = at_least_one())]
    pub limit: u32,
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: AuditArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let begin = args.since.map(|time| SystemClock::new().now() - time);
    let begin = begin.map(|time| jiff::Timestamp::from_microsecond(time.as_micros()));
    let from = begin.transpose()?.map(|time| time.to_string());
    let call = ListAudit::call()
        .action(args.action)
        .actor(args.actor)
        .subject(args.subject)
        .from(from.or(args.from))
        .to(args.to);
    let lines = client.list(call, args.limit as usize).await?;
    output::print_table(&lines, COLUMNS, args.target.json)?;
    if lines.data.len() >= args.limit as usize {
        output::warning("there may be older entries: raise --limit");
    }
    Ok(())
}

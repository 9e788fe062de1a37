//! `zajil message replies`: lists inbound messages.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use zajil_contract::inbound::{Inbound, ListInbound};
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;

use crate::client::{Client, NodeClient, entries};
use crate::command::{at_least_one, duration, explain_instances, utc_day};
use crate::output::{self, Column, columns, shown_time};

const COLUMNS: &[Column<Inbound>] = columns! { |reply|
    "id" => reply.id,
    "written" => shown_time(reply.written_at),
    "from" => reply.sender.phone_number.as_ref().or(reply.sender.user_id.as_ref()),
    "name" => reply.sender.name,
    "number" => reply.instance.name,
    "type" => reply.message_type,
    "content" => reply.content,
};

/// Options of `zajil message replies`. `zajil person show` has those of one person.
#[derive(Args, Debug)]
pub struct RepliesArgs {
    /// Show only replies to this number. Give its name or id.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    instance: Option<String>,
    /// Show only replies that arrived within this time, such as 30m or 2h.
    #[arg(long, value_name = "TIME", value_parser = duration, conflicts_with_all = ["from", "to"])]
    since: Option<Duration>,
    /// Show only replies that arrived on this UTC day or later, such as 2026-08-21 [default: 7 days
    /// ago].
    #[arg(long, value_name = "DAY")]
    from: Option<String>,
    /// Show only replies that arrived before this UTC day.
    #[arg(long, value_name = "DAY")]
    to: Option<String>,
    /// Maximum number of messages.
    #[arg(long, default_value_t = 20, value_parser = at_least_one())]
    limit: u32,
}

pub(super) async fn run(client: &NodeClient, args: RepliesArgs, json: bool) -> Result<()> {
    let begin = args.since.map(|time| SystemClock::new().now() - time);
    let call = ListInbound::call()
        .instance(args.instance)
        .from(begin.map(utc_day).transpose()?.or(args.from))
        .to(args.to);
    let replies = client.list(call, args.limit as usize).await;
    let replies = replies.map_err(|error| explain_instances(error, "instance"))?;
    // The API filters by whole days, so it also returns the older replies of the first day.
    let (rows, values): (Vec<_>, Vec<_>) = entries(replies)
        .filter(|reply| begin.is_none_or(|begin| reply.data.received_at.0 >= begin))
        .map(|reply| (reply.data, reply.json))
        .unzip();
    let text = output::table(&rows, COLUMNS);
    output::print_either(&values.into(), &text, json)
}

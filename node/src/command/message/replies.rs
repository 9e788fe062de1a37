//! `zajil message replies`: lists inbound messages.

use anyhow::Result;
use clap::Args;
use zajil_contract::inbound::{Inbound, ListInbound};

use crate::client::{Client, NodeClient};
use crate::command::explain_instances;
use crate::output::{self, Column, shown, shown_time};

const COLUMNS: &[Column<Inbound>] = &[
    ("id", |reply| shown(&reply.id)),
    ("written", |reply| shown_time(reply.written_at)),
    ("from", |reply| {
        shown(
            &reply
                .sender
                .phone_number
                .as_ref()
                .or(reply.sender.user_id.as_ref()),
        )
    }),
    ("name", |reply| shown(&reply.sender.name)),
    ("instance", |reply| shown(&reply.instance.name)),
    ("type", |reply| shown(&reply.message_type)),
    ("content", |reply| shown(&reply.content)),
];

/// Options of `zajil message replies`. `zajil person show` has those of one person.
#[derive(Args, Debug)]
pub struct RepliesArgs {
    /// Show only messages to this instance, by id or name.
    #[arg(long)]
    instance: Option<String>,
    /// Show only messages from this UTC day on, such as 2026-08-21 [default: the last 7 days].
    #[arg(long, value_name = "DAY")]
    from: Option<String>,
    /// Show only messages from before this UTC day.
    #[arg(long, value_name = "DAY")]
    to: Option<String>,
    /// Maximum number of messages.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

pub(super) async fn run(client: &NodeClient, args: RepliesArgs, json: bool) -> Result<()> {
    let call = ListInbound::call()
        .instance(args.instance)
        .from(args.from)
        .to(args.to);
    let replies = client.list(call, args.limit as usize).await;
    let replies = replies.map_err(|error| explain_instances(error, "instance", "--instance"))?;
    Ok(output::print_table(&replies, COLUMNS, json)?)
}

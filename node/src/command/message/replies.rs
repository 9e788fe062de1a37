//! `zajil message replies`: lists inbound messages.

use anyhow::Result;
use clap::Args;
use serde_json::json;

use crate::client::Client;
use crate::command::explain_instances;
use crate::output::{self, Column};

const COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("written", "/written_at"),
    ("from", "/from"),
    ("name", "/sender/name"),
    ("instance", "/instance/name"),
    ("type", "/message_type"),
    ("content", "/content"),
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

pub(super) async fn run(client: &Client, args: RepliesArgs, json: bool) -> Result<()> {
    let filters = [
        ("instance", args.instance),
        ("from", args.from),
        ("to", args.to),
    ];
    let mut replies = client
        .list("/messages/inbound", &filters, args.limit)
        .await
        .map_err(|error| explain_instances(error, "instance", "--instance"))?;
    for reply in replies
        .as_array_mut()
        .filter(|_| !json)
        .into_iter()
        .flatten()
    {
        let sender = &reply["sender"];
        reply["from"] = json!(
            sender["phone_number"]
                .as_str()
                .or(sender["user_id"].as_str())
        );
    }
    Ok(output::print_table(&replies, &COLUMNS, json)?)
}

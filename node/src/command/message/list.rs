//! `zajil message list`: lists messages that match filters.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use serde_json::Value;
use zajil_model::time::{Clock, Timestamp};

use crate::client::Client;
use crate::clock::SystemClock;
use crate::command::{duration, explain_instances, id, utc_day};
use crate::output::{self, Column};

const COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("recipient", "/recipient_number"),
    ("type", "/message_type"),
    ("status", "/status"),
    ("instance", "/instance/name"),
    ("created", "/created_at"),
    ("reason", "/error/message"),
];

/// Options of `zajil message list`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// Show only messages of this instance, by id or name.
    #[arg(long)]
    pub instance: Option<String>,
    /// Show only messages with this status.
    #[arg(long)]
    pub status: Option<String>,
    /// Show only messages of this batch or bulk request.
    #[arg(long, value_name = "ID", value_parser = id)]
    pub batch: Option<u64>,
    /// Show only messages to this phone number or user id. Without --from, covers the last
    /// 7 days.
    #[arg(long, value_name = "NUMBER")]
    pub recipient: Option<String>,
    /// Country of a --recipient without a country code, such as SA [default: that of the account].
    #[arg(long, requires = "recipient")]
    pub country: Option<String>,
    /// Show only messages with this reference of yours. Without --from, covers the last 7
    /// days.
    #[arg(long, value_name = "REFERENCE")]
    pub client_ref: Option<String>,
    /// Show only messages that were created within this time, such as 30m or 2h.
    #[arg(long, value_name = "TIME", value_parser = duration, conflicts_with_all = ["from", "to"])]
    pub since: Option<Duration>,
    /// Show only messages that were created on this UTC day or later, such as 2026-08-21.
    #[arg(long, value_name = "DAY")]
    pub from: Option<String>,
    /// Show only messages that were created before this UTC day.
    #[arg(long, value_name = "DAY")]
    pub to: Option<String>,
    /// Maximum number of messages.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    pub limit: u32,
}

pub(super) async fn run(client: &Client, args: ListArgs, json: bool) -> Result<()> {
    let begin = args.since.map(|time| SystemClock::new().now() - time);
    let from = match begin {
        Some(begin) => Some(utc_day(begin)?),
        None => args.from,
    };
    let filters = [
        ("instance", args.instance),
        ("status", args.status),
        ("batch_id", args.batch.map(|id| id.to_string())),
        ("recipient", args.recipient),
        ("country", args.country),
        ("client_ref", args.client_ref),
        ("from", from),
        ("to", args.to),
    ];
    let messages = client.list("/messages", &filters, args.limit).await;
    let mut messages =
        messages.map_err(|error| explain_instances(error, "instance", "--instance"))?;
    // The API filters by whole days, so remove the older messages of the first day.
    if let (Some(begin), Value::Array(messages)) = (begin, &mut messages) {
        messages.retain(|message| is_after(begin, message));
    }
    output::print_table(&messages, &COLUMNS, json)?;
    Ok(())
}

fn is_after(begin: Timestamp, message: &Value) -> bool {
    let created = message["created_at"].as_str();
    let created = created.and_then(|text| text.parse::<jiff::Timestamp>().ok());
    created.is_none_or(|created| created.as_microsecond() >= begin.as_micros())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn older_messages_of_the_day_are_left_out() {
        let begin = Timestamp::from_seconds(1_800_000_000);
        let created = |time: &str| json!({ "created_at": time });

        assert!(is_after(begin, &created("2027-01-15T08:00:00.000000Z")));
        assert!(!is_after(begin, &created("2027-01-15T07:59:59.999999Z")));
    }
}

//! `zajil message list`: lists messages that match filters.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use zajil_contract::messages::{ListMessages, MessageSummary};
use zajil_model::time::{Clock, Timestamp};
use zajil_node_host::clock::SystemClock;

use crate::client::{Client, NodeClient, entries};
use crate::command::{at_least_one, duration, explain_instances, lookup, utc_day};
use crate::output::{self, Column, columns, shown_time};

const COLUMNS: &[Column<MessageSummary>] = columns! { |message|
    "id" => message.id,
    "recipient" => message.recipient_number,
    "type" => message.message_type,
    "status" => message.status,
    "number" => message.instance.name,
    "created" => shown_time(message.created_at),
    "reason" => message.error.as_ref().map(|error| &error.message),
};

/// Options of `zajil message list`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// Show only messages from this number. Give its name or id.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    pub instance: Option<String>,
    /// Show only messages with this status, such as failed.
    #[arg(long)]
    pub status: Option<String>,
    /// Show only messages of this campaign, or of the bulk request with this id.
    #[arg(long = "campaign", alias = "batch", value_name = "NAME|ID")]
    pub batch: Option<String>,
    /// Show only messages to this phone number or WhatsApp user id. Unless you give --from, the
    /// last 7 days are searched.
    #[arg(long, value_name = "PHONE")]
    pub recipient: Option<String>,
    /// Country to assume if --recipient has no country code, such as SA [default: the account's
    /// country].
    #[arg(long, requires = "recipient")]
    pub country: Option<String>,
    /// Show only messages that you sent with this --client-ref. Unless you give --from, the last 7
    /// days are searched.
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
    #[arg(long, default_value_t = 20, value_parser = at_least_one())]
    pub limit: u32,
}

pub(super) async fn run(client: &NodeClient, args: ListArgs, json: bool) -> Result<()> {
    let begin = args.since.map(|time| SystemClock::new().now() - time);
    let from = match begin {
        Some(begin) => Some(utc_day(begin)?),
        None => args.from,
    };
    let batches = match &args.batch {
        Some(named) => {
            let campaign = lookup::campaign(client, named).await?;
            Vec::from_iter(campaign.retries().chain([campaign.first]).map(Some))
        }
        None => vec![None],
    };
    let call = ListMessages::call()
        .instance(args.instance)
        .status(args.status)
        .recipient(args.recipient)
        .country(args.country)
        .client_ref(args.client_ref)
        .from(from)
        .to(args.to);
    let mut messages = Vec::new();
    for batch in batches {
        let wanted = (args.limit as usize).saturating_sub(messages.len());
        if wanted > 0 {
            let found = client.list(call.clone().batch_id(batch), wanted).await;
            let found = found.map_err(|error| explain_instances(error, "instance"))?;
            messages.extend(entries(found));
        }
    }
    let (rows, values): (Vec<_>, Vec<_>) = messages
        .into_iter()
        .filter(|message| is_since(begin, &message.data))
        .map(|message| (message.data, message.json))
        .unzip();
    let text = output::table(&rows, COLUMNS);
    output::print_either(&values.into(), &text, json)
}

/// The API filters by whole days, so it also returns the older messages of the first day.
fn is_since(begin: Option<Timestamp>, message: &MessageSummary) -> bool {
    begin.is_none_or(|begin| message.created_at.0 >= begin)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn older_messages_of_the_day_are_left_out() {
        let begin = Some(Timestamp::from_seconds(1_800_000_000));
        let created = |time: &str| -> MessageSummary {
            sample(json!({
                "id": 1, "recipient_number": "+1", "content": "Hi", "message_type": "text",
                "status": "sent", "instance": { "id": 1, "name": "shop" }, "created_at": time,
            }))
        };

        assert!(is_since(begin, &created("2027-01-15T08:00:00.000000Z")));
        assert!(!is_since(begin, &created("2027-01-15T07:59:59.999999Z")));
    }
}

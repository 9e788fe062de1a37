//! `zajil webhook deliveries`: lists what was sent to a webhook.

use anyhow::Result;
use clap::Args;
use zajil_contract::webhooks::{ListWebhookDeliveries, ShownDelivery};

use super::screen;
use crate::client::{Client, NodeClient};
use crate::command::{at_least_one, id};
use crate::output::{self, Column, columns, shown_time};

/// Columns of the table. `attempts` starts with the newest attempt. The times come last, so that a
/// narrow terminal wraps only them.
const COLUMNS: &[Column<ShownDelivery>] = columns! { |delivery|
    "delivery" => delivery.id,
    "event" => delivery.label(),
    "message" => delivery.message_id,
    "result" => delivery.result,
    "answer" => screen::last_answer(delivery),
    "last attempt" => shown_time(delivery.attempts.first().map(|last| last.at)),
    "next attempt" => shown_time(delivery.next_attempt_at),
};

/// Options of `zajil webhook deliveries`.
#[derive(Args, Debug)]
pub struct DeliveriesArgs {
    /// Id of the webhook.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Maximum number of events.
    #[arg(long, default_value_t = 20, value_parser = at_least_one())]
    pub limit: u32,
    /// Show only the delivery attempts that were made before this time, such as
    /// 2027-03-12T09:00:00+03:00.
    #[arg(long, value_name = "TIME")]
    pub before: Option<String>,
}

pub(super) async fn run(client: &NodeClient, args: DeliveriesArgs, json: bool) -> Result<()> {
    let call = ListWebhookDeliveries::call(args.id).before(args.before);
    let deliveries = client.list(call, args.limit as usize).await?;
    output::print_table(&deliveries, COLUMNS, json)
}

//! `zajil webhook resend`: sends events again.

use anyhow::Result;
use clap::Args;
use zajil_contract::webhooks::{ResendWebhookEvents, WebhookResend};

use crate::client::{Client, NodeClient};
use crate::command::id;
use crate::exit::UsageError;
use crate::output::{self, shown};

/// Options of `zajil webhook resend`.
#[derive(Args, Debug)]
pub struct ResendArgs {
    /// Id of the webhook.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Id of a delivery, as `zajil webhook deliveries` lists it.
    pub delivery: Option<String>,
    /// Resend all events since this time, such as 2027-03-12T09:00:00+03:00. The time must be
    /// within the last 7 days.
    #[arg(long, value_name = "TIME", conflicts_with = "delivery")]
    pub since: Option<String>,
}

impl ResendArgs {
    /// # Errors
    /// Neither a delivery nor a time selects the events.
    pub(super) fn check(&self) -> Result<(), UsageError> {
        if self.delivery.is_some() || self.since.is_some() {
            return Ok(());
        }
        let id = self.id;
        Err(UsageError(format!(
            "name what to send again: `zajil webhook resend {id} DELIVERY` for one event that \
             `zajil webhook deliveries {id}` lists, or `zajil webhook resend {id} --since \
             2026-01-15T08:00:00Z` for everything since a time"
        )))
    }
}

pub(super) async fn run(client: &NodeClient, args: ResendArgs, json: bool) -> Result<()> {
    let body = WebhookResend::fields()
        .delivery_id(args.delivery)
        .since(args.since);
    let done = client
        .call(ResendWebhookEvents::call(args.id, body))
        .await?;
    output::print_done(&shown(&done.message), json)
}

//! `zajil webhook update`: changes, disables or enables a webhook.

use anyhow::Result;
use clap::Args;
use serde_json::Map;
use zajil_contract::webhooks::{UpdateWebhook, WebhookChange};

use super::DETAIL_COLUMNS;
use super::options::{EventOptions, explain, with_events};
use crate::client::{Client, NodeClient};
use crate::command::id;
use crate::output;

/// Options of `zajil webhook update`.
#[derive(Args, Debug)]
pub struct UpdateArgs {
    /// Id of the webhook.
    #[arg(value_parser = id)]
    pub id: u64,
    /// URL to which events are posted.
    #[arg(long, value_name = "URL")]
    pub receiver: Option<String>,
    /// Events and headers. New headers replace all earlier ones.
    #[command(flatten)]
    pub options: EventOptions,
    /// Remove all headers.
    #[arg(long, conflicts_with = "headers")]
    pub no_headers: bool,
    /// Enable the webhook. It then also receives the events that it missed while it was disabled,
    /// for up to 7 days back.
    #[arg(long, conflicts_with = "disable")]
    pub enable: bool,
    /// Send nothing until the webhook is enabled.
    #[arg(long)]
    pub disable: bool,
}

pub(super) async fn run(client: &NodeClient, args: UpdateArgs, json: bool) -> Result<()> {
    let body = with_events!(WebhookChange, args.options)
        .url(args.receiver)
        .enabled((args.enable || args.disable).then_some(args.enable))
        .given(args.no_headers.then(Map::new), |body, none| {
            body.headers(none)
        });
    let webhook = client
        .call(UpdateWebhook::call(args.id, body))
        .await
        .map_err(explain)?;
    output::print_record(&webhook, DETAIL_COLUMNS, json)
}

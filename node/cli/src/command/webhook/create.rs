//! `zajil webhook create`: creates a webhook.

use anyhow::Result;
use clap::Args;
use zajil_contract::webhooks::{CreateWebhook, NewWebhook};
use zajil_contract::words::WebhookFormat;

use super::DETAIL_COLUMNS;
use super::options::{EventOptions, explain, with_events};
use crate::client::{Client, NodeClient};
use crate::output;

/// Options of `zajil webhook create`.
#[derive(Args, Debug)]
pub struct CreateArgs {
    /// URL to which events are posted, with https or http.
    // Not named `url`, because the option `--url` selects the node.
    #[arg(value_name = "URL")]
    pub receiver: String,
    /// Format in which events are posted to the URL. Use `meta` for a program that expects the
    /// webhooks of Meta's Cloud API [default: Zajil's own format, `zajil`].
    #[arg(long, value_parser = WebhookFormat::WORDS.to_vec())]
    pub format: Option<String>,
    /// Events and headers.
    #[command(flatten)]
    pub options: EventOptions,
    /// Send nothing until the webhook is enabled.
    #[arg(long)]
    pub disabled: bool,
}

pub(super) async fn run(client: &NodeClient, args: CreateArgs, json: bool) -> Result<()> {
    let body = with_events!(NewWebhook, args.options)
        .url(args.receiver)
        .format(args.format)
        .enabled(!args.disabled);
    let webhook = client
        .call(CreateWebhook::call(body))
        .await
        .map_err(explain)?;
    output::print_record(&webhook, DETAIL_COLUMNS, json)
}

//! `zajil webhook`: creates and manages webhooks, and shows what was sent to them.

use anyhow::{Context, Result};
use clap::Subcommand;
use zajil_client::Reply;
use zajil_contract::page::MAX_PER_PAGE;
use zajil_contract::webhooks::{
    DeleteWebhook, GetWebhook, ListWebhooks, RotateWebhookSecret, ShownEndpoint,
};
use zajil_tasks::boxed;

use super::{SharedArgs, connect_with_key, examples, id};
use crate::client::{Client, NodeClient, RequestError};
use crate::output::{self, Column, columns, shown_time};
use crate::settings::Settings;

mod create;
mod deliveries;
mod options;
mod resend;
pub(super) mod screen;
mod test;
mod update;

const LIST_COLUMNS: &[Column<ShownEndpoint>] = columns! { |webhook|
    "id" => webhook.id,
    "URL" => webhook.url,
    "enabled" => webhook.enabled,
    "failing since" => shown_time(webhook.failing_since),
    "undelivered" => screen::undelivered(webhook),
    "behind" => screen::behind(webhook.behind_seconds),
    "last failure" => screen::last_failure(webhook),
};

const SECRET: &[Column<ShownEndpoint>] = columns! { |webhook|
    "webhook" => webhook.id,
    "secret" => webhook.secret,
};

const DETAIL_COLUMNS: &[Column<ShownEndpoint>] = columns! { |webhook|
    "id" => webhook.id,
    "URL" => webhook.url,
    "enabled" => webhook.enabled,
    "disabled because" => webhook.disabled_reason,
    "events" => webhook.events,
    "numbers" => webhook.instances,
    "statuses" => webhook.statuses,
    "skips campaign statuses" => webhook.skip_batch_statuses,
    "format" => webhook.format,
    "all changes" => webhook.all_changes,
    "events per post" => webhook.events_per_post,
    "accepts redirects" => webhook.accept_redirects,
    "headers" => webhook.headers,
    "failing since" => shown_time(webhook.failing_since),
    "undelivered" => screen::undelivered(webhook),
    "oldest undelivered" => shown_time(webhook.oldest_undelivered_at),
    "behind" => screen::behind(webhook.behind_seconds),
    "concurrent posts" => webhook.concurrency,
    "may have missed" => webhook.last_gap.as_ref().map(screen::gap),
    "waiting" => webhook.waiting,
    "last failure" => screen::answer(webhook.last_failure.as_ref(), screen::ON_A_LINE),
    "next attempt" => shown_time(webhook.next_attempt_at),
    "created" => shown_time(webhook.created_at),
    "secret" => webhook.secret,
};

/// Subcommands of `zajil webhook`.
#[derive(Debug, Subcommand)]
pub enum WebhookAction {
    /// Create a webhook, and print the secret that signs its events. Save the secret, because it
    /// cannot be shown again.
    #[command(after_help = examples(&[
        "zajil webhook create https://example.com/hook",
        "zajil webhook create https://example.com/hook --events message.received,message.failed",
        "zajil webhook create https://example.com/hook --header Authorization=@token",
    ]))]
    Create(create::CreateArgs),
    /// List the webhooks of the account.
    #[command(after_help = examples(&["zajil webhook list"]))]
    List,
    /// Show a webhook and how many events are waiting for it. If it is failing, also show since
    /// when and why.
    #[command(after_help = examples(&["zajil webhook show 12"]))]
    Show {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Change, disable or enable a webhook. Settings that you do not give keep their values.
    #[command(after_help = examples(&["zajil webhook update 12 --events message.received"]))]
    Update(update::UpdateArgs),
    /// Delete a webhook.
    #[command(after_help = examples(&["zajil webhook delete 12"]))]
    Delete {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Replace the secret of a webhook. For the next 24 hours, events are signed with both the old
    /// and the new secret.
    RotateSecret {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Post a test event to a webhook, and show the response. The exit code is 1 if the receiver
    /// does not accept the event.
    #[command(after_help = examples(&["zajil webhook test 12"]))]
    Test(test::TestArgs),
    /// Send one event again, or all events since a given time.
    #[command(after_help = examples(&[
        "zajil webhook resend 12 65a4e2f1c3b80-1f-0",
        "zajil webhook resend 12 --since 2026-01-15T08:00:00Z",
    ]))]
    Resend(resend::ResendArgs),
    /// List the events that were posted to a webhook in the last 7 days, newest first. Test events
    /// are not listed.
    #[command(after_help = examples(&["zajil webhook deliveries 12"]))]
    Deliveries(deliveries::DeliveriesArgs),
}

/// Returns the webhooks of the account. It has fewer than fit on a page.
pub(super) async fn all(client: &NodeClient) -> Result<Reply<Vec<ShownEndpoint>>, RequestError> {
    client
        .list(ListWebhooks::call(), MAX_PER_PAGE as usize)
        .await
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<WebhookAction>) -> Result<()> {
    if let WebhookAction::Resend(args) = &args.action {
        args.check()?;
    }
    let mut client = connect_with_key(settings, &args.target, args.access);
    if matches!(args.action, WebhookAction::Update(_)) && args.target.url.is_some() {
        client = client.context("--url names the node, and --receiver the URL of the webhook");
    }
    let client = client?;
    let json = args.target.json;
    match args.action {
        WebhookAction::Create(args) => create::run(&client, args, json).await,
        WebhookAction::List => output::print_table(&all(&client).await?, LIST_COLUMNS, json),
        WebhookAction::Show { id } => {
            let webhook = client.call(GetWebhook::call(id)).await?;
            output::print_record(&webhook, DETAIL_COLUMNS, json)
        }
        WebhookAction::Update(args) => update::run(&client, args, json).await,
        WebhookAction::Delete { id } => {
            client.call(DeleteWebhook::call(id)).await?;
            output::print_done(&format!("webhook {id} is deleted"), json)
        }
        WebhookAction::RotateSecret { id } => {
            let webhook = client.call(RotateWebhookSecret::call(id)).await?;
            output::print_record(&webhook, SECRET, json)
        }
        WebhookAction::Test(args) => test::run(&client, args, json).await,
        WebhookAction::Resend(args) => resend::run(&client, args, json).await,
        WebhookAction::Deliveries(args) => deliveries::run(&client, args, json).await,
    }
}

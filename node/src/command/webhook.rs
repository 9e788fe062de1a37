//! `zajil webhook`: creates and manages webhooks, and shows what was sent to them.

use std::io;

use anyhow::{Context, Result};
use clap::Subcommand;
use http::Method;
use serde_json::Value;

use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::output::{self, Column};

mod create;
mod deliveries;
mod options;
mod resend;
pub(super) mod screen;
mod test;
mod update;

const LIST_COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("URL", "/url"),
    ("enabled", "/enabled"),
    ("failing since", "/failing_since"),
    ("undelivered", "/undelivered"),
    ("behind", "/behind"),
    ("last failure", "/last_failure"),
];

const SECRET: [Column; 2] = [("webhook", "/id"), ("secret", "/secret")];

const DETAIL_COLUMNS: [Column; 21] = [
    ("id", "/id"),
    ("URL", "/url"),
    ("enabled", "/enabled"),
    ("disabled because", "/disabled_reason"),
    ("events", "/events"),
    ("instances", "/instances"),
    ("statuses", "/statuses"),
    ("events per post", "/events_per_post"),
    ("accepts redirects", "/accept_redirects"),
    ("headers", "/headers"),
    ("failing since", "/failing_since"),
    ("undelivered", "/undelivered"),
    ("oldest undelivered", "/oldest_undelivered_at"),
    ("behind", "/behind"),
    ("concurrent posts", "/concurrency"),
    ("may have missed", "/last_gap"),
    ("waiting", "/waiting"),
    ("last failure", "/last_failure"),
    ("next attempt", "/next_attempt_at"),
    ("created", "/created_at"),
    ("secret", "/secret"),
];

/// Subcommands of `zajil webhook`.
#[derive(Debug, Subcommand)]
pub enum WebhookAction {
    /// Create a webhook, and print the secret that signs its events. It is shown only once.
    #[command(after_help = "Examples:\n  \
        zajil webhook create https://example.com/hook\n  \
        zajil webhook create https://example.com/hook --events message.received,message.failed\n  \
        zajil webhook create https://example.com/hook --header Authorization=@token")]
    Create(create::CreateArgs),
    /// List the webhooks of the account.
    List,
    /// Show a webhook: how many events are undelivered, since when it fails, and why.
    Show {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Change, disable or enable a webhook. Other settings stay.
    Update(update::UpdateArgs),
    /// Delete a webhook.
    Delete {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Replace the secret of a webhook. For 24 hours, events are signed with the old one, too.
    RotateSecret {
        /// Id of the webhook.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Send an event with made-up data, and show the answer. Exits with 1 if it is not accepted.
    Test(test::TestArgs),
    /// Send one event again, or all events since a given time.
    #[command(after_help = "Examples:\n  \
        zajil webhook resend 12 65a4e2f1c3b80-1f-0\n  \
        zajil webhook resend 12 --since 2026-01-15T08:00:00Z")]
    Resend(resend::ResendArgs),
    /// List the events that were sent within the last 7 days, newest first. Tests are not listed.
    Deliveries(deliveries::DeliveriesArgs),
}

fn print(webhook: &Value, json: bool) -> io::Result<()> {
    if json {
        output::print_json(webhook)
    } else {
        output::print_record(&screen::record(webhook), &DETAIL_COLUMNS, false)
    }
}

/// Prints rows as JSON, or as a table. `shown` converts each row for the table.
fn print_all(
    rows: &Value,
    columns: &[Column],
    json: bool,
    shown: fn(&Value) -> Value,
) -> io::Result<()> {
    if json {
        return output::print_json(rows);
    }
    let rows: Value = rows.as_array().into_iter().flatten().map(shown).collect();
    output::print_table(&rows, columns, false)
}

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
        WebhookAction::Create(args) => create::run(&client, args, json).await?,
        WebhookAction::List => {
            let answer = client.call_shared(Method::GET, "/webhooks", None).await?;
            print_all(&answer["data"]["data"], &LIST_COLUMNS, json, screen::row)?;
        }
        WebhookAction::Show { id } => {
            let path = format!("/webhooks/{id}");
            let answer = client.call_shared(Method::GET, &path, None).await?;
            print(&answer["data"], json)?;
        }
        WebhookAction::Update(args) => update::run(&client, args, json).await?,
        WebhookAction::Delete { id } => {
            let path = format!("/webhooks/{id}");
            client.call_shared(Method::DELETE, &path, None).await?;
            output::print_done(&format!("webhook {id} is deleted"), json)?;
        }
        WebhookAction::RotateSecret { id } => {
            let path = format!("/webhooks/{id}/rotate-secret");
            let answer = client.call_shared(Method::POST, &path, None).await?;
            output::print_record(&answer["data"], &SECRET, json)?;
        }
        WebhookAction::Test(args) => test::run(&client, args, json).await?,
        WebhookAction::Resend(args) => resend::run(&client, args, json).await?,
        WebhookAction::Deliveries(args) => deliveries::run(&client, args, json).await?,
    }
    Ok(())
}

//! `zajil webhook test`: sends an event with made-up data.

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::webhooks::{ReceiverAnswer, TestWebhook, WebhookTest};
use zajil_contract::words::EventType;

use crate::client::{Client, NodeClient};
use crate::command::id;
use crate::output::{self, Column, columns};

const ANSWER: &[Column<ReceiverAnswer>] = columns! { |answer|
    "status" => answer.status,
    "milliseconds" => answer.duration_ms,
    "error" => answer.error,
    "response" => answer.response,
};

/// Options of `zajil webhook test`.
#[derive(Args, Debug)]
pub struct TestArgs {
    /// Id of the webhook.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Type of the event.
    #[arg(long, default_value = "endpoint.test", value_parser = EventType::WORDS.to_vec())]
    pub event: String,
}

pub(super) async fn run(client: &NodeClient, args: TestArgs, json: bool) -> Result<()> {
    let body = WebhookTest::fields().event(args.event);
    let answer = client.call(TestWebhook::call(args.id, body)).await?;
    output::print_record(&answer, ANSWER, json)?;
    ensure!(answer.data.accepted, "the URL did not accept the event");
    Ok(())
}

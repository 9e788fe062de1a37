//! `zajil webhook test`: sends an event with made-up data.

use anyhow::{Result, ensure};
use clap::Args;
use http::Method;
use serde_json::json;
use zajil_model::webhook::EventKind;

use crate::client::Client;
use crate::command::id;
use crate::output::{self, Column};

const ANSWER: [Column; 4] = [
    ("status", "/status"),
    ("milliseconds", "/duration_ms"),
    ("error", "/error"),
    ("response", "/response"),
];

/// Options of `zajil webhook test`.
#[derive(Args, Debug)]
pub struct TestArgs {
    /// Id of the webhook.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Type of the event.
    #[arg(long, default_value = "endpoint.test", value_parser = EventKind::ALL.map(EventKind::label))]
    pub event: String,
}

pub(super) async fn run(client: &Client, args: TestArgs, json: bool) -> Result<()> {
    let path = format!("/webhooks/{}/test", args.id);
    let body = json!({ "event": args.event });
    let answer = client.call_shared(Method::POST, &path, Some(body)).await?;
    let answer = &answer["data"];
    output::print_record(answer, &ANSWER, json)?;
    let status = answer["status"].as_u64().unwrap_or_default();
    ensure!(
        (200..300).contains(&status) || answer["accepted"] == true,
        "the URL did not accept the event"
    );
    Ok(())
}

//! `zajil number trace`: prints what an instance and its channel exchange, without personal data.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use serde_json::json;
use tokio::time::{Instant, sleep};
use zajil_contract::proof::{RecordAnswers, RecordedAnswer, RecordingRequest};
use zajil_model::time::{Clock, Timestamp};
use zajil_node_host::clock::SystemClock;

use crate::client::{Client, NodeClient};
use crate::command::duration;
use crate::output;

/// Lines have the time of their poll, in seconds.
const POLL: Duration = Duration::from_millis(500);

/// Options of `zajil number trace`.
#[derive(Args, Debug)]
pub struct TraceArgs {
    /// Name or id of the number.
    #[arg(value_name = "NAME")]
    instance: String,
    /// How long to trace.
    #[arg(long = "for", value_name = "TIME", default_value = "10m", value_parser = duration)]
    lasts: Duration,
}

pub(super) async fn run(client: &NodeClient, args: &TraceArgs, json: bool) -> Result<()> {
    let call = || RecordAnswers::call(&args.instance, RecordingRequest::fields());
    // Drops what an earlier trace has left.
    client.call(call()).await?;
    eprintln!("The trace has begun. Ctrl-C ends it.");
    let began = Instant::now();
    while began.elapsed() < args.lasts {
        sleep(POLL).await;
        let at = Timestamp::from_seconds(SystemClock::new().now().as_seconds()).to_string();
        for RecordedAnswer { answer, .. } in client.call(call()).await?.data {
            let line = if json {
                output::merged(json!({ "at": at }), json!(answer)).to_string()
            } else {
                format!("{at}  {:8}  {}", answer.source, answer.shape.join(", "))
            };
            output::print(&(output::escaped_lines(&line) + "\n"))?;
        }
    }
    Ok(())
}

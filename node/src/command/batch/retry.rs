//! `zajil batch retry`: makes a draft of the rows that can be sent again.

use anyhow::Result;
use clap::Args;
use http::Method;
use serde_json::json;

use super::screen;
use crate::client::Client;
use crate::command::id;
use crate::output::{self, Column};

const PREVIEW: [Column; 2] = [("rows", "/rows"), ("not before", "/not_before")];

/// Options of `zajil batch retry`.
#[derive(Args, Debug)]
pub struct RetryArgs {
    /// Id of the batch.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Take only rows with this reason or code, or `expired` or `cancelled` ones. Can be repeated
    /// [default: expired rows, and failures that can pass].
    #[arg(long = "reason", value_name = "REASON|CODE", value_delimiter = ',')]
    pub reasons: Vec<String>,
    /// Start the retry at this time, such as 2027-03-12T09:00:00+03:00.
    #[arg(long, value_name = "TIME")]
    pub start_at: Option<String>,
    /// Show how many rows would be taken. Stores nothing.
    #[arg(long)]
    pub dry_run: bool,
}

pub(super) async fn run(client: &Client, args: RetryArgs, json: bool) -> Result<()> {
    let reasons = Some(args.reasons).filter(|reasons| !reasons.is_empty());
    let body = json!({ "reasons": reasons, "start_at": args.start_at });
    let preview = if args.dry_run { "/preview" } else { "" };
    let path = format!("/batches/{}/retry{preview}", args.id);
    eprintln!("searching the rows of batch {}", args.id);
    let answer = client.call_shared(Method::POST, &path, Some(body)).await?;
    output::warnings(&answer);
    if args.dry_run {
        output::print_record(&answer["data"], &PREVIEW, json)?;
    } else {
        screen::print(&answer["data"], json)?;
    }
    Ok(())
}

//! `zajil batch test`: sends the message of one row to a few people.

use anyhow::Result;
use clap::Args;
use http::Method;
use serde_json::json;

use crate::client::Client;
use crate::command::id;
use crate::output::{self, Column};

const COLUMNS: [Column; 2] = [("message", "/message_id"), ("to", "/recipient")];

/// Options of `zajil batch test`.
#[derive(Args, Debug)]
pub struct TestArgs {
    /// Id of the batch.
    #[arg(value_parser = id)]
    pub id: u64,
    /// Up to five phone numbers.
    #[arg(required = true, value_name = "PHONE")]
    pub recipients: Vec<String>,
    /// Number of the row, from 0 [default: the first].
    #[arg(long)]
    pub row: Option<u32>,
}

pub(super) async fn run(client: &Client, args: TestArgs, json: bool) -> Result<()> {
    let body = json!({ "recipients": args.recipients, "row": args.row });
    let path = format!("/batches/{}/test", args.id);
    let answer = client.call_shared(Method::POST, &path, Some(body)).await?;
    output::print_table(&answer["data"], &COLUMNS, json)?;
    eprintln!(
        "To see whether it arrived: zajil message show {}",
        answer["data"][0]["message_id"]
    );
    Ok(())
}

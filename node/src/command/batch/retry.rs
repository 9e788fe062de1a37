//! `zajil batch retry`: makes a draft of the rows that can be sent again.

use anyhow::Result;
use clap::Args;
use zajil_contract::batches::{NewRetry, PreviewBatchRetry, RetryBatch, RetryPreview};

use crate::client::{Client, NodeClient};
use crate::command::id;
use crate::output::{self, Column, shown};

const PREVIEW: &[Column<RetryPreview>] = &[
    ("rows", |retry| shown(&retry.rows)),
    ("not before", |retry| shown(&retry.not_before)),
];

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
    /// Send with this instance. Can be repeated [default: those of the batch that still exist].
    #[arg(long = "instance", value_name = "NAME")]
    pub instances: Vec<String>,
    /// Show how many rows would be taken. Stores nothing.
    #[arg(long)]
    pub dry_run: bool,
}

pub(super) async fn run(client: &NodeClient, args: RetryArgs, json: bool) -> Result<()> {
    let reasons = Some(args.reasons).filter(|reasons| !reasons.is_empty());
    let body = NewRetry::fields().reasons(reasons).start_at(args.start_at);
    let instances = Some(args.instances).filter(|named| !named.is_empty());
    let body = body.given(instances, |body, named| body.instances(named));
    eprintln!("searching the rows of batch {}", args.id);
    if !args.dry_run {
        return super::show(client, RetryBatch::call(args.id, body), json).await;
    }
    let preview = client.call(PreviewBatchRetry::call(args.id, body)).await?;
    output::warnings(&preview);
    Ok(output::print_record(&preview, PREVIEW, json)?)
}

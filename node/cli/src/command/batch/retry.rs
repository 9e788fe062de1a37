//! `zajil campaign retry`: makes a draft of the rows that can be sent again.

use anyhow::Result;
use clap::Args;
use zajil_contract::batches::{NewRetry, PreviewBatchRetry, RetryBatch, RetryPreview};
use zajil_contract::route::Fields;

use crate::client::{Client, NodeClient};
use crate::command::lookup::{self, Campaign};
use crate::exit::Failure;
use crate::output::{self, Column, columns};

const PREVIEW: &[Column<RetryPreview>] = columns! { |retry|
    "rows" => retry.rows,
    "not before" => retry.not_before,
};

/// Options of `zajil campaign retry`.
#[derive(Args, Debug)]
pub struct RetryArgs {
    /// Name or id of the campaign.
    pub campaign: String,
    /// Retry only messages that failed with this reason or error code. `expired`, `cancelled` and
    /// `unknown` select the messages with that status. With `unknown`, people may get the message
    /// twice. Can be repeated [default: retry the expired messages and the temporary failures].
    #[arg(long = "reason", value_name = "REASON|CODE", value_delimiter = ',')]
    pub reasons: Vec<String>,
    /// Start the retry at this time, such as 2027-03-12T09:00:00+03:00.
    #[arg(long, value_name = "TIME")]
    pub start_at: Option<String>,
    /// Let unsent messages expire at this time. `none` removes the end time [default: the end of
    /// the original campaign].
    #[arg(long, value_name = "TIME")]
    pub end_at: Option<String>,
    /// Send the retry from this number. Can be repeated [default: send from the original campaign's
    /// numbers, except deleted ones].
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    pub instances: Vec<String>,
    /// Show how many messages would be retried, without creating the retry.
    #[arg(long)]
    pub dry_run: bool,
}

pub(super) async fn run(client: &NodeClient, args: RetryArgs, json: bool) -> Result<()> {
    let campaign = lookup::campaign(client, &args.campaign).await?;
    let reasons = Some(args.reasons).filter(|reasons| !reasons.is_empty());
    let body = NewRetry::fields().reasons(reasons).start_at(args.start_at);
    let body = body.given(args.end_at, |body, end| {
        body.end_at(Some(end).filter(|end| end != "none"))
    });
    let instances = Some(args.instances).filter(|named| !named.is_empty());
    let body = body.given(instances, |body, named| body.instances(named));
    let campaign = source(client, &campaign, &body).await?;
    eprintln!("searching the rows of campaign {campaign}");
    if !args.dry_run {
        return super::show(client, RetryBatch::call(campaign, body), json).await;
    }
    let preview = client.call(PreviewBatchRetry::call(campaign, body)).await?;
    output::warnings(&preview);
    output::print_record(&preview, PREVIEW, json)
}

/// Returns the newest attempt that has rows to retry. A row that has failed twice belongs to a retry.
async fn source(client: &NodeClient, campaign: &Campaign, body: &Fields<NewRetry>) -> Result<u64> {
    for id in campaign.retries() {
        match client.call(PreviewBatchRetry::call(id, body.clone())).await {
            Ok(preview) if preview.data.rows > 0 => return Ok(id),
            Err(error) if error.failure() != Failure::Refused => return Err(error.into()),
            _ => {}
        }
    }
    Ok(campaign.first)
}

//! `zajil campaign test`: sends the message of one row to a few people.

use anyhow::Result;
use clap::Args;
use zajil_contract::batches::{BatchTest, TestBatch, TestMessage};

use crate::client::{Client, NodeClient};
use crate::command::lookup;
use crate::output::{self, Column, columns};

const COLUMNS: &[Column<TestMessage>] = columns! { |test|
    "message" => test.message_id,
    "to" => test.recipient,
};

/// Options of `zajil campaign test`.
#[derive(Args, Debug)]
pub struct TestArgs {
    /// Name or id of the campaign.
    pub campaign: String,
    /// Up to five phone numbers.
    #[arg(required = true, value_name = "PHONE")]
    pub recipients: Vec<String>,
    /// Row of the list whose values fill in the message. The first row is 0 [default: the first
    /// row, or the first of each language].
    #[arg(long)]
    pub row: Option<u32>,
}

pub(super) async fn run(client: &NodeClient, args: TestArgs, json: bool) -> Result<()> {
    let campaign = lookup::campaign(client, &args.campaign).await?.current()?;
    let body = BatchTest::fields()
        .recipients(args.recipients)
        .row(args.row);
    let messages = client.call(TestBatch::call(campaign, body)).await?;
    output::print_table(&messages, COLUMNS, json)?;
    if let Some(TestMessage { message_id, .. }) = messages.data.first() {
        eprintln!("To see whether it arrived: zajil message show {message_id}");
    }
    Ok(())
}

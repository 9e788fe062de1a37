//! `zajil batch test`: sends the message of one row to a few people.

use anyhow::Result;
use clap::Args;
use zajil_contract::batches::{BatchTest, TestBatch, TestMessage};

use crate::client::{Client, NodeClient};
use crate::command::id;
use crate::output::{self, Column, shown};

const COLUMNS: &[Column<TestMessage>] = &[
    ("message", |test| shown(&test.message_id)),
    ("to", |test| shown(&test.recipient)),
];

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

pub(super) async fn run(client: &NodeClient, args: TestArgs, json: bool) -> Result<()> {
    let body = BatchTest::fields()
        .recipients(args.recipients)
        .row(args.row);
    let messages = client.call(TestBatch::call(args.id, body)).await?;
    output::print_table(&messages, COLUMNS, json)?;
    if let Some(TestMessage { message_id, .. }) = messages.data.first() {
        eprintln!("To see whether it arrived: zajil message show {message_id}");
    }
    Ok(())
}

//! `zajil batch`: sends messages to the recipients in a file, and manages batches.

use std::path::PathBuf;

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::batches::{
    BatchDetail, BatchSummary, CancelBatch, GetBatch, GetBatchRefusals, GetBatchReport,
    ListBatches, PauseBatch, ResumeBatch,
};
use zajil_contract::route::{Call, JsonRoute};
use zajil_contract::words::BatchState;

use super::download::{Readers, download};
use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown, shown_time};

mod audience;
mod auto_pause;
mod confirm;
pub(super) mod hours;
mod preview;
mod progress;
mod refusals;
mod results;
mod retry;
pub(super) mod rules;
pub mod screen;
mod send;
mod set;
mod start;
mod test_send;
mod upload;

/// One page of the API.
const LISTED: usize = 50;

/// Number of batches whose counts a list shows. Each takes a request from the quota of a key.
const COUNTED: usize = 10;

const LIST_COLUMNS: &[Column<Listed>] = &[
    ("id", |row| shown(&row.batch.id)),
    ("name", |row| shown(&row.batch.name)),
    ("state", |row| {
        match (&row.batch.state, row.batch.start_at) {
            (state, _) if row.batch.unconfirmed.is_some() => {
                format!("{}, unconfirmed", shown(state))
            }
            (BatchState::Draft, Some(at)) => format!("draft, starts {}", shown_time(at)),
            (state, _) => shown(state),
        }
    }),
    ("sealed", |row| shown(&row.batch.sealed)),
    ("created", |row| shown_time(row.batch.created_at)),
    ("rows", |row| {
        shown(&row.detail.as_ref().map(|detail| detail.taken))
    }),
    ("messages", |row| {
        shown(&row.detail.as_ref().map(|detail| &detail.by_status))
    }),
];

struct Listed {
    batch: BatchSummary,
    detail: Option<BatchDetail>,
}

/// Subcommands of `zajil batch`.
#[derive(Debug, Subcommand)]
pub enum BatchAction {
    /// Send a message to every recipient in a file, and wait until all messages are settled.
    ///
    /// The file is CSV, a workbook (.xlsx, .xls, .ods) or JSON. Its first row names the columns:
    /// one holds the phone numbers, the others are variables of the text. To continue an
    /// interrupted upload, use --resume.
    Send(Box<send::SendArgs>),
    /// List batches, newest first, with the counts of the first ten.
    List,
    /// Show the progress of a batch, what it waits for, why rows have failed, and what to do.
    Show {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
        /// Wait until the batch has ended. If it pauses by itself, the exit code is 1.
        #[arg(long)]
        follow: bool,
        /// Include its retries and follow-ups. Each row counts once, with its best outcome.
        #[arg(long, conflicts_with = "follow")]
        with_attempts: bool,
    },
    /// Change a draft, or the rules of a batch while it runs.
    ///
    /// With another text, audience or exclusion, a new batch takes the place of the draft. It has
    /// another id, which the command prints.
    Set(Box<set::SetArgs>),
    /// Send the message of one row to up to five people, such as yourself.
    Test(test_send::TestArgs),
    /// Start a draft, such as a retry.
    Start {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
        /// Do not start if the batch would send to more people [default: the limit of the batch].
        #[arg(long, value_name = "NUMBER")]
        max_people: Option<u64>,
    },
    /// Make a new draft of the rows of an ended batch that can be sent again.
    ///
    /// No row is taken twice, and none that the person may have got.
    Retry(retry::RetryArgs),
    /// Pause a batch.
    Pause {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Resume a paused batch.
    Resume {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Cancel all waiting messages of a batch.
    Cancel {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Write the outcome of each row as CSV.
    Report {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
        /// File to create, or `-` for standard output [default: -].
        file: Option<PathBuf>,
        /// Write only the rows that were refused during the upload, with the reasons.
        #[arg(long)]
        refused: bool,
        /// Write only the messages with this status, such as failed.
        #[arg(long, conflicts_with = "refused")]
        status: Option<String>,
        /// Write a file that Excel opens correctly.
        #[arg(long)]
        excel: bool,
        /// Write the rows in the order of the list [default: newest first].
        #[arg(long, conflicts_with = "refused")]
        list_order: bool,
        /// Add the columns of the list, and use its order.
        #[arg(long, conflicts_with = "refused")]
        list_columns: bool,
        /// Write times as spreadsheets understand them, in this zone, such as Asia/Riyadh.
        #[arg(long, value_name = "ZONE", conflicts_with = "refused")]
        time_zone: Option<String>,
        /// Write for each row the best outcome among the batch, its retries and its follow-ups.
        #[arg(long, conflicts_with = "refused")]
        with_attempts: bool,
    },
}

pub async fn run(settings: &Settings, args: SharedArgs<BatchAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        BatchAction::Send(args) => send::send(&client, *args, json).await,
        BatchAction::List => list(&client, json).await,
        BatchAction::Show {
            id, follow: true, ..
        } => progress::follow(&client, id, json).await,
        BatchAction::Show {
            id, with_attempts, ..
        } => {
            let call = GetBatch::call(id).with_attempts(with_attempts.then_some(true));
            show(&client, call, json).await
        }
        BatchAction::Start { id, max_people } => start::run(&client, id, max_people, json).await,
        BatchAction::Set(args) => set::run(&client, *args, json).await,
        BatchAction::Test(args) => test_send::run(&client, args, json).await,
        BatchAction::Retry(args) => retry::run(&client, args, json).await,
        BatchAction::Pause { id } => show(&client, PauseBatch::call(id), json).await,
        BatchAction::Resume { id } => show(&client, ResumeBatch::call(id), json).await,
        BatchAction::Cancel { id } => show(&client, CancelBatch::call(id), json).await,
        BatchAction::Report {
            id,
            file,
            refused,
            status,
            excel,
            list_order,
            list_columns,
            time_zone,
            with_attempts,
        } => {
            let (format, file) = (excel.then_some("excel"), file.as_deref());
            if refused {
                let call = GetBatchRefusals::call(id).format(format);
                download(&client, call, file, Readers::Anybody).await
            } else {
                let call = GetBatchReport::call(id)
                    .format(format)
                    .status(status)
                    .order(list_order.then_some("list"))
                    .columns(list_columns.then_some("list"))
                    .time_zone(time_zone)
                    .with_attempts(with_attempts.then_some(true));
                download(&client, call, file, Readers::Anybody).await
            }
        }
    }
}

async fn list(client: &NodeClient, json: bool) -> Result<()> {
    let batches = client.list(ListBatches::call(), LISTED).await?;
    if json {
        return Ok(output::print_json(&batches.json())?);
    }
    let rows = batches.data.into_iter().map(|batch| Listed {
        batch,
        detail: None,
    });
    let mut rows = Vec::from_iter(rows);
    for row in rows.iter_mut().take(COUNTED) {
        if let Ok(reply) = client.call(GetBatch::call(row.batch.id)).await {
            row.batch = reply.data.batch.clone();
            row.detail = Some(reply.data);
        }
    }
    Ok(output::print(&output::table(&rows, LIST_COLUMNS))?)
}

/// Calls a route, and prints the batch that it returns.
async fn show<R: JsonRoute<Data = BatchDetail>>(
    client: &NodeClient,
    call: Call<R>,
    json: bool,
) -> Result<()> {
    let batch = client.call(call).await?;
    output::warnings(&batch);
    Ok(output::print_reply(&batch, json, screen::text)?)
}

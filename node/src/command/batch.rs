//! `zajil batch`: sends messages to the recipients in a file, and manages batches.

use std::path::PathBuf;

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use serde_json::Value;

use super::download::{Readers, download};
use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::client::{Client, RequestError, encoded};
use crate::output::{self, Column};

mod audience;
mod auto_pause;
mod confirm;
mod hours;
mod preview;
mod progress;
mod results;
mod retry;
pub(super) mod rules;
mod screen;
mod send;
mod set;
mod test_send;

/// One page of the API.
const LISTED: u32 = 50;

/// Number of batches whose counts a list shows. Each takes a request from the quota of a key.
const COUNTED: usize = 10;

const LIST_COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("name", "/name"),
    ("state", "/state"),
    ("sealed", "/sealed"),
    ("created", "/created_at"),
    ("rows", "/taken"),
    ("messages", "/by_status"),
];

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
    },
    /// Change a draft, or the rules of a batch while it runs.
    Set(Box<set::SetArgs>),
    /// Send the message of one row to up to five people, such as yourself.
    Test(test_send::TestArgs),
    /// Start a draft, such as a retry.
    Start {
        /// Id of the batch.
        #[arg(value_parser = id)]
        id: u64,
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
    },
}

pub async fn run(settings: &Settings, args: SharedArgs<BatchAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        BatchAction::Send(args) => return send::send(&client, *args, json).await,
        BatchAction::List => {
            let mut batches = client.list("/batches", &[], LISTED).await?;
            for batch in batches
                .as_array_mut()
                .filter(|_| !json)
                .into_iter()
                .flatten()
                .take(COUNTED)
            {
                if let Ok(whole) = read(&client, batch["id"].as_u64().unwrap_or_default()).await {
                    *batch = whole;
                }
            }
            output::print_table(&batches, &LIST_COLUMNS, json)?;
        }
        BatchAction::Show { id, follow: true } => progress::follow(&client, id, json).await?,
        BatchAction::Show { id, .. } => screen::print(&read(&client, id).await?, json)?,
        BatchAction::Start { id } => run_action(&client, id, "start", json).await?,
        BatchAction::Set(args) => set::run(&client, *args, json).await?,
        BatchAction::Test(args) => test_send::run(&client, args, json).await?,
        BatchAction::Retry(args) => retry::run(&client, args, json).await?,
        BatchAction::Pause { id } => run_action(&client, id, "pause", json).await?,
        BatchAction::Resume { id } => run_action(&client, id, "resume", json).await?,
        BatchAction::Cancel { id } => run_action(&client, id, "cancel", json).await?,
        BatchAction::Report {
            id,
            file,
            refused,
            status,
            excel,
        } => {
            let name = if refused { "refused.csv" } else { "report.csv" };
            let format = excel.then(|| "format=excel".to_owned());
            let status = status.map(|status| format!("status={}", encoded(&status)));
            let query: Vec<_> = format.into_iter().chain(status).collect();
            let path = format!("/batches/{id}/{name}?{}", query.join("&"));
            download(&client, &path, file.as_deref(), Readers::Anybody).await?;
        }
    }
    Ok(())
}

/// Returns a batch as the node describes it.
async fn read(client: &Client, id: u64) -> Result<Value, RequestError> {
    let path = format!("/batches/{id}");
    let mut answer = client.call_shared(Method::GET, &path, None).await?;
    Ok(answer["data"].take())
}

/// Sends an action, such as `pause`. Returns the whole response.
async fn post(client: &Client, id: u64, verb: &str) -> Result<Value, RequestError> {
    let path = format!("/batches/{id}/{verb}");
    client.call_shared(Method::POST, &path, None).await
}

async fn run_action(client: &Client, id: u64, verb: &str, json: bool) -> Result<()> {
    let answer = post(client, id, verb).await?;
    output::warnings(&answer);
    screen::print(&answer["data"], json)?;
    Ok(())
}

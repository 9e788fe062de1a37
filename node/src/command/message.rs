//! `zajil message`: sends single messages, shows their status and votes, and changes them.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::inbound::{GetMessageVotes, OptionVotes};
use zajil_contract::sends::{DeleteMessage, EditMessage, MessageEdit, SentShort};

use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::client::Client;
use crate::input;
use crate::output::{self, Column, shown};

mod list;
mod replies;
mod send;
mod status;

const SENT: &[Column<SentShort>] = &[
    ("message", |sent| shown(&sent.message_id)),
    ("status", |sent| shown(&sent.status)),
    ("recipient", |sent| shown(&sent.recipient)),
    ("instance", |sent| shown(&sent.instance.name)),
];

const VOTES: &[Column<OptionVotes>] = &[
    ("option", |option| shown(&option.name)),
    ("votes", |option| shown(&option.count)),
];

/// Subcommands of `zajil message`.
#[derive(Debug, Subcommand)]
pub enum MessageAction {
    /// Send a text message, a file or an approved template.
    Send(Box<send::SendArgs>),
    /// Show the status of a message.
    Status {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// List messages, newest first.
    List(list::ListArgs),
    /// List what people have written to you, newest first.
    Replies(replies::RepliesArgs),
    /// Replace a text that a linked phone has sent in the last 15 minutes.
    Edit {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
        /// The new text. `-` reads it from standard input.
        content: String,
    },
    /// Delete a message of a linked phone for everyone.
    Delete {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Count the votes of a poll.
    Votes {
        /// Id of the poll.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Cancel a message that is not being sent yet.
    Cancel {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
    },
}

pub async fn run(settings: &Settings, args: SharedArgs<MessageAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        MessageAction::Send(args) => send::run(&client, *args, json).await?,
        MessageAction::Status { id } => status::show(&client, id, json).await?,
        MessageAction::List(args) => list::run(&client, args, json).await?,
        MessageAction::Replies(args) => replies::run(&client, args, json).await?,
        MessageAction::Edit { id, content } => {
            let body = MessageEdit::fields().content(input::text(content)?);
            let sent = client.call(EditMessage::call(id, body)).await?;
            output::print_record(&sent, SENT, json)?;
        }
        MessageAction::Delete { id } => {
            let sent = client.call(DeleteMessage::call(id)).await?;
            output::print_record(&sent, SENT, json)?;
        }
        MessageAction::Votes { id } => {
            let votes = client.call(GetMessageVotes::call(id)).await?;
            output::print_reply(&votes, json, |votes| output::table(&votes.options, VOTES))?;
        }
        MessageAction::Cancel { id } => status::cancel(&client, id, json).await?,
    }
    Ok(())
}

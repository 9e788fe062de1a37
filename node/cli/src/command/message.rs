//! `zajil message`: sends single messages, shows their status and votes, and changes them.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::inbound::{GetMessageVotes, OptionVotes};
use zajil_contract::sends::{DeleteMessage, EditMessage, MessageEdit, SentShort};
use zajil_tasks::boxed;

use super::{SharedArgs, connect_with_key, examples, id};
use crate::client::Client;
use crate::input;
use crate::output::{self, Column, columns};
use crate::settings::Settings;

mod list;
mod replies;
mod send;
mod status;

const SENT: &[Column<SentShort>] = columns! { |sent|
    "message" => sent.message_id,
    "status" => sent.status,
    "recipient" => sent.recipient,
    "number" => sent.instance.name,
};

const VOTES: &[Column<OptionVotes>] = columns! { |option|
    "option" => option.name,
    "votes" => option.count,
};

/// Subcommands of `zajil message`.
#[derive(Debug, Subcommand)]
pub enum MessageAction {
    /// Send a text, a file or a template to one recipient.
    #[command(after_help = examples(&[
        r#"zajil message send --number shop +966501234567 "Your order has shipped""#,
        "zajil message send --number shop +966501234567 --template order_update --parameter 1=4711",
        r#"zajil message send --number shop +966501234567 "Your invoice" --media invoice.pdf"#,
    ]))]
    Send(Box<send::SendArgs>),
    /// Show the status of a message, and why it is waiting or has failed.
    #[command(after_help = examples(&["zajil message show 417295023104"]))]
    #[command(name = "show")]
    Status {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// List the messages that you have sent, newest first.
    #[command(after_help = examples(&[
        "zajil message list --status failed --since 2h",
        "zajil message list --recipient +966501234567",
    ]))]
    List(list::ListArgs),
    /// List the messages that people have sent to you, newest first.
    #[command(after_help = examples(&["zajil message replies --number shop --since 2h"]))]
    Replies(replies::RepliesArgs),
    /// Change the text of a message that a linked phone has sent in the last 15 minutes.
    Edit {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
        /// The new text. `-` reads it from standard input.
        content: String,
    },
    /// Delete a message that a linked phone has sent, also from the recipient's phone.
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
    /// Cancel a message that is still waiting to be sent.
    #[command(after_help = examples(&["zajil message cancel 417295023104"]))]
    Cancel {
        /// Id of the message.
        #[arg(value_parser = id)]
        id: u64,
    },
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<MessageAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        MessageAction::Send(args) => send::run(&client, *args, json).await,
        MessageAction::Status { id } => status::show(&client, id, json).await,
        MessageAction::List(args) => list::run(&client, args, json).await,
        MessageAction::Replies(args) => replies::run(&client, args, json).await,
        MessageAction::Edit { id, content } => {
            let body = MessageEdit::fields().content(input::text(content)?);
            let sent = client.call(EditMessage::call(id, body)).await?;
            output::print_record(&sent, SENT, json)
        }
        MessageAction::Delete { id } => {
            let sent = client.call(DeleteMessage::call(id)).await?;
            output::print_record(&sent, SENT, json)
        }
        MessageAction::Votes { id } => {
            let votes = client.call(GetMessageVotes::call(id)).await?;
            output::print_reply(&votes, json, |votes| output::table(&votes.options, VOTES))
        }
        MessageAction::Cancel { id } => status::cancel(&client, id, json).await,
    }
}

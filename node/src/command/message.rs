//! `zajil message`: sends single messages, shows their status and votes, and changes them.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use serde_json::json;

use super::instance::pair;
use super::media::choice::{Choice, KINDS};
use super::{SharedArgs, connect_with_key, explain_instances, id};
use crate::cli::Settings;
use crate::input;
use crate::output::{self, Column};

mod list;
mod replies;

const SENT: [Column; 4] = [
    ("message", "/message_id"),
    ("status", "/status"),
    ("recipient", "/recipient"),
    ("instance", "/instance/name"),
];

const VOTES: [Column; 2] = [("option", "/name"), ("votes", "/count")];

const STATUS: [Column; 20] = [
    ("message", "/message_id"),
    ("status", "/status"),
    ("recipient", "/recipient"),
    ("sent", "/sent_at"),
    ("delivered", "/delivered_at"),
    ("read", "/read_at"),
    ("failed", "/failed_at"),
    ("waiting for", "/waiting_for"),
    ("because", "/waiting_detail"),
    ("to do", "/waiting_remedy"),
    ("held back", "/held_back"),
    ("next attempt", "/next_attempt_at"),
    ("error", "/error/code"),
    ("because", "/error/message"),
    ("WhatsApp code", "/error/channel_code"),
    ("WhatsApp says", "/error/detail"),
    ("trace id", "/error/trace_id"),
    ("to do", "/error/remedy"),
    ("message key", "/message_key/id"),
    ("WhatsApp id", "/channel_message_id"),
];

/// Fields of a message that its status lacks, or has only in part.
const DETAILS: [&str; 6] = [
    "waiting_for",
    "waiting_detail",
    "waiting_remedy",
    "next_attempt_at",
    "error",
    "channel_message_id",
];

/// Subcommands of `zajil message`.
#[derive(Debug, Subcommand)]
pub enum MessageAction {
    /// Send a text message, a file or an approved template.
    Send {
        /// Instance that sends the message, by id or name.
        #[arg(long)]
        instance: String,
        /// Phone number of the recipient, such as +966501234567, or the id of a group.
        recipient: String,
        /// Text of the message, or caption of the file. `-` reads it from standard input.
        #[arg(required_unless_present_any = ["media", "channel_template"])]
        content: Option<String>,
        /// File to send: a path, `-` for standard input, the id of a stored file, or a URL.
        #[arg(long, value_name = "FILE|ID|URL")]
        media: Option<String>,
        /// How WhatsApp shows the file [default: by its content].
        #[arg(long, value_name = "TYPE", requires = "media", value_parser = KINDS)]
        media_type: Option<String>,
        /// Country of a phone number without a country code, such as SA [default: that of the
        /// account].
        #[arg(long)]
        country: Option<String>,
        /// Name of a template that WhatsApp approved. --media fills its header.
        #[arg(long, value_name = "NAME", conflicts_with_all = ["content", "link_preview"])]
        channel_template: Option<String>,
        /// Language of the approved template, if it has several.
        #[arg(long, requires = "channel_template")]
        language: Option<String>,
        /// Parameter of the approved template, such as 1=Monday. Can be repeated.
        #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "channel_template", value_parser = pair)]
        parameters: Vec<(String, String)>,
        /// Show a preview of the first link in the text.
        #[arg(long, conflicts_with = "media")]
        link_preview: bool,
        /// Send with high priority.
        #[arg(long)]
        high: bool,
        /// Earliest time to send the message (RFC 3339).
        #[arg(long, value_name = "TIME")]
        send_at: Option<String>,
        /// Your reference for the message.
        #[arg(long)]
        client_ref: Option<String>,
    },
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
        MessageAction::Send {
            instance,
            recipient,
            content,
            media,
            media_type,
            country,
            channel_template,
            language,
            parameters,
            link_preview,
            high,
            send_at,
            client_ref,
        } => {
            input::ensure_one_stdin(&[content.as_deref(), media.as_deref()])?;
            let content = content.map(input::text).transpose()?;
            let mut body = json!({
                "instance": instance,
                "recipient": recipient,
                "country": country,
                "priority": if high { "high" } else { "normal" },
                "send_at": send_at,
                "client_ref": client_ref,
            });
            let path = match media {
                media if channel_template.is_some() => {
                    let mut parameters = BTreeMap::from_iter(parameters);
                    if let Some(media) = media {
                        let id =
                            Choice::new(&client, &media, None).await?.fields["media_id"].as_u64();
                        parameters
                            .insert("header".to_owned(), id.map_or(media, |id| id.to_string()));
                    }
                    body["name"] = json!(channel_template);
                    body["language"] = json!(language);
                    body["parameters"] = json!(parameters);
                    "/messages/send-template"
                }
                None => {
                    body["content"] = json!(content);
                    body["link_preview"] = json!(link_preview.then_some(true));
                    "/messages/send"
                }
                Some(media) => {
                    let choice = Choice::new(&client, &media, media_type.as_deref()).await?;
                    for (name, value) in choice.fields.as_object().into_iter().flatten() {
                        body[name] = value.clone();
                    }
                    body["caption"] = json!(content);
                    "/messages/send-media"
                }
            };
            let answer = client.call_shared(Method::POST, path, Some(body)).await;
            let answer =
                answer.map_err(|error| explain_instances(error, "instance", "--instance"))?;
            output::print_record(&answer["data"], &SENT, json)?;
        }
        MessageAction::Status { id } => {
            let path = format!("/messages/{id}/status");
            let mut answer = client.call_shared(Method::GET, &path, None).await?;
            // Some fields come from another route. An API key that may only send messages cannot
            // call that route. If the call fails, leave these fields out.
            let path = format!("/messages/{id}");
            if let Ok(message) = client.call_shared(Method::GET, &path, None).await {
                for name in DETAILS {
                    answer["data"][name] = message["data"][name].clone();
                }
            }
            output::print_record(&answer["data"], &STATUS, json)?;
        }
        MessageAction::List(args) => list::run(&client, args, json).await?,
        MessageAction::Replies(args) => replies::run(&client, args, json).await?,
        MessageAction::Edit { id, content } => {
            let (path, body) = (
                format!("/messages/{id}/edit"),
                json!({ "content": input::text(content)? }),
            );
            let answer = client.call_shared(Method::POST, &path, Some(body)).await?;
            output::print_record(&answer["data"], &SENT, json)?;
        }
        MessageAction::Delete { id } => {
            let path = format!("/messages/{id}/delete");
            let answer = client.call_shared(Method::POST, &path, None).await?;
            output::print_record(&answer["data"], &SENT, json)?;
        }
        MessageAction::Votes { id } => {
            let path = format!("/messages/{id}/votes");
            let answer = client.call_shared(Method::GET, &path, None).await?;
            let votes = &answer["data"];
            output::print_table(if json { votes } else { &votes["options"] }, &VOTES, json)?;
        }
        MessageAction::Cancel { id } => {
            let path = format!("/messages/{id}/cancel");
            let answer = client.call_shared(Method::POST, &path, None).await?;
            output::print_record(&answer["data"], &STATUS, json)?;
        }
    }
    Ok(())
}

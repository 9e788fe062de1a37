//! `zajil person`: shows, exports or erases the data of one person.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use http::Method;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::download::{Readers, download};
use super::{SharedArgs, connect_with_key};
use crate::cli::Settings;
use crate::client::{Client, encoded};
use crate::input;
use crate::output::{self, Column};

/// Maximum number of messages in a response.
const PAGE: usize = 200;

/// Delay from which a reply is shown with the time of its writing. That has only whole seconds, so
/// a quick answer would seem to come before its question.
const LATE: SignedDuration = SignedDuration::from_secs(5);

const MESSAGE_COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("time", "/time"),
    ("direction", "/direction"),
    ("instance", "/instance/name"),
    ("status", "/status"),
    ("type", "/message_type"),
    ("content", "/content"),
];

const ERASED: [Column; 7] = [
    ("erased", "/erased_at"),
    ("messages to them", "/outbound"),
    ("cancelled", "/cancelled"),
    ("messages from them", "/inbound"),
    ("contacts", "/contacts"),
    ("opted out", "/opted_out"),
    ("not confirmed", "/missing"),
];

/// Subcommands of `zajil person`.
#[derive(Debug, Subcommand)]
pub enum PersonAction {
    /// Show a person's opt-outs, open reply windows and latest messages, in the order of time.
    Show {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// Maximum number of messages.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Write all that the account holds about a person, as JSON.
    Export {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// File to create, or `-` for standard output [default: -].
        file: Option<PathBuf>,
    },
    /// Cancel a person's waiting messages, and remove their data. Their opt-out stays.
    Erase {
        /// The person.
        #[command(flatten)]
        person: Person,
        /// In a terminal, do not ask first.
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Args, Debug)]
pub struct Person {
    /// Phone number in any notation, or user id.
    pub address: String,
    /// Country of a phone number without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub country: Option<String>,
}

impl Person {
    /// Further parameters can be appended.
    pub(super) fn path(&self, route: &str) -> String {
        let country = self
            .country
            .as_ref()
            .map(|it| format!("country={}&", encoded(it)));
        format!(
            "/people/{}{route}?{}",
            encoded(&self.address),
            country.unwrap_or_default()
        )
    }
}

pub async fn run(settings: &Settings, args: SharedArgs<PersonAction>) -> Result<()> {
    let (client, json) = (
        connect_with_key(settings, &args.target, args.access)?,
        args.target.json,
    );
    match args.action {
        PersonAction::Show { person, limit } => {
            let person = read(&client, &person.path(""), limit as usize).await?;
            if json {
                output::print_json(&person)?;
            } else {
                output::print(&describe(&person))?;
            }
        }
        PersonAction::Export { person, file } => {
            download(
                &client,
                &person.path("/export"),
                file.as_deref(),
                Readers::Owner,
            )
            .await?
        }
        PersonAction::Erase { person, yes } => {
            let question = format!("Erase {}? This cannot be undone.", person.address);
            ensure!(
                yes || json || !input::has_person() || input::confirm(&question)?,
                "nothing was erased"
            );
            let answer = client
                .call_shared(Method::DELETE, &person.path(""), None)
                .await?;
            output::print_record(&answer["data"], &ERASED, json)?;
            if answer["data"]["opted_out"] == false && !json {
                output::warning(
                    "new messages reach this person, unless you run `zajil suppression add`",
                );
            }
        }
    }
    Ok(())
}

/// Returns the person with up to `limit` messages.
async fn read(client: &Client, path: &str, limit: usize) -> Result<Value> {
    let (mut messages, mut cursor) = (Vec::new(), String::new());
    loop {
        let per_page = PAGE.min(limit - messages.len());
        let path = format!("{path}per_page={per_page}{cursor}");
        let mut person = client.call_shared(Method::GET, &path, None).await?["data"].take();
        messages.extend(items(&person["messages"]).iter().cloned());
        match person["next_cursor"].as_str() {
            Some(next) if messages.len() < limit => cursor = format!("&cursor={}", encoded(next)),
            _ => {
                person["messages"] = messages.into();
                return Ok(person);
            }
        }
    }
}

fn describe(person: &Value) -> String {
    let text = output::format_value;
    let opt_out = |entry: &Value| {
        let (scope, source) = (text(entry, "/scope"), text(entry, "/source"));
        format!("{scope}, by {source} at {}", text(entry, "/created_at"))
    };
    let window = |window: &Value| {
        let until = text(window, "/open_until");
        format!("{} until {until}", text(window, "/instance/name"))
    };
    let joined = |texts: Vec<String>| Some(texts.join("; ")).filter(|all| !all.is_empty());
    let opt_outs = joined(items(&person["opt_outs"]).iter().map(opt_out).collect());
    let windows = joined(items(&person["windows"]).iter().map(window).collect());
    let oldest_first = by_time(items(&person["messages"]));
    let messages = match oldest_first.len() {
        0 => "no messages\n".to_owned(),
        _ => output::table(&oldest_first, &MESSAGE_COLUMNS),
    };
    format!(
        "addresses  {}\nopted out  {}\nwindow     {}\n\n{messages}",
        text(person, "/addresses"),
        opt_outs.as_deref().unwrap_or("no"),
        windows.as_deref().unwrap_or("closed"),
    )
}

/// Sorts messages by the time at which they were written, because a reply may have arrived late.
fn by_time(newest_first: &[Value]) -> Vec<Value> {
    let mut messages: Vec<_> = newest_first.iter().rev().cloned().collect();
    for message in &mut messages {
        let time = |name: &str| message[name].as_str()?.parse::<Timestamp>().ok();
        let times = time("written_at").zip(time("created_at"));
        let is_late =
            times.is_some_and(|(written, arrived)| arrived.duration_since(written) > LATE);
        message["time"] = message[if is_late { "written_at" } else { "created_at" }].clone();
    }
    messages.sort_by(|one, other| one["time"].as_str().cmp(&other["time"].as_str()));
    messages
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn conversation_is_shown_in_order_and_as_plain_text() {
        let person = json!({
            "addresses": ["+966501234567", "SA.1"],
            "opt_outs": [{"scope": "all", "source": "reply", "created_at": "noon"}],
            "windows": [],
            "messages": [{"id": 2, "content": "\u{1b}[31mSTOP\n"}, {"id": 1, "content": "Hello"}],
        });

        let shown = describe(&person);

        let head =
            "addresses  +966501234567, SA.1\nopted out  all, by reply at noon\nwindow     closed";
        assert!(shown.starts_with(head), "{shown}");
        assert!(shown.find("Hello").unwrap() < shown.find("\\u{1b}[31mSTOP\\n").unwrap());
    }

    #[test]
    fn late_reply_has_its_place_by_the_time_of_writing() {
        let at = |time: &str| format!("2027-01-15T{time}Z");
        let newest_first = [
            json!({"id": 1, "created_at": at("12:00:09.0"), "written_at": at("10:00:00.0")}),
            json!({"id": 3, "created_at": at("12:00:00.9"), "written_at": at("12:00:00.0")}),
            json!({"id": 2, "created_at": at("12:00:00.1"), "written_at": null}),
        ];

        let sorted = by_time(&newest_first);

        assert!(sorted.iter().map(|one| &one["id"]).eq(&[1, 2, 3]));
        assert_eq!(sorted[0]["time"], at("10:00:00.0"));
    }
}

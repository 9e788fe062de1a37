//! `zajil person`: shows the messages, reply windows and opt-outs of one person.

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{SharedArgs, connect_with_key};
use crate::cli::Settings;
use crate::client::{Client, encoded};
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

/// Subcommands of `zajil person`.
#[derive(Debug, Subcommand)]
pub enum PersonAction {
    /// Show a person's opt-outs, open reply windows and latest messages, in the order of time.
    Show {
        /// Phone number in any notation, or user id.
        address: String,
        /// Country of a phone number without a country code, such as SA [default: that of the
        /// account].
        #[arg(long)]
        country: Option<String>,
        /// Maximum number of messages.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
}

pub async fn run(settings: &Settings, args: SharedArgs<PersonAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let PersonAction::Show {
        address,
        country,
        limit,
    } = args.action;
    let country = country.map(|country| format!("country={}&", encoded(&country)));
    let path = format!(
        "/people/{}?{}",
        encoded(&address),
        country.unwrap_or_default()
    );
    let person = read(&client, &path, limit as usize).await?;
    if args.target.json {
        return Ok(output::print_json(&person)?);
    }
    Ok(output::print(&describe(&person))?)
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

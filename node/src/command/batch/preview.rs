//! `zajil batch send --dry-run`: shows how a list is read and what would be sent. Sends nothing.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use zajil_model::time::Clock;

use super::results;
use super::send::{self, SendArgs};
use crate::client::Client;
use crate::clock::SystemClock;
use crate::command::explain_instances;
use crate::command::list_file::HiddenRows;
use crate::input::{name, open};
use crate::output::{self, Column};

/// Maximum size of a list in bytes: the node accepts forms of up to 64 MiB.
const MAX_LIST: u64 = 63 << 20;

const LIST: [Column; 10] = [
    ("format", "/format"),
    ("encoding", "/encoding"),
    ("separator", "/delimiter"),
    ("worksheet", "/worksheet"),
    ("columns", "/columns"),
    ("phone numbers", "/recipient_column"),
    ("because", "/recipient_column_reason"),
    ("rows", "/rows"),
    ("hidden", "/hidden"),
    ("counts", "/counts"),
];

/// Uploads the list, which the node does not store, and prints the preview.
pub(super) async fn show(client: &Client, file: &Path, args: &SendArgs, json: bool) -> Result<()> {
    let media = send::choose_media(client, args).await?;
    let preview = fetch(client, file, args, &send::request(args, media.as_ref())).await;
    if let Some(media) = media {
        media.discard(client).await?;
    }
    if json {
        Ok(output::print_json(&preview?)?)
    } else {
        print(preview?)
    }
}

pub(super) async fn fetch(
    client: &Client,
    path: &Path,
    args: &SendArgs,
    batch: &Value,
) -> Result<Value> {
    let file = name(path);
    let mut list = Vec::new();
    let read = open(path)?.take(MAX_LIST + 1).read_to_end(&mut list);
    read.with_context(|| format!("cannot read {file}"))?;
    ensure!(
        list.len() as u64 <= MAX_LIST,
        "{file} is larger than {} MiB: try the preview with its first rows",
        MAX_LIST >> 20
    );
    let worksheet = args.worksheet.clone().unwrap_or_default();
    let hidden_rows = match args.hidden_rows {
        HiddenRows::Skip => "skip",
        HiddenRows::Include => "include",
    };
    let batch = batch.to_string();
    let boundary = format!("zajil-{:032x}", rand::random::<u128>());
    let fields = [
        ("batch", batch.as_bytes()),
        ("worksheet", worksheet.as_bytes()),
        ("hidden_rows", hidden_rows.as_bytes()),
        ("file", list.as_slice()),
    ];
    let kind = format!("multipart/form-data; boundary={boundary}");
    let body = form(&boundary, &fields).into();
    let answer = client.upload("/batches/preview", &kind, body).await;
    let mut answer = answer.map_err(|error| explain_instances(error, "instances", "--instance"))?;
    output::warnings(&answer);
    Ok(answer["data"].take())
}

pub(super) fn print(mut preview: Value) -> Result<()> {
    if preview["delimiter"] == "\t" {
        preview["delimiter"] = json!("tab");
    }
    output::print_record(&preview, &LIST, false)?;
    output::print(&rows(&preview))?;
    for paragraph in results::paragraphs(&preview, SystemClock::new().now()) {
        output::print(&format!("\n{paragraph}"))?;
    }
    Ok(())
}

fn form(boundary: &str, fields: &[(&str, &[u8])]) -> Vec<u8> {
    let mut body = Vec::new();
    for (name, value) in fields {
        let head =
            format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n");
        body.extend_from_slice(head.as_bytes());
        body.extend_from_slice(value);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(format!("--{boundary}--\r\n").as_bytes());
    body
}

/// Formats the first messages and the rows that would be refused.
fn rows(preview: &Value) -> String {
    let sample = |sample: &Value| {
        let [to, message] = ["/recipient", "/text"].map(|at| output::format_value(sample, at));
        format!("\nTo {to}:\n{message}\n")
    };
    let samples = preview["samples"].as_array().into_iter().flatten();
    let mut text: String = samples.map(sample).collect();
    let refused = send::refusals(preview["refused"].as_array().map_or(&[], Vec::as_slice));
    if !refused.is_empty() {
        text.push_str(&format!("\nRows that would be refused:\n{refused}"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preview_shows_messages_and_refusals() {
        let preview = json!({
            "samples": [{"row": 0, "recipient": "+966501234567", "text": "Hi Sara"}],
            "refused": [{"row": 1, "line": 3, "errors": {"recipient": ["It is too short."]}}],
        });

        let expected = "\nTo +966501234567:\nHi Sara\n\nRows that would be refused:\n  \
                        It is too short.\n    line 3\n";
        assert_eq!(rows(&preview), expected);
    }

    #[test]
    fn form_has_a_part_for_each_field() {
        let form = form("x", &[("file", b"phone\n")]);

        let expected =
            "--x\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\nphone\n\r\n--x--\r\n";
        assert_eq!(String::from_utf8(form).unwrap(), expected);
    }
}

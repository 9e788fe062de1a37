//! `zajil campaign send --dry-run`: shows how a list is read and what would be sent. Sends nothing.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use zajil_client::Reply;
use zajil_contract::batches::{
    AudiencePreviewRequest, NewBatch, Preview, PreviewBatch, PreviewBatchAudience, PreviewLanguage,
    Sample,
};
use zajil_contract::route::Fields;
use zajil_contract::words;

use super::refusals::Refusals;
use super::results;
use super::send::{self, SendArgs};
use crate::client::{Client, NodeClient};
use crate::command::explain_instances;
use crate::command::list_file::HiddenRows;
use crate::command::template::stop_buttons;
use crate::input::{name, open};
use crate::output::{self, Column, columns, shown, shown_time};

/// Maximum size of a list in bytes: the node accepts forms of up to 64 MiB.
const MAX_LIST: u64 = 63 << 20;

const LIST: &[Column<Preview>] = columns! { |preview|
    "format" => preview.format,
    "encoding" => preview.encoding,
    "separator" => match preview.delimiter {
        Some('\t') => "tab".to_owned(),
        other => shown(&other),
    },
    "worksheet" => preview.worksheet,
    "columns" => preview.columns,
    "phone numbers" => preview.recipient_column,
    "because" => preview.recipient_column_reason,
    "rows" => preview.rows,
    "hidden" => preview.hidden,
    "counts" => {
        let mut counts = preview.counts.clone();
        counts.suppressed = counts.opted_out();
        counts
    },
    "answers" => {
        let columns = preview.answer_columns.iter();
        let columns = columns.map(|it| format!("{} ({})", shown(&it.column), shown(&it.values)));
        Vec::from_iter(columns).join("; ")
    },
    "capped" => preview.capped,
    "done by" => shown_time(preview.eta),
    "would expire" => preview.expiring,
    "opt-out buttons" => stop_buttons::describe(preview.stop_buttons.as_deref()),
};

/// Prints the preview of the list or the audience. The node stores nothing.
pub(super) async fn show(client: &NodeClient, args: &SendArgs, json: bool) -> Result<()> {
    let preview = of_command(client, args).await?;
    output::warnings(&preview);
    output::print_reply(&preview, json, text)
}

pub(super) async fn of_command(client: &NodeClient, args: &SendArgs) -> Result<Reply<Preview>> {
    let excluded = args.audience.excluded(client).await?;
    let media = send::choose_media(client, args).await?;
    let preview = fetch(client, args, send::request(args, &media, excluded)).await;
    media.discard(client).await?;
    preview
}

pub(super) async fn fetch(
    client: &NodeClient,
    args: &SendArgs,
    batch: Fields<NewBatch>,
) -> Result<Reply<Preview>> {
    let preview = match &args.file {
        Some(path) => {
            let (kind, body) = file_form(path, args, batch)?;
            client
                .upload(PreviewBatch::call(), &kind, body.into())
                .await
        }
        None => {
            let audience = args.audience.taken(client).await?;
            let body = AudiencePreviewRequest::fields()
                .batch(batch)
                .audience(audience);
            client.call(PreviewBatchAudience::call(body)).await
        }
    };
    preview.map_err(|error| explain_instances(error, "instances"))
}

/// Returns the media type and the body of the request.
fn file_form(path: &Path, args: &SendArgs, batch: Fields<NewBatch>) -> Result<(String, Vec<u8>)> {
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
        HiddenRows::Skip => words::HiddenRows::Skip,
        HiddenRows::Include => words::HiddenRows::Include,
    };
    let batch = batch.into_json();
    let boundary = format!("zajil-{:032x}", rand::random::<u128>());
    let fields = [
        ("batch", batch.as_bytes()),
        ("worksheet", worksheet.as_bytes()),
        ("hidden_rows", hidden_rows.as_str().as_bytes()),
        ("file", list.as_slice()),
    ];
    let kind = format!("multipart/form-data; boundary={boundary}");
    Ok((kind, form(&boundary, &fields)))
}

pub(super) fn text(preview: &Preview) -> String {
    let refused = Refusals::of(&preview.refusals, &preview.refused);
    let list = output::record(preview, LIST) + &rows(&preview.samples, refused);
    let mut paragraphs = vec![list];
    paragraphs.extend(preview.languages.iter().map(language));
    paragraphs.extend(results::zones(&preview.time_zones, false));
    paragraphs.extend(preview.cost.as_ref().and_then(results::cost));
    paragraphs.join("\n")
}

fn language(language: &PreviewLanguage) -> String {
    let mut text = format!(
        "Messages in {}: {}\n",
        shown(&language.language),
        language.rows
    );
    if language.fallback_rows > 0 {
        let values = language
            .fallback_values
            .iter()
            .map(|one| match one.value.as_str() {
                "" => format!("{} empty", one.rows),
                _ => format!("{} \"{}\"", one.rows, shown(&one.value)),
            });
        let values = Vec::from_iter(values).join(", ");
        text += &format!("  As the fallback: {} ({values})\n", language.fallback_rows);
    }
    let sample = message(&language.sample).replace('\n', "\n    ");
    format!("{text}  For example:\n    {sample}\n")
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
fn rows(samples: &[Sample], refused: Refusals) -> String {
    let mut text = String::new();
    for same in samples.chunk_by(|one, next| message(one) == message(next)) {
        let recipients: Vec<_> = same.iter().map(|sample| shown(&sample.recipient)).collect();
        let message = message(&same[0]);
        text.push_str(&format!("\nTo {}:\n{message}\n", recipients.join(", ")));
    }
    let refused = refused.text();
    if !refused.is_empty() {
        text.push_str(&format!("\nRows that would be refused:\n{refused}"));
    }
    text
}

/// Formats a message in the order in which it is shown: files, text and buttons.
fn message(sample: &Sample) -> String {
    let files = sample.files.iter().map(|file| {
        let source = file.link.as_ref().or(file.stored.as_ref());
        format!("[{}] {}", shown(&file.kind), shown(&source))
    });
    let text = output::escaped_lines(&sample.text.replace("\r\n", "\n"));
    let buttons = sample.buttons.iter();
    let buttons = buttons.map(|it| format!("[{}] {}", shown(&it.label), shown(&it.link)));
    Vec::from_iter(files.chain([text]).chain(buttons)).join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn preview_shows_messages_and_refusals() {
        let message = sample(json!({"row": 0, "recipient": "+966501234567", "text": "Hi Sara"}));
        let refused = json!({"row": 1, "line": 3, "errors": {"recipient": ["It is too short."]}});
        let counted = sample(json!({"rows": 1, "first": refused}));

        let expected = "\nTo +966501234567:\nHi Sara\n\nRows that would be refused:\n  \
                        It is too short.\n    line 3\n";
        assert_eq!(rows(&[message], Refusals::of(&[counted], &[])), expected);
    }

    #[test]
    fn same_text_is_shown_once_with_its_line_breaks() {
        let to = |recipient| {
            sample(json!({"row": 0, "recipient": recipient, "text": "Hi\n\nSale\u{1b}"}))
        };

        let text = rows(
            &[to("+966501234567"), to("+966501234568")],
            Refusals::default(),
        );

        assert_eq!(
            text,
            "\nTo +966501234567, +966501234568:\nHi\n\nSale\\u{1b}\n"
        );
    }

    #[test]
    fn messages_with_other_links_are_shown_apart() {
        let to = |order: u32| {
            sample(json!({
                "row": 0, "recipient": "+966501234567", "text": "Hi",
                "files": [{"kind": "image", "link": "https://shop.example/a.jpg"}],
                "buttons": [{"label": "Track", "link": format!("https://shop.example/o/{order}")}],
            }))
        };

        let text = rows(&[to(1), to(2)], Refusals::default());

        let second = "\nTo +966501234567:\n[image] https://shop.example/a.jpg\nHi\n\
                      [Track] https://shop.example/o/2\n";
        assert!(text.ends_with(second), "{text}");
    }

    #[test]
    fn form_has_a_part_for_each_field() {
        let form = form("x", &[("file", b"phone\n")]);

        let expected =
            "--x\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\nphone\n\r\n--x--\r\n";
        assert_eq!(String::from_utf8(form).unwrap(), expected);
    }
}

//! `zajil batch send`: creates a batch, uploads its rows, starts, seals and follows it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use http::Method;
use serde_json::{Map, Value, json};
use zajil_lists::{ListOptions, NATIONAL_NUMBERS, empty_values_warning};

use super::{auto_pause, post, preview, progress, read, screen};
use crate::client::Client;
use crate::command::instance::pair;
use crate::command::list_file::upload::upload_block;
use crate::command::list_file::{HiddenRows, RecipientFile};
use crate::command::media::choice::{Choice, KINDS};
use crate::command::{duration, explain_instances};
use crate::progress::Progress;
use crate::{input, output};

/// Number of refused rows to print: enough to see what is wrong with a file.
const SHOWN_REFUSALS: usize = 5;

/// Options of `zajil batch send`.
#[derive(Args, Debug)]
pub struct SendArgs {
    /// List of recipients, or `-` for standard input.
    pub file: PathBuf,
    /// Column with the phone numbers [default: found by its name].
    #[arg(long, value_name = "NAME")]
    pub column: Option<String>,
    /// Worksheet to read. Required if several have phone numbers.
    #[arg(long, value_name = "NAME")]
    pub worksheet: Option<String>,
    /// Hidden and filtered rows of a workbook. With --resume, choose the same as before.
    #[arg(long, value_name = "CHOICE", default_value = "skip")]
    pub hidden_rows: HiddenRows,
    /// Instances that send, by id or name. A recipient always gets messages from the same one.
    #[arg(long, required_unless_present = "resume", num_args = 1.., value_name = "NAME")]
    pub instance: Vec<String>,
    /// Message text, or `-` for standard input. `{{column}}` inserts the value from the recipient's
    /// row.
    #[arg(long, conflicts_with = "template")]
    pub content: Option<String>,
    /// File for all recipients: a path, `-` for standard input, the id of a stored file, or a URL.
    /// The text becomes its caption. With --channel-template, it fills the header.
    #[arg(long, value_name = "FILE|ID|URL")]
    pub media: Option<String>,
    /// How WhatsApp shows the file [default: by its content].
    #[arg(long, value_name = "TYPE", requires = "media", value_parser = KINDS)]
    pub media_type: Option<String>,
    /// Id of a template to use instead of --content.
    #[arg(long, value_name = "ID")]
    pub template: Option<u64>,
    /// Name of a template that WhatsApp approved, to use instead of --content.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["content", "template"])]
    pub channel_template: Option<String>,
    /// Language of the approved template, if it has several.
    #[arg(long, requires = "channel_template")]
    pub language: Option<String>,
    /// Parameter of the approved template, such as 1=Monday or 1={{name}}. Can be repeated.
    #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "channel_template",
          value_parser = pair)]
    pub parameters: Vec<(String, String)>,
    /// Send spaces instead of line breaks in cells, which approved templates do not allow.
    #[arg(long, requires = "channel_template")]
    pub replace_line_breaks: bool,
    /// Country of phone numbers without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub country: Option<String>,
    /// Name of the batch [default: the name of the file].
    #[arg(long)]
    pub name: Option<String>,
    /// Time to live of each message, counted from the start of the batch [default: 7d].
    #[arg(long, value_parser = duration, value_name = "TIME")]
    pub ttl: Option<Duration>,
    /// Send a message for every row, even if a phone number occurs several times.
    #[arg(long)]
    pub keep_duplicates: bool,
    /// Your own rules for pausing, such as failed=25%,limited=50%,opt-out=2%,restriction. Every batch
    /// pauses when nearly all rows fail for one reason.
    #[arg(long, value_name = "RULES", value_parser = auto_pause::parse, conflicts_with = "resume")]
    pub auto_pause: Option<Map<String, Value>>,
    /// Resume the interrupted upload of this batch.
    #[arg(long, value_name = "ID", conflicts_with_all = ["instance", "content", "media", "template", "channel_template", "ttl", "country"])]
    pub resume: Option<u64>,
    /// Show how the file is read and what would be sent. Sends nothing.
    #[arg(long, conflicts_with = "resume")]
    pub dry_run: bool,
    /// Return when the batch is uploaded and started. The node continues to send.
    #[arg(long)]
    pub no_follow: bool,
}

pub(super) async fn send(client: &Client, mut args: SendArgs, json: bool) -> Result<()> {
    let inputs = [
        args.file.to_str(),
        args.content.as_deref(),
        args.media.as_deref(),
    ];
    input::ensure_one_stdin(&inputs)?;
    args.content = args.content.map(input::text).transpose()?;
    if args.dry_run {
        return preview::show(client, args, json).await;
    }
    let follow = !args.no_follow;
    let includes_hidden = args.hidden_rows == HiddenRows::Include;
    let existing = match args.resume {
        Some(id) => Some(read(client, id).await?),
        None => None,
    };
    let (rows, path) = open(&args, existing.as_ref()).await?;
    let id = match args.resume {
        Some(id) => id,
        None => create(client, args).await?,
    };
    let batch = match existing {
        Some(batch) => batch,
        None => {
            // Without the option, the rows would have other numbers.
            let option = if includes_hidden {
                " --hidden-rows include"
            } else {
                ""
            };
            eprintln!(
                "created batch {id}; to resume an interrupted upload: zajil batch send FILE{option} --resume {id}"
            );
            read(client, id).await?
        }
    };
    let refusals = upload(client, &format!("/batches/{id}/{path}"), rows).await?;
    let uploaded = read(client, id).await?;
    print_refused_rows(id, &uploaded, &refusals);
    ensure!(
        uploaded["taken"].as_u64() != Some(0),
        "no row can be sent: batch {id} was not started"
    );
    if batch["state"] == "draft" {
        output::warnings(&post(client, id, "start").await?);
    }
    if batch["sealed"] != true {
        post(client, id, "seal").await?;
    }
    if follow {
        return progress::follow(client, id, json).await;
    }
    Ok(screen::print(&read(client, id).await?, json)?)
}

/// Opens the list, and skips the rows that the batch already has. Also returns the route for the
/// upload, relative to the batch.
async fn open(args: &SendArgs, batch: Option<&Value>) -> Result<(RecipientFile, &'static str)> {
    let stored = batch.and_then(|batch| batch["recipient_column"].as_str());
    let options = ListOptions {
        recipient_column: args.column.as_deref().or(stored).map(str::to_owned),
        worksheet: args.worksheet.clone(),
        includes_hidden_rows: args.hidden_rows == HiddenRows::Include,
    };
    // In the uploaded rows, the column with the phone numbers is always called `recipient`. Its
    // name in the file may be different.
    let path = match options.recipient_column {
        Some(_) => "recipients?recipient_column=recipient&from_row=",
        None => "recipients?from_row=",
    };
    let stored_rows = batch.and_then(|batch| batch["rows_received"].as_u64());
    let rows = RecipientFile::open(&args.file, options, stored_rows.unwrap_or(0)).await?;
    Ok((rows, path))
}

/// Returns the media file of the batch. Uploads it if necessary.
pub(super) async fn choose_media(client: &Client, args: &SendArgs) -> Result<Option<Choice>> {
    match &args.media {
        Some(media) => {
            let choice = Choice::new(client, media, args.media_type.as_deref());
            choice.await.map(Some)
        }
        None => Ok(None),
    }
}

/// Returns the body of the request that creates the batch.
pub(super) fn request(args: SendArgs, media: Option<&Choice>) -> Value {
    let file_name = || match args.file.file_stem() {
        Some(name) if name != "-" => name.to_string_lossy().into_owned(),
        _ => "standard input".to_owned(),
    };
    let parameters: BTreeMap<_, _> = args.parameters.into_iter().collect();
    let template = args.channel_template.map(|name| {
        json!({
            "name": name,
            "language": args.language,
            "parameters": parameters,
            "replace_line_breaks": args.replace_line_breaks.then_some(true),
        })
    });
    json!({
        "channel_template": template,
        "name": args.name.clone().unwrap_or_else(file_name),
        "instances": args.instance,
        "content": args.content,
        "media": media.map(|media| &media.fields),
        "template_id": args.template,
        "ttl": args.ttl.map(|time| time.as_secs()),
        "country": args.country,
        "auto_pause": args.auto_pause,
        "recipient_column": args.column,
        "duplicates": if args.keep_duplicates { "keep" } else { "skip" },
    })
}

async fn create(client: &Client, args: SendArgs) -> Result<u64> {
    let media = choose_media(client, &args).await?;
    let body = Some(request(args, media.as_ref()));
    let answer = client.call_shared(Method::POST, "/batches", body).await;
    let answer = answer.map_err(|error| explain_instances(error, "instances", "--instance"))?;
    answer["data"]["id"]
        .as_u64()
        .context("the node returned no batch id")
}

fn print_refused_rows(id: u64, batch: &Value, first: &[Value]) {
    let [refused, rows] = ["refused", "rows_received"].map(|name| batch[name].as_u64());
    let (Some(refused @ 1..), Some(rows)) = (refused, rows) else {
        return;
    };
    eprintln!("warning: {refused} of {rows} rows are refused:");
    eprint!("{}", first.iter().map(refusal).collect::<String>());
    eprintln!("All of them: zajil batch report {id} --refused");
}

/// Formats the reasons why a row was refused, one line each.
pub(super) fn refusal(row: &Value) -> String {
    let line = match &row["line"] {
        Value::Null => format!("row {} (counted from 0)", row["row"]),
        line => format!("line {line}"),
    };
    let faults = row["errors"].as_object().into_iter().flatten();
    faults
        .map(|(_, faults)| format!("  {line}: {}\n", output::format_value(faults, "")))
        .collect()
}

/// Uploads the remaining rows. Returns the first refused ones.
async fn upload(client: &Client, path: &str, mut rows: RecipientFile) -> Result<Vec<Value>> {
    let (mut refusals, mut empty_values) = (Vec::new(), BTreeMap::<String, u64>::new());
    let mut countries = None;
    let mut progress = Progress::new(None, "rows uploaded");
    while let Some(block) = rows.block().await? {
        let uploaded = upload_block(client, &format!("{path}{}", block.first), &block).await;
        let mut uploaded =
            uploaded.with_context(|| format!("cannot upload the rows from {} on", block.first))?;
        if let Value::Array(more) = uploaded["data"]["first_refusals"].take() {
            let room = SHOWN_REFUSALS.saturating_sub(refusals.len());
            refusals.extend(more.into_iter().take(room));
        }
        let warnings = uploaded["warnings"].as_array().into_iter().flatten();
        let found = warnings
            .filter_map(Value::as_str)
            .find(|it| it.starts_with(NATIONAL_NUMBERS));
        countries = countries.or(found.map(str::to_owned));
        let empty = uploaded["data"]["empty_values"].as_object();
        for (column, count) in empty.into_iter().flatten() {
            *empty_values.entry(column.clone()).or_default() += count.as_u64().unwrap_or(0);
        }
        progress.set(block.first + block.rows, "");
    }
    progress.finish();
    rows.print_warnings();
    countries.inspect(|warning| output::warning(warning));
    for (column, count) in empty_values {
        output::warning(&empty_values_warning(&column, count));
    }
    Ok(refusals)
}

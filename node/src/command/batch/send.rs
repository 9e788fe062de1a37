//! `zajil batch send`: creates a batch, uploads its rows, starts, seals and follows it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use http::Method;
use serde_json::{Value, json};
use zajil_lists::{ListOptions, NATIONAL_NUMBERS, empty_values_warning};

use super::rules::{RuleOptions, TimeOptions};
use super::{audience, confirm, post, preview, progress, read, screen};
use crate::client::{Client, with_options};
use crate::command::contact::group;
use crate::command::instance::pair;
use crate::command::list_file::upload::upload_block;
use crate::command::list_file::{HiddenRows, RecipientFile};
use crate::command::media::choice::{Choice, KINDS};
use crate::command::{duration, explain_instances};
use crate::exit::{Failure, UsageError};
use crate::progress::Progress;
use crate::{input, output};

/// Number of refused rows to print: enough to see what is wrong with a file.
pub(super) const SHOWN_REFUSALS: usize = 5;

/// Options of `zajil batch send`.
#[derive(Args, Debug)]
pub struct SendArgs {
    /// List of recipients, or `-` for standard input.
    #[arg(required_unless_present = "group")]
    pub file: Option<PathBuf>,
    /// Send to this group of contacts instead of a file. It has the columns `name` and `label`.
    #[arg(long, value_name = "NAME|ID", allow_negative_numbers = true, conflicts_with_all = ["file", "dry_run"])]
    pub group: Option<String>,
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
    /// JSON file with the parameters in Meta's format, such as cards. Its strings may have {{column}}.
    #[arg(long, value_name = "FILE", requires = "channel_template", conflicts_with = "parameters", value_parser = input::named_json_file())]
    pub components: Option<Value>,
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
    /// Start and end.
    #[command(flatten)]
    pub times: TimeOptions,
    /// Rules.
    #[command(flatten)]
    pub rules: RuleOptions,
    /// Take no rules from the account.
    #[arg(long)]
    pub no_account_rules: bool,
    /// Upload the list, but do not start the batch. Test it, change it, and start it later.
    #[arg(long, conflicts_with = "start_at")]
    pub draft: bool,
    /// In a terminal, do not ask before sending 100 messages or more.
    #[arg(long, short)]
    pub yes: bool,
    /// Resume the interrupted upload of this batch.
    #[arg(long, value_name = "ID", conflicts_with_all = ["instance", "content", "media", "template", "channel_template", "ttl", "country", "RuleOptions", "end_at", "no_account_rules"])]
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
        args.file.as_deref().and_then(Path::to_str),
        args.content.as_deref(),
        args.media.as_deref(),
    ];
    input::ensure_one_stdin(&inputs)?;
    args.content = args.content.map(input::text).transpose()?;
    ensure!(
        args.no_account_rules || !args.rules.fields().values().any(Value::is_null),
        UsageError("to send without the rules of the account, use --no-account-rules".to_owned())
    );
    if let Some(file) = args.file.as_deref().filter(|_| args.dry_run) {
        return preview::show(client, file, &args, json).await;
    }
    let (id, request) = Box::pin(fill(client, &args)).await?;
    let batch = read(client, id).await?;
    ensure!(
        batch["taken"].as_u64() != Some(0),
        "no row can be sent: batch {id} was not started"
    );
    let is_due = batch["state"] == "draft" && !args.draft && batch["start_at"].is_null();
    let is_wanted =
        !is_due || confirm::is_wanted(client, &args, (request.as_ref(), &batch), json).await?;
    if is_due && is_wanted {
        start(client, id, &args.times).await?;
    }
    if batch["sealed"] != true {
        let sealed = post(client, id, "seal").await?;
        if args.draft {
            output::warnings(&sealed);
        }
    }
    ensure!(
        is_wanted,
        "nothing was sent: `zajil batch start {id}` sends the draft, `zajil batch cancel {id}` ends it"
    );
    let batch = read(client, id).await?;
    if args.no_follow || batch["state"] == "draft" {
        return Ok(screen::print(&batch, json)?);
    }
    progress::follow(client, id, json).await
}

/// Creates the batch unless it exists, and adds its rows. Also returns the request that created it.
async fn fill(client: &Client, args: &SendArgs) -> Result<(u64, Option<Value>)> {
    let existing = match args.resume {
        Some(id) => Some(read(client, id).await?),
        None => None,
    };
    let list = match &args.file {
        Some(file) => Some(open(file, args, existing.as_ref()).await?),
        None => None,
    };
    let group = group::find(client, args.group.as_deref()).await?;
    let (id, request) = match args.resume {
        Some(id) => (id, None),
        None => {
            let request = request(args, choose_media(client, args).await?.as_ref());
            (create(client, args, request.clone()).await?, Some(request))
        }
    };
    let refusals = match list {
        Some((rows, path)) => {
            let uploaded = upload(client, &format!("/batches/{id}/{path}"), rows).await;
            // A list that does not fit the text leaves no empty draft behind.
            let is_refused = uploaded
                .as_ref()
                .is_err_and(|it| Failure::of(it) == Failure::Refused);
            if is_refused && request.is_some() && read(client, id).await?["rows_received"] == 0 {
                post(client, id, "cancel").await?;
                eprintln!("cancelled the empty batch {id}");
            }
            uploaded?
        }
        None => audience::copy(client, id, group.context("name a file or a group")?).await?,
    };
    print_refused_rows(id, &read(client, id).await?, &refusals);
    Ok((id, request))
}

async fn start(client: &Client, id: u64, times: &TimeOptions) -> Result<()> {
    let answer = match &times.start_at {
        Some(at @ Value::String(_)) => {
            let body = Some(json!({ "start_at": at }));
            let scheduled = client
                .call_shared(Method::PATCH, &format!("/batches/{id}"), body)
                .await;
            scheduled.with_context(|| {
                format!("the batch stays a draft; try zajil batch set {id} --start-at TIME")
            })?
        }
        _ => post(client, id, "start").await?,
    };
    output::warnings(&answer);
    Ok(())
}

/// Opens the list, and skips the rows that the batch already has. Also returns the route for the
/// upload, relative to the batch.
async fn open(
    file: &Path,
    args: &SendArgs,
    batch: Option<&Value>,
) -> Result<(RecipientFile, &'static str)> {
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
    let rows = RecipientFile::open(file, options, stored_rows.unwrap_or(0)).await?;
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
pub(super) fn request(args: &SendArgs, media: Option<&Choice>) -> Value {
    let file_name = || match args.file.as_deref().and_then(Path::file_stem) {
        Some(name) if name != "-" => name.to_string_lossy().into_owned(),
        _ => args.group.as_deref().unwrap_or("standard input").to_owned(),
    };
    let parameters: BTreeMap<_, _> = args.parameters.iter().cloned().collect();
    let template = args.channel_template.as_ref().map(|name| {
        json!({
            "name": name,
            "language": args.language,
            "parameters": parameters,
            "components": args.components,
            "replace_line_breaks": args.replace_line_breaks.then_some(true),
        })
    });
    let mut body = json!({
        "channel_template": template,
        "name": args.name.clone().unwrap_or_else(file_name),
        "instances": args.instance,
        "content": args.content,
        "media": media.map(|media| &media.fields),
        "template_id": args.template,
        "ttl": args.ttl.map(|time| time.as_secs()),
        "country": args.country,
        "account_rules": args.no_account_rules.then_some(false),
        "recipient_column": args.column,
        "duplicates": if args.keep_duplicates { "keep" } else { "skip" },
    });
    for (name, value) in args.rules.fields().into_iter().chain(args.times.fields()) {
        body[name] = value;
    }
    body
}

async fn create(client: &Client, args: &SendArgs, mut body: Value) -> Result<u64> {
    // The batch is scheduled when it has all its rows, and its sender has agreed.
    let start_at = body["start_at"].take();
    let answer = client
        .call_shared(Method::POST, "/batches", Some(body))
        .await;
    let answer = answer.map_err(|error| explain_instances(error, "instances", "--instance"))?;
    let batch = &answer["data"];
    let id = batch["id"]
        .as_u64()
        .context("the node returned no batch id")?;
    let mut rules = args.rules.fields().into_iter().chain(args.times.fields());
    if let Some((rule, _)) = rules.find(|(rule, _)| batch.get(rule).is_none()) {
        bail!("the node is too old for {rule}, so batch {id} stays empty: upgrade the node");
    }
    // Without these options, the rows would have other numbers, or be sent at once.
    let options = [
        Some(
            if args.file.is_some() {
                "FILE"
            } else {
                "--group GROUP"
            }
            .to_owned(),
        ),
        (args.hidden_rows == HiddenRows::Include).then(|| "--hidden-rows include".to_owned()),
        args.draft.then(|| "--draft".to_owned()),
        start_at.as_str().map(|at| format!("--start-at {at}")),
    ];
    let options = options.into_iter().flatten().collect::<Vec<_>>().join(" ");
    eprintln!(
        "created batch {id}; to resume an interrupted upload: zajil batch send {options} --resume {id}"
    );
    Ok(id)
}

fn print_refused_rows(id: u64, batch: &Value, first: &[Value]) {
    let [refused, rows] = ["refused", "rows_received"].map(|name| batch[name].as_u64());
    let (Some(refused @ 1..), Some(rows)) = (refused, rows) else {
        return;
    };
    eprintln!("warning: {refused} of {rows} rows are refused:");
    eprint!("{}", refusals(first));
    eprintln!("All of them: zajil batch report {id} --refused");
}

/// Formats each reason for refusals once, with the lines and phone numbers of its rows.
pub(super) fn refusals(rows: &[Value]) -> String {
    let mut causes: Vec<(String, Vec<String>)> = Vec::new();
    for row in rows {
        let mut place = match &row["line"] {
            Value::Null => format!("row {} (counted from 0)", row["row"]),
            line => format!("line {line}"),
        };
        let value = output::format_value(row, "/recipient");
        if !value.is_empty() {
            place.push_str(&format!(" ({value})"));
        }
        for (_, faults) in row["errors"].as_object().into_iter().flatten() {
            let cause = with_options(&output::format_value(faults, ""));
            match causes.iter_mut().find(|(known, _)| *known == cause) {
                Some((_, places)) => places.push(place.clone()),
                None => causes.push((cause, vec![place.clone()])),
            }
        }
    }
    causes
        .iter()
        .map(|(cause, places)| format!("  {cause}\n    {}\n", places.join(", ")))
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

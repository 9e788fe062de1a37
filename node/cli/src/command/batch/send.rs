//! `zajil campaign send`: describes a campaign to an audience in one request, or uploads a file to a
//! new batch and starts that. It then follows the campaign.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::Value;
use zajil_contract::batches::{
    Audience, BatchChange, BatchDetail, CancelBatch, CreateBatch, GetBatch, NewBatch, SealBatch,
    UpdateBatch,
};
use zajil_contract::channel_templates::BatchTemplate;
use zajil_contract::route::Fields;
use zajil_contract::words::{BatchState, Duplicates};

use super::attempts::Scope;
use super::audience::AudienceOptions;
use super::rules::{RuleOptions, TimeOptions};
use super::translations::{Files, TranslationOptions};
use super::upload::ListUpload;
use super::{audience, confirm, preview, progress, screen};
use crate::client::{Client, NodeClient};
use crate::command::filter::{FilterArgs, date_question};
use crate::command::instance::pair;
use crate::command::list_file::HiddenRows;
use crate::command::media::choice::{Choice, KINDS};
use crate::command::template::choice::TemplateChoice;
use crate::command::{duration, explain_instances, given, lookup};
use crate::exit::{Failure, UsageError};
use crate::{input, output};

/// The options that take the place of a file.
const AUDIENCE_OPTIONS: [&str; 3] = ["group", "all_contacts", "from_batch"];

/// Options of `zajil campaign send`.
#[derive(Args, Debug)]
pub struct SendArgs {
    /// File with the list of recipients, or `-` for standard input.
    #[arg(required_unless_present_any = AUDIENCE_OPTIONS, conflicts_with_all = AUDIENCE_OPTIONS)]
    pub file: Option<PathBuf>,
    /// Contacts and earlier campaigns.
    #[command(flatten)]
    pub audience: AudienceOptions,
    /// Column that contains the phone numbers [default: the column with a usual name, such as
    /// phone].
    #[arg(long, value_name = "NAME")]
    pub column: Option<String>,
    /// Worksheet to read. Required if several worksheets contain phone numbers.
    #[arg(long, value_name = "NAME")]
    pub worksheet: Option<String>,
    /// Whether to send to the hidden and filtered rows of a workbook. With --resume, give the same
    /// value as in the first command.
    #[arg(long, value_name = "CHOICE", default_value = "skip")]
    pub hidden_rows: HiddenRows,
    /// The filter.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Names or ids of the numbers that send the campaign. If you give several, Zajil divides the
    /// recipients among them, and a given recipient always hears from the same one.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    #[arg(required_unless_present = "resume", num_args = 1..)]
    pub instance: Vec<String>,
    /// Message text, or `-` for standard input. `{{column}}` inserts the value from the recipient's
    /// row.
    #[arg(long, conflicts_with = "template")]
    pub content: Option<String>,
    /// File to send to all recipients: a path, `-` for standard input, the id of an uploaded file,
    /// or a URL. The text becomes the file's caption. With a template, the file goes into the
    /// template's header.
    #[arg(long, value_name = "FILE|ID|URL")]
    pub media: Option<String>,
    /// How WhatsApp shows the file [default: chosen from the file's content].
    #[arg(long, value_name = "TYPE", requires = "media", value_parser = KINDS)]
    pub media_type: Option<String>,
    /// Template or saved text to send.
    #[command(flatten)]
    pub template: TemplateChoice,
    /// Language of the template, such as en_US. Required if the template exists in several
    /// languages.
    #[arg(long, requires = "template")]
    pub language: Option<String>,
    /// Column that chooses the template's translation for each row, with values such as ar, Arabic
    /// or en-GB. Rows without a translation get --language.
    #[arg(long, value_name = "COLUMN", requires = "template")]
    pub language_column: Option<String>,
    /// Value for a variable of the template, such as 1=Monday, or 1={{name}} to use a column of the
    /// list. Can be repeated.
    #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "template",
          value_parser = pair)]
    pub parameters: Vec<(String, String)>,
    /// Values and files of the other languages.
    #[command(flatten)]
    pub translations: TranslationOptions,
    /// JSON file with the template's parameters in Meta's format, for example for the cards of a
    /// carousel. Its strings can contain {{column}}.
    #[arg(long, value_name = "FILE", requires = "template", conflicts_with = "parameters", value_parser = input::named_json_file())]
    pub components: Option<Value>,
    /// Replace line breaks in the list's cells with spaces. Meta does not allow line breaks in the
    /// parameters of a template.
    #[arg(long, requires = "template")]
    pub replace_line_breaks: bool,
    /// Country to assume for phone numbers without a country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    pub country: Option<String>,
    /// Language for formatting the amounts and dates that Zajil inserts from a workbook into
    /// messages, such as pt-BR. If a cell's format in the workbook specifies a language, Zajil uses
    /// that language instead [default: the account's --list-language, or else English].
    #[arg(long, value_name = "LANGUAGE", conflicts_with = "resume")]
    pub list_language: Option<String>,
    /// Name of the campaign [default: the name of the file].
    #[arg(long)]
    pub name: Option<String>,
    /// Time limit for sending, counted from the campaign's start. Messages that have not been sent
    /// within this time expire [default: a limit of 7d].
    #[arg(long, value_parser = duration, value_name = "TIME")]
    pub ttl: Option<Duration>,
    /// Send a message for every row, even if a phone number occurs several times.
    #[arg(long)]
    pub keep_duplicates: bool,
    /// With --keep-duplicates, still skip a row if an earlier row sends exactly the same message to
    /// the same recipient.
    #[arg(long, requires = "keep_duplicates", conflicts_with = "resume")]
    pub skip_identical: bool,
    /// Whether the campaign's text is marketing or a service message, such as a delivery update. A
    /// person who has opted out of marketing, but not of all messages, still gets service messages.
    /// If you send a template, Zajil takes the purpose from the template's category instead
    /// [default: a text counts as marketing].
    #[arg(long, value_parser = ["marketing", "service"], conflicts_with = "resume")]
    pub purpose: Option<String>,
    /// Start and end.
    #[command(flatten)]
    pub times: TimeOptions,
    /// Rules.
    #[command(flatten)]
    pub rules: RuleOptions,
    /// Retry the marketing messages that Meta declines (131049 and 131066), 24 hours after the
    /// campaign has finished and at most twice. This may cost more.
    #[arg(long, conflicts_with = "resume")]
    pub retry_declined: bool,
    /// Do not apply the account's default rules for campaigns, such as its sending hours.
    #[arg(long)]
    pub no_account_rules: bool,
    /// Upload the list, but do not start the campaign. You can then test it, change it and start it
    /// later.
    #[arg(long, conflicts_with = "start_at")]
    pub draft: bool,
    /// Do not ask for confirmation. Without this option, the command asks if it runs on a terminal
    /// and is about to send 100 messages or more.
    #[arg(long, short)]
    pub yes: bool,
    /// Continue the interrupted upload of this campaign.
    #[arg(long, value_name = "NAME|ID", conflicts_with_all = ["instance", "content", "media", "template", "ttl", "country", "RuleOptions", "end_at", "no_account_rules", "exclude_group", "exclude_batch", "only", "date_order", "audience_mode", "max_people"])]
    pub resume: Option<String>,
    /// Show how Zajil reads the file and what it would send, without sending anything.
    #[arg(long, conflicts_with = "resume")]
    pub dry_run: bool,
    /// Exit as soon as the campaign has started, instead of showing its progress. The node
    /// continues to send.
    #[arg(long)]
    pub no_follow: bool,
}

pub(super) async fn send(client: &NodeClient, mut args: SendArgs, json: bool) -> Result<()> {
    args.template.refuse_for_saved_text(&[
        ("--language", args.language.is_some()),
        ("--language-column", args.language_column.is_some()),
        ("--parameter", !args.parameters.is_empty()),
        ("--use-samples", args.translations.use_samples),
        ("--components", args.components.is_some()),
        ("--replace-line-breaks", args.replace_line_breaks),
    ])?;
    let inputs = [
        args.file.as_deref().and_then(Path::to_str),
        args.content.as_deref(),
        args.media.as_deref(),
    ];
    input::ensure_one_stdin(&inputs)?;
    args.content = args.content.map(input::text).transpose()?;
    ensure!(
        args.no_account_rules || !args.rules.removes_a_rule(),
        UsageError("to send without the rules of the account, use --no-account-rules".to_owned())
    );
    if args.dry_run {
        while let Err(error) = preview::show(client, &args, json).await {
            args.filter.ask_date_order(error)?;
        }
        return Ok(());
    }
    // A preview finds the question before a batch exists. A pipe cannot be read twice.
    if args.filter.may_ask()
        && args.resume.is_none()
        && args.file.as_deref().is_none_or(Path::is_file)
        && let Err(error) = Box::pin(preview::of_command(client, &args)).await
        && date_question(&error).is_some()
    {
        args.filter.ask_date_order(error)?;
    }
    let (id, request, has_start) = loop {
        match Box::pin(fill(client, &args, json)).await {
            Err(error) if args.resume.is_none() => args.filter.ask_date_order(error)?,
            filled => break filled?,
        }
    };
    let detail = client.call(GetBatch::call(id)).await?.data;
    ensure!(
        detail.taken > 0,
        "no row can be sent: campaign {id} has no recipients"
    );
    let batch = &detail.batch;
    // Somebody else has withdrawn a start that the engine had and did not refuse.
    let is_withdrawn = has_start && batch.start_refusal.is_none();
    let is_due = batch.state == BatchState::Draft
        && !args.draft
        && batch.start_at.is_none()
        && !is_withdrawn;
    let is_wanted = !is_due || confirm::is_wanted(client, &args, request, &detail, json).await?;
    if is_due && is_wanted {
        start(client, id, &args.times).await?;
    }
    if !batch.sealed {
        let sealed = client.call(SealBatch::call(id)).await?;
        if args.draft {
            output::warnings(&sealed);
        }
    }
    ensure!(
        is_wanted,
        "nothing was sent. Start the draft with `zajil campaign start {id}`, or discard it with \
         `zajil campaign cancel {id}`"
    );
    client
        .changes
        .continue_with(format!("zajil campaign show {id}"));
    let reply = if args.no_follow {
        client.call(GetBatch::call(id)).await?
    } else {
        progress::read(client, id).await?
    };
    if args.no_follow || reply.data.batch.state == BatchState::Draft {
        return output::print_reply(&reply, json, screen::text);
    }
    progress::follow(client, id, Scope::Retries, json).await
}

/// Creates the batch unless it exists, and adds its rows. Also returns the request that created it,
/// and whether the engine has got the start with that request.
async fn fill(
    client: &NodeClient,
    args: &SendArgs,
    json: bool,
) -> Result<(u64, Option<Fields<NewBatch>>, bool)> {
    let read = async |id: u64| anyhow::Ok(client.call(GetBatch::call(id)).await?.data);
    let existing = match &args.resume {
        Some(named) => Some(read(lookup::campaign(client, named).await?.first).await?),
        None => None,
    };
    let list = match &args.file {
        Some(file) => Some(ListUpload::open(file, args, existing.as_ref()).await?),
        None => None,
    };
    let taken = args.audience.taken(client).await?;
    let (id, request) = match &existing {
        Some(existing) => (existing.batch.id, None),
        None => {
            let excluded = args.audience.excluded(client).await?;
            let request = request(args, &choose_media(client, args).await?, excluded);
            let created = create(
                client,
                args,
                for_creation(args, &request, taken.as_ref(), json),
            )
            .await?;
            if taken.is_some() {
                let id = created.batch.id;
                audience::watch_copy(client, created)
                    .await?
                    .warn(&read(id).await?);
                return Ok((id, Some(request), starts_unasked(args, json)));
            }
            (created.batch.id, Some(request))
        }
    };
    let added = match list {
        Some(list) => list.upload(client, id).await,
        None => {
            audience::copy(
                client,
                id,
                taken.context("name a file, a group or a campaign, or give --all-contacts")?,
            )
            .await
        }
    };
    // Rows that do not fit the text leave no empty draft behind.
    let is_refused = added
        .as_ref()
        .is_err_and(|error| Failure::of(error) == Failure::Refused);
    if is_refused && request.is_some() && read(id).await?.rows_received == 0 {
        client.call(CancelBatch::call(id)).await?;
        eprintln!("cancelled the empty campaign {id}");
    } else if request.is_some() && added.as_ref().err().and_then(date_question).is_some() {
        client.call(CancelBatch::call(id)).await?;
        eprintln!("cancelled the incomplete campaign {id}");
    }
    added?.warn(&read(id).await?);
    Ok((id, request, false))
}

async fn start(client: &NodeClient, id: u64, times: &TimeOptions) -> Result<()> {
    let reply = match times.start() {
        Some(time) => {
            let call = UpdateBatch::call(id, BatchChange::fields().start_at(time));
            client.call(call).await.with_context(|| {
                format!(
                    "the campaign stays a draft; try zajil campaign update {id} --start-at TIME"
                )
            })?
        }
        None => return super::start::after_upload(client, id).await,
    };
    output::warnings(&reply);
    Ok(())
}

/// Returns the media files of the batch. Uploads them if necessary.
pub(super) async fn choose_media(client: &NodeClient, args: &SendArgs) -> Result<Files> {
    let (media, kind) = (args.media.as_deref(), args.media_type.as_deref());
    args.translations.files(client, media, kind).await
}

/// Returns the body of the request that creates the batch.
pub(super) fn request(
    args: &SendArgs,
    files: &Files,
    excluded: Option<Fields<Audience>>,
) -> Fields<NewBatch> {
    let file_name = || match args.file.as_deref().and_then(Path::file_stem) {
        Some(name) if name != "-" => name.to_string_lossy().into_owned(),
        _ => args
            .audience
            .name()
            .unwrap_or_else(|| "standard input".to_owned()),
    };
    let parameters: BTreeMap<_, _> = args.parameters.iter().cloned().collect();
    let template = args.template.name().map(|name| {
        let template = BatchTemplate::fields()
            .name(name)
            .language(&args.language)
            .given(args.language_column.as_ref(), |body, column| {
                body.language_column(column)
            })
            .parameters(parameters)
            .components(&args.components)
            .replace_line_breaks(args.replace_line_breaks.then_some(true));
        args.translations.apply(template, files)
    });
    let duplicates = if args.keep_duplicates {
        Duplicates::Keep
    } else {
        Duplicates::Skip
    };
    let (rules, times) = (&args.rules, &args.times);
    let body = NewBatch::fields()
        .channel_template(template)
        .name(args.name.clone().unwrap_or_else(file_name))
        .instances(&args.instance)
        .content(&args.content)
        .media(files.main.as_ref().map(Choice::fields))
        .template_id(args.template.saved_text())
        .ttl(args.ttl.map(|time| time.as_secs()))
        .country(&args.country)
        .list_language(&args.list_language)
        .account_rules(args.no_account_rules.then_some(false))
        .recipient_column(&args.column)
        .duplicates(duplicates)
        .only((!args.filter.only.is_empty()).then_some(&args.filter.only));
    given!(
        body,
        skip_identical = args.skip_identical.then_some(true),
        purpose = &args.purpose,
        date_order = &args.filter.date_order,
        exclude = excluded,
        max_people = &args.audience.max_people,
        audience_mode = &args.audience.audience_mode,
        retry_declined = args.retry_declined.then_some(true),
        sending_hours = rules.sending_hours(),
        rate = &rules.rate,
        auto_pause = &rules.auto_pause,
        start_at = &times.start_at,
        end_at = &times.end_at
    )
}

fn starts_unasked(args: &SendArgs, json: bool) -> bool {
    !args.draft && !confirm::may_ask(args, json)
}

/// Leaves the start to a later request while the batch lacks its file, or its sender may be asked.
fn for_creation(
    args: &SendArgs,
    request: &Fields<NewBatch>,
    audience: Option<&Fields<Audience>>,
    json: bool,
) -> Fields<NewBatch> {
    let body = request
        .clone()
        .given(audience, |body, people| body.audience(people));
    match args.times.start() {
        _ if audience.is_none() || !starts_unasked(args, json) => body.start_at(Value::Null),
        Some(_) => body,
        None => body.start_now(true),
    }
}

async fn create(
    client: &NodeClient,
    args: &SendArgs,
    body: Fields<NewBatch>,
) -> Result<BatchDetail> {
    let created = client.call(CreateBatch::call(body)).await;
    let created = created.map_err(|error| explain_instances(error, "instances"))?;
    let id = created.data.batch.id;
    output::warnings(&created);
    if created.data.batch.audience.is_some() {
        eprintln!("created campaign {id}");
        client
            .changes
            .continue_with(format!("zajil campaign show {id}"));
        return Ok(created.data);
    }
    // Without these options, the rows would have other numbers, or be sent at once.
    let options = [
        args.file.as_ref().map(|file| file.display().to_string()),
        args.worksheet
            .as_ref()
            .map(|name| format!("--worksheet={name}")),
        (args.hidden_rows == HiddenRows::Include).then(|| "--hidden-rows=include".to_owned()),
        args.draft.then(|| "--draft".to_owned()),
        args.times.start().map(|at| format!("--start-at={at}")),
    ];
    let options = args.audience.options().chain(options.into_iter().flatten());
    let options = Vec::from_iter(options.map(for_shell)).join(" ");
    let resume = format!("zajil campaign send {options} --resume {id}");
    eprintln!(
        "created campaign {id}; to resume an interrupted upload: {}",
        output::escaped_lines(&resume)
    );
    client.changes.continue_with(resume);
    Ok(created.data)
}

/// Quotes a word unless a shell leaves it as it is.
fn for_shell(word: String) -> String {
    if word
        .chars()
        .all(|it| it.is_alphanumeric() || "-_=:./+".contains(it))
    {
        return word;
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

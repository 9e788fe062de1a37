//! `zajil campaign update`: changes a draft, or the rules of a running batch.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use serde_json::Value;
use zajil_contract::batches::{BatchChange, BatchReplacement, ReplaceBatch, UpdateBatch};
use zajil_contract::channel_templates::BatchTemplate;
use zajil_contract::route::Fields;

use super::audience::AudienceOptions;
use super::rules::{RuleOptions, TimeOptions};
use super::screen;
use super::translations::TranslationOptions;
use crate::client::{Client, NodeClient};
use crate::command::filter::FilterArgs;
use crate::command::instance::pair;
use crate::command::media::choice::Choice;
use crate::command::template::choice::TemplateChoice;
use crate::command::{given, lookup};
use crate::exit::UsageError;
use crate::{input, output};

/// Options of `zajil campaign update`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("text").args(["content", "template"])))]
pub struct SetArgs {
    /// Name or id of the campaign.
    pub campaign: String,
    /// New name.
    #[arg(long)]
    pub name: Option<String>,
    /// New text of a draft, or `-` for standard input.
    #[arg(long)]
    pub content: Option<String>,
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
    /// Value for a variable of the template, such as 1={{name}}. Repeat the option for every
    /// variable.
    #[arg(long = "parameter", value_name = "KEY=VALUE", requires = "template",
          value_parser = pair)]
    pub parameters: Vec<(String, String)>,
    /// Values and files of the other languages.
    #[command(flatten)]
    pub translations: TranslationOptions,
    /// JSON file with the parameters in Meta's format, instead of --parameter.
    #[arg(long, value_name = "FILE", requires = "template", value_parser = input::named_json_file())]
    pub components: Option<Value>,
    /// Replace line breaks in the list's cells with spaces. Meta does not allow line breaks in the
    /// parameters of a template.
    #[arg(long, requires = "template")]
    pub replace_line_breaks: bool,
    /// File to send with the new text or template: a path, the id of an uploaded file, or a URL.
    #[arg(long, value_name = "FILE|ID|URL", requires = "text")]
    pub media: Option<String>,
    /// New people and exclusions of a draft, which replace all that it has.
    #[command(flatten)]
    pub audience: AudienceOptions,
    /// Remove the exclusions of a draft.
    #[arg(long, conflicts_with_all = ["exclude_group", "exclude_batch"])]
    pub no_exclusions: bool,
    /// New filter of a draft, which replaces the one that it has.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Remove the filter of a draft.
    #[arg(long, conflicts_with = "only")]
    pub no_filter: bool,
    /// New start and end.
    #[command(flatten)]
    pub times: TimeOptions,
    /// New rules.
    #[command(flatten)]
    pub rules: RuleOptions,
    /// Retry the marketing messages that Meta declines (131049 and 131066), 24 hours after the
    /// campaign has finished and at most twice. This may cost more.
    #[arg(long)]
    pub retry_declined: bool,
    /// Do not retry declined messages automatically. If the campaign has finished, use
    /// `zajil campaign cancel` instead.
    #[arg(long, conflicts_with = "retry_declined")]
    pub no_retry_declined: bool,
}

pub(super) async fn run(client: &NodeClient, mut args: SetArgs, json: bool) -> Result<()> {
    args.template.refuse_for_saved_text(&[
        ("--language", args.language.is_some()),
        ("--language-column", args.language_column.is_some()),
        ("--parameter", !args.parameters.is_empty()),
        ("--use-samples", args.translations.use_samples),
        ("--components", args.components.is_some()),
        ("--replace-line-breaks", args.replace_line_breaks),
    ])?;
    let campaign = lookup::campaign(client, &args.campaign).await?.current()?;
    let (change, replacement) = (change(&args), Box::pin(replacement(client, &args)).await?);
    ensure!(
        !change.is_empty() || !replacement.is_empty(),
        UsageError("name what to change, such as --rate 600/min".to_owned())
    );
    if replacement.is_empty() {
        return super::show(client, UpdateBatch::call(campaign, change), json).await;
    }
    // The replacement comes first: an earlier start time must not send the old text.
    let replaced = loop {
        let order = args.filter.date_order.as_ref();
        let body = replacement
            .clone()
            .given(order, |body, order| body.date_order(order));
        match client.call(ReplaceBatch::call(campaign, body)).await {
            Ok(replaced) => break replaced,
            Err(error) => args.filter.ask_date_order(error.into())?,
        }
    };
    let id = replaced.data.batch.id;
    eprintln!("campaign {id} replaces campaign {campaign}");
    output::warnings(&replaced);
    if change.is_empty() {
        return output::print_reply(&replaced, json, screen::text);
    }
    let changed = super::show(client, UpdateBatch::call(id, change), json).await;
    changed.with_context(|| format!("set the other options again: zajil campaign update {id}"))
}

fn change(args: &SetArgs) -> Fields<BatchChange> {
    let (rules, times, audience) = (&args.rules, &args.times, &args.audience);
    let retries = (args.retry_declined || args.no_retry_declined).then_some(args.retry_declined);
    given!(
        BatchChange::fields(),
        retry_declined = retries,
        sending_hours = rules.sending_hours(),
        rate = &rules.rate,
        auto_pause = &rules.auto_pause,
        start_at = &times.start_at,
        end_at = &times.end_at,
        max_people = &audience.max_people,
        audience_mode = &audience.audience_mode,
        name = &args.name
    )
}

async fn replacement(client: &NodeClient, args: &SetArgs) -> Result<Fields<BatchReplacement>> {
    let files = args.translations.files(client, args.media.as_deref(), None);
    let files = files.await?;
    let template = args.template.name().map(|name| {
        let template = BatchTemplate::fields()
            .name(name)
            .language(&args.language)
            .given(args.language_column.as_ref(), |body, column| {
                body.language_column(column)
            })
            .parameters(BTreeMap::from_iter(args.parameters.clone()))
            .components(&args.components)
            .replace_line_breaks(args.replace_line_breaks);
        args.translations.apply(template, &files)
    });
    let body = BatchReplacement::fields()
        .content(args.content.clone().map(input::text).transpose()?)
        .template_id(args.template.saved_text())
        .channel_template(template)
        .media(files.main.as_ref().map(Choice::fields))
        .audience(args.audience.taken(client).await?)
        .exclude(args.audience.excluded(client).await?)
        .only((args.no_filter || !args.filter.only.is_empty()).then_some(&args.filter.only))
        .date_order(&args.filter.date_order)
        .without_nulls();
    Ok(
        body.given(args.no_exclusions.then_some(Value::Null), |body, null| {
            body.exclude(null)
        }),
    )
}

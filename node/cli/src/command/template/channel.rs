//! Shows and changes the templates that Meta approves.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use clap::Args;
use serde_json::Value;
use zajil_client::Reply;
use zajil_contract::channel_templates::{
    ChannelTemplateEdit, CreateChannelTemplate, DeleteChannelTemplate, EditChannelTemplate,
    ListChannelTemplates, ListedChannelTemplate, NamedChannelTemplate, NewChannelTemplate,
    SyncChannelTemplates, SyncTemplates, UnpauseChannelTemplate,
};
use zajil_contract::route::{Call, Fields, JsonRoute};
use zajil_contract::words::TemplateCategory;
use zajil_model::channel_templates::ComponentKind::{Body, Footer, Header};
use zajil_model::channel_templates::{Button, Component, TemplateComponents, name_for_meta};

use super::content::{ContentArgs, Removals};
use super::special::SpecialArgs;
use super::stop_buttons;
use crate::client::{Client, NodeClient, entries};
use crate::command::{explain_instances, given};
use crate::exit::{NotFound, UsageError};
use crate::output::{self, Column, columns, shown};

pub(super) const LIST_COLUMNS: &[Column<ListedChannelTemplate>] = columns! { |template|
    "name" => template.name,
    "language" => template.language,
    "category" => template.category,
    "status" => template.status,
    "parameters" => template.parameters,
    "number" => template.instance.name,
    "quality" => template.quality,
    "rejected for" => template.rejection_reason,
};

#[derive(Args, Debug)]
pub struct Named {
    /// Name of the template, such as spring_sale.
    pub(super) name: String,
    /// Name or id of a number in the WhatsApp Business account that owns the template. For an
    /// existing template, it is required only if several numbers have the template.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    pub(super) instance: Option<String>,
    /// Language of the template, such as ar or en_US. For an existing template, it is required only
    /// if the template exists in several languages.
    #[arg(long)]
    language: Option<String>,
}

#[derive(Args, Debug)]
pub struct TemplateArgs {
    #[command(flatten)]
    pub(super) named: Named,
    /// What the template is for. The category decides what Meta charges for a message.
    #[arg(long, value_parser = TemplateCategory::WORDS.to_vec())]
    category: Option<String>,
    /// How many seconds Meta keeps trying to deliver a message, such as 300 for a login code.
    #[arg(long, value_name = "SECONDS", allow_negative_numbers = true)]
    delivery_ttl: Option<i64>,
    /// The most that 1,000 deliveries of a marketing template may cost, in the smallest unit of your
    /// currency at Meta. For 2.5 cents a message, give 2500. `none` removes the maximum.
    #[arg(long, value_name = "AMOUNT", value_parser = max_price)]
    max_price: Option<Value>,
    #[command(flatten)]
    content: ContentArgs,
}

/// Returns the fields of a request for a [`TemplateArgs`]. A new template and an edit have the same.
macro_rules! drafted {
    ($request:ident, $draft:ident) => {
        given!(
            $request::fields()
                .instance($draft.named.instance)
                .name($draft.named.name)
                .language($draft.named.language),
            message_send_ttl_seconds = $draft.delivery_ttl,
            optimization_spec = $draft.max_price,
        )
    };
    ($request:ident, $draft:ident, $content:ident) => {
        drafted!($request, $draft)
            .category($draft.category)
            .examples($content.examples)
            .components($content.parts)
            .given($content.stop_buttons, |body, all| body.stop_buttons(all))
    };
}

pub(super) async fn create(
    client: &NodeClient,
    draft: TemplateArgs,
    special: SpecialArgs,
    json: bool,
) -> Result<()> {
    let error = "a template belongs to the business account of a number: add --number";
    ensure!(draft.named.instance.is_some(), UsageError(error.to_owned()));
    let content = draft
        .content
        .apply(client, TemplateComponents::default())
        .await?;
    let body = special.add_to(drafted!(NewChannelTemplate, draft, content));
    let created = post(client, CreateChannelTemplate::call(body)).await?;
    let name = &created.data.name;
    if name.parse::<u64>().is_ok() {
        output::warning(&format!(
            "commands take {name} for the id of a saved text. To send this template with a \
             command, create it again with a letter in its name"
        ));
    }
    print(&created, json)
}

pub(super) async fn unpause(client: &NodeClient, mut named: Named, json: bool) -> Result<()> {
    named.find_number(client).await?;
    print(
        &post(client, UnpauseChannelTemplate::call(named.body())).await?,
        json,
    )
}

pub(super) async fn delete(client: &NodeClient, mut named: Named, json: bool) -> Result<()> {
    // The user may mean a saved text with the same name, and a deletion at Meta cannot be undone.
    if named.instance.is_none() && super::saved::find(client, &named.name).await?.is_some() {
        let error = "a saved text cannot be deleted. To delete Meta's template, add --number";
        return Err(UsageError(error.to_owned()).into());
    }
    named.find_number(client).await?;
    output::warnings(&post(client, DeleteChannelTemplate::call(named.body())).await?);
    output::print_done(&format!("deleted {}", named.name), json)
}

pub(super) fn print(template: &Reply<ListedChannelTemplate>, json: bool) -> Result<()> {
    output::warnings(template);
    output::print_reply(template, json, text)
}

impl Named {
    /// Without `--number`, selects the only number that has the template.
    pub(super) async fn find_number(&mut self, client: &NodeClient) -> Result<()> {
        if self.instance.is_some() {
            return Ok(());
        }
        let name = &self.name;
        let all = client.call(ListChannelTemplates::call()).await?.data;
        let found = all.into_iter().filter(|template| *template.name == **name);
        let mut numbers = BTreeSet::from_iter(found.map(|template| template.instance.name));
        let valid = name_for_meta(name);
        let advice = if valid == *name || valid.is_empty() {
            "`zajil template sync` fetches the latest ones".to_owned()
        } else {
            format!("names have only a-z, 0-9 and _, so try {valid}")
        };
        ensure!(
            !numbers.is_empty(),
            NotFound(format!("found no template {name}: {advice}"))
        );
        ensure!(
            numbers.len() == 1,
            UsageError(format!(
                "several numbers have {name}. Choose one with --number: {}",
                shown(&numbers)
            ))
        );
        self.instance = numbers.pop_first();
        Ok(())
    }

    fn body(&self) -> Fields<NamedChannelTemplate> {
        NamedChannelTemplate::fields()
            .instance(&self.instance)
            .name(&self.name)
            .language(&self.language)
    }
}

pub(super) async fn edit(
    client: &NodeClient,
    draft: TemplateArgs,
    removals: &Removals,
) -> Result<Reply<ListedChannelTemplate>> {
    let old = find(client, &draft.named).await?.0.components;
    let mut kept = old.clone();
    removals.apply(&mut kept);
    let needs_review =
        kept != old || draft.category.is_some() || !draft.content.leave_unchanged(&old);
    if !needs_review && (draft.max_price.is_some() || draft.delivery_ttl.is_some()) {
        let body = drafted!(ChannelTemplateEdit, draft);
        return post(client, EditChannelTemplate::call(body)).await;
    }
    ensure!(
        needs_review,
        "this changes no part of the template: give an option such as --body. To turn a button \
         into an opt-out button without a review, use `zajil template stop-button create`"
    );
    let content = draft.content.apply(client, kept).await?;
    let keeps_file = content
        .parts
        .find(Header)
        .is_some_and(Component::has_file_handle);
    let body = drafted!(ChannelTemplateEdit, draft, content);
    let edited = post(client, EditChannelTemplate::call(body)).await;
    if edited.is_err() && keeps_file {
        output::warning(
            "if Meta refuses the example file of the header, give a new file with \
        --media",
        );
    }
    edited
}

pub(super) async fn show(client: &NodeClient, named: &Named, json: bool) -> Result<()> {
    let (template, value) = find(client, named).await?;
    if let Some(warning) = template.warning() {
        output::warning(&warning.to_string());
    }
    output::print_either(&value, &text(&template), json)
}

/// Returns a template as WhatsApp has it now, also as the node has sent it.
async fn find(client: &NodeClient, named: &Named) -> Result<(ListedChannelTemplate, Value)> {
    let (name, language) = (&named.name, named.language.as_deref());
    let is_meant = |template: &ListedChannelTemplate| {
        *template.name == **name && language.is_none_or(|code| *template.language == *code)
    };
    let body = SyncTemplates::fields().instance(&named.instance);
    let all = post(client, SyncChannelTemplates::call(body)).await?;
    let mut found = Vec::from_iter(entries(all).filter(|template| is_meant(&template.data)));
    ensure!(
        !found.is_empty(),
        "there is no such template: `zajil template list` shows the templates"
    );
    ensure!(
        found.len() == 1,
        "{name} has several languages: choose one with --language"
    );
    let template = found.remove(0);
    Ok((template.data, template.json))
}

pub(super) async fn post<R: JsonRoute>(
    client: &NodeClient,
    call: Call<R>,
) -> Result<Reply<R::Data>> {
    let reply = client.call(call).await;
    reply.map_err(|error| explain_instances(error, "instance"))
}

fn text(template: &ListedChannelTemplate) -> String {
    let parts = &template.components;
    let mut fields = output::fields(template, LIST_COLUMNS);
    for (title, kind) in [("header", Header), ("text", Body), ("footer", Footer)] {
        fields.push((title, shown(&parts.find(kind).map_or_default(describe))));
    }
    let buttons = Vec::from_iter(parts.buttons().map(describe_button));
    fields.push(("buttons", shown(&buttons.join(" | "))));
    fields.push((
        "opt-out buttons",
        stop_buttons::describe(template.stop_buttons.as_deref()),
    ));
    let max_price = |amount| format!("{amount} for 1,000 deliveries, in cents or the like");
    fields.push(("max price", shown(&template.max_price.map(max_price))));
    fields.push(("becomes", shown(&template.next_category)));
    fields.push(("explanation", shown(&template.rejection_explanation)));
    fields.push(("to do", shown(&template.remedy)));
    output::aligned(&fields)
}

/// Returns Meta's object for a maximum price.
fn max_price(text: &str) -> Result<Value, &'static str> {
    let amount = match text.parse::<u32>() {
        Ok(amount @ 1..) => Some(amount),
        _ if text == "none" => None,
        _ => return Err("give a whole number, such as 2500 for 2.5 cents a message, or `none`"),
    };
    let strategy = amount.map(|_| "LOWEST_COST_WITH_BID_CAP");
    Ok(serde_json::json!({ "bid_strategy": strategy, "bid_amount": amount }))
}

/// Returns the text of a component, or the kind of its file.
fn describe(component: Component<'_>) -> String {
    match (component.text(), component.format()) {
        ("", format) if !format.is_empty() => format!("({})", format.to_lowercase()),
        (text, _) => text.to_owned(),
    }
}

/// Returns a button as `--button` takes it, or its kind if it has no label.
fn describe_button(button: Button<'_>) -> String {
    let mut fields = vec![button.text(), button.url(), button.phone_number()];
    fields.retain(|field| !field.is_empty());
    if fields.is_empty() {
        return format!("({})", button.type_name().to_lowercase());
    }
    fields.join("=")
}

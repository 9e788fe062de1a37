//! What a new draft begins with: the settings of the account, and what its link names.

use std::collections::BTreeMap;

use zajil_contract::accounts::GetAccount;
use zajil_contract::batches::{BatchContent, BatchSummary, Exclusion, GetBatchContent};
use zajil_contract::conversions::TOKEN_IN_BRACES;
use zajil_contract::overview::GetCampaign;

use super::clicks;
use super::files::{FILES_OF, MAIN_FILE, USES_LINKS, file_field};
use super::languages::{LANGUAGE_COLUMN, NO_COLUMN, own_names};
use super::plan::{ALL_CONTACTS, KEPT_LIST, exclusion_prefixes};
use super::{Step, schedule};
use crate::failure::Failure;
use crate::form::Form;
use crate::pages::rules::Rules;
use crate::view::OrEmpty;
use crate::visit::Visit;

pub(super) async fn forms(visit: &Visit, link: &Form) -> Result<BTreeMap<String, String>, Failure> {
    let api = visit.api();
    let account = api.get(GetAccount::call()).await?;
    let mut message = taken(link, &["instance", "template"]);
    let mut people = taken(link, &["group_ids", "batch_id", "outcome", "button"]);
    let mut rules = schedule::copied(&Rules::of_account(&account), false);
    for (name, usual) in [
        ("country", &account.country),
        ("list_language", &account.list_language),
    ] {
        people.set(name, visit.remembered(name).unwrap_or(usual.or_empty()));
    }
    // A follow-up is a duplicate whose audience the link names.
    if let Some(id) = link.optional("copy").or(link.optional("batch_id")) {
        let is_follow_up = !link.has("copy");
        let found = api.get(GetCampaign::call(id)).await?;
        let batch = found.batch.batch;
        let content = api.get(GetBatchContent::call(batch.id)).await?;
        copy_message(&content, &mut message, &mut people);
        rules = schedule::copied(&Rules::of_batch(&batch), batch.retry_declined);
        if is_follow_up {
            let name = visit.translate("Follow-up: {}").replace("{}", &batch.name);
            message.set("name", name);
            people.set("source", "campaign");
            // Contacts change, and whoever has paid since must not be reminded.
            if batch.audience.is_some() {
                copy_filter(&batch, &mut people);
            }
        } else {
            message.set("name", name_of_copy(visit, &batch.name));
            copy_audience(&batch, &content, &mut people);
        }
        // The duplicate of a rehearsal is usually the real campaign, so it gets the usual proposal.
        if is_follow_up || !found.is_simulated {
            take_numbers(&batch, &mut message);
        }
    } else if link.has("group_ids") {
        people.set("source", "groups");
    }
    Ok([
        Step::Message.entry(&message),
        Step::Recipients.entry(&people),
        rules,
    ]
    .into())
}

/// Returns the forms that describe a batch exactly, with its times and the rows of its list.
pub(super) fn of_edited(batch: &BatchSummary, content: &BatchContent) -> BTreeMap<String, String> {
    let (mut message, mut people) = (Form::default(), Form::default());
    copy_message(content, &mut message, &mut people);
    copy_audience(batch, content, &mut people);
    if content.template.is_some() && content.language_column.is_none() {
        people.set(LANGUAGE_COLUMN, NO_COLUMN);
    }
    take_numbers(batch, &mut message);
    message.set("name", &batch.name);
    people.set("country", batch.country.or_empty());
    people.set("list_language", batch.list_language.or_empty());
    if content.list_name.is_some() {
        people.set("source", KEPT_LIST);
    }
    [
        Step::Message.entry(&message),
        Step::Recipients.entry(&people),
        schedule::of_batch(batch),
    ]
    .into()
}

pub(super) fn name_of_copy(visit: &Visit, name: &str) -> String {
    visit.translate("{} (copy)").replace("{}", name)
}

/// Copies the text or the template, with its files, its variables and its language column.
fn copy_message(content: &BatchContent, message: &mut Form, people: &mut Form) {
    message.set("content", &content.content);
    message.set(MAIN_FILE, joined(content.media_id));
    if let Some(name) = &content.template {
        let template = format!("{name} ({})", content.language.or_empty());
        message.set(FILES_OF, &template);
        message.set("template", template);
    }
    if content.parameters.contains_key("header") {
        message.set(USES_LINKS, "on");
    }
    if content.skip_identical {
        people.set("duplicates", "keep");
    }
    people.set(LANGUAGE_COLUMN, content.language_column.or_empty());
    for (name, value) in &content.parameters {
        let link = clicks::without_token(value);
        if link.is_some() {
            people.set(&clicks::field_of(name), "on");
        }
        let (column, text) = column_and_text(link.as_deref().unwrap_or(value));
        people.set(&format!("column.{name}"), column);
        people.set(&format!("parameters.{name}"), text);
    }
    for translation in &content.translations {
        let language = &translation.language;
        message.set(&file_field(language), joined(translation.media_id));
        for (name, value) in &translation.parameters {
            let link = clicks::without_token(value)
                .filter(|link| !link.is_empty() && people.has(&clicks::field_of(name)));
            let (column, text) = column_and_text(link.as_deref().unwrap_or(value));
            let column = match column {
                _ if column == people.text(&format!("column.{name}")) && !text.is_empty() => "",
                "" => NO_COLUMN,
                _ => column,
            };
            let [column_field, text_field] = own_names(language, name);
            people.set(&column_field, column);
            people.set(&text_field, text);
        }
    }
}

/// Splits the value of a variable into its column and its default, either of which may be empty.
fn column_and_text(value: &str) -> (&str, &str) {
    let inner = value
        .strip_prefix("{{")
        .and_then(|rest| rest.strip_suffix("}}"));
    match inner.filter(|inner| !inner.contains("{{") && value != TOKEN_IN_BRACES) {
        Some(inner) => inner.split_once('|').unwrap_or((inner, "")),
        None => ("", value),
    }
}

/// Copies the sources, the filter and the exclusions.
fn copy_audience(batch: &BatchSummary, content: &BatchContent, people: &mut Form) {
    // The definition of the audience, and not its people: a group has changed since, and a list of
    // appointments is out of date.
    match batch
        .audience
        .as_ref()
        .filter(|_| content.list_name.is_none())
    {
        Some(audience) => take_audience(audience, people),
        None => people.set("source", "file"),
    }
    copy_filter(batch, people);
    if let Some(excluded) = &batch.exclude {
        people.set("exclude_group_ids", joined(&excluded.group_ids));
        for (rows, prefix) in excluded.batches.iter().zip(exclusion_prefixes()) {
            people.set(&format!("{prefix}batch_id"), rows.batch_id);
            people.set(&format!("{prefix}outcome"), &rows.outcome);
            people.set(&format!("{prefix}button"), rows.button.or_empty());
        }
    }
}

fn copy_filter(batch: &BatchSummary, people: &mut Form) {
    for condition in &batch.only {
        people.add("only", condition);
    }
    people.set("date_order", joined(&batch.date_order));
}

/// The steps offer either contacts or one earlier campaign. Only the API can combine them.
fn take_audience(audience: &Exclusion, people: &mut Form) {
    if audience.all_contacts {
        people.set("source", ALL_CONTACTS);
    } else if let ([], [rows, ..]) = (&audience.group_ids[..], &audience.batches[..]) {
        people.set("source", "campaign");
        people.set("batch_id", rows.batch_id);
        people.set("outcome", &rows.outcome);
        people.set("button", rows.button.or_empty());
        people.set("again", if rows.again { "on" } else { "" });
    } else {
        people.set("source", "groups");
        people.set("group_ids", joined(&audience.group_ids));
    }
}

/// With the same numbers, people get the message in the same chat.
fn take_numbers(batch: &BatchSummary, message: &mut Form) {
    if let [first, others @ ..] = &batch.instances[..] {
        message.set("instance", &first.name);
        message.set("instances", joined(others.iter().map(|number| number.id)));
    }
}

fn taken(link: &Form, names: &[&str]) -> Form {
    let mut form = Form::default();
    for (name, value) in link.filled(names) {
        form.set(name, value);
    }
    form
}

fn joined(ids: impl IntoIterator<Item = impl ToString>) -> String {
    Vec::from_iter(ids.into_iter().map(|id| id.to_string())).join(",")
}

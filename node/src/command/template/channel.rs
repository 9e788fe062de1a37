//! `zajil template channel`: lists and changes the templates that WhatsApp approves.

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use http::Method;
use serde_json::{Value, json};
use zajil_model::channel_template::TemplateCategory;

use super::content::ContentArgs;
use crate::client::{Client, encoded};
use crate::command::explain_instances;
use crate::output::{self, Column};

const LIST_COLUMNS: [Column; 8] = [
    ("name", "/name"),
    ("language", "/language"),
    ("category", "/category"),
    ("status", "/status"),
    ("parameters", "/parameters"),
    ("instance", "/instance/name"),
    ("quality", "/quality"),
    ("rejected for", "/rejection_reason"),
];

#[derive(Args, Debug)]
pub struct ChannelArgs {
    /// Show only templates of this instance, by id or name.
    #[arg(long)]
    instance: Option<String>,
    /// Read the templates from WhatsApp before listing them.
    #[arg(long, requires = "instance")]
    sync: bool,
    #[command(subcommand)]
    action: Option<ChannelAction>,
}

#[derive(Debug, Subcommand)]
enum ChannelAction {
    /// Show a template with its text, and what to do if it is rejected.
    Show(Named),
    /// Submit a new template to WhatsApp's review. Needs --language and --category.
    #[command(visible_alias = "add")]
    Create(Draft),
    /// Replace the whole content of a template. WhatsApp reviews it again.
    Edit(Draft),
    /// End the pause of a template, and send the messages that wait for it.
    Unpause(Named),
    /// Delete a template at WhatsApp, for all numbers. Its name stays blocked for 30 days.
    Delete(Named),
}

#[derive(Args, Debug)]
struct Named {
    /// Name of the template, such as spring_sale.
    name: String,
    /// Instance of the business account, by id or name.
    #[arg(long)]
    instance: String,
    /// Language such as ar or en_US. An existing template needs it only if it has several.
    #[arg(long)]
    language: Option<String>,
}

#[derive(Args, Debug)]
struct Draft {
    #[command(flatten)]
    named: Named,
    /// What the template is for. It decides the price.
    #[arg(long, value_parser = TemplateCategory::ALL.map(TemplateCategory::label))]
    category: Option<String>,
    #[command(flatten)]
    content: ContentArgs,
}

pub(super) async fn run(client: &Client, args: ChannelArgs, json: bool) -> Result<()> {
    let (path, body) = match args.action {
        None => return list(client, args.instance.as_deref(), args.sync, json).await,
        Some(ChannelAction::Show(named)) => return show(client, &named, json).await,
        Some(ChannelAction::Create(draft)) => ("", draft.body(client).await?),
        Some(ChannelAction::Edit(draft)) => ("/edit", draft.body(client).await?),
        Some(ChannelAction::Unpause(named)) => ("/unpause", named.body()),
        Some(ChannelAction::Delete(named)) => {
            post(client, "/delete", named.body()).await?;
            return Ok(output::print_done(
                &format!("deleted {}", named.name),
                json,
            )?);
        }
    };
    print(post(client, path, body).await?, json)
}

impl Named {
    fn body(&self) -> Value {
        json!({ "instance": self.instance, "name": self.name, "language": self.language })
    }
}

impl Draft {
    async fn body(self, client: &Client) -> Result<Value> {
        let mut body = self.named.body();
        body["category"] = json!(self.category);
        body["examples"] = self.content.examples();
        body["components"] = self.content.components(client).await?;
        Ok(body)
    }
}

async fn list(client: &Client, instance: Option<&str>, sync: bool, json: bool) -> Result<()> {
    let templates = if sync {
        post(client, "/sync", json!({ "instance": instance })).await?
    } else {
        let path = format!(
            "/channel-templates?instance={}",
            encoded(instance.unwrap_or_default())
        );
        client.call_shared(Method::GET, &path, None).await?["data"].take()
    };
    if !sync && !json && templates[0].is_null() {
        eprintln!("To read them from WhatsApp: zajil template channel --instance NAME --sync");
    }
    Ok(output::print_table(&templates, &LIST_COLUMNS, json)?)
}

async fn show(client: &Client, named: &Named, json: bool) -> Result<()> {
    let (name, language) = (&named.name, named.language.as_deref());
    let all = post(client, "/sync", json!({ "instance": named.instance })).await?;
    let mut found: Vec<Value> = serde_json::from_value(all)?;
    found.retain(|it| it["name"] == *name && language.is_none_or(|code| it["language"] == code));
    ensure!(
        !found.is_empty(),
        "there is no such template: `zajil template channel` lists them"
    );
    ensure!(
        found.len() == 1,
        "{name} has several languages: choose one with --language"
    );
    print(found.remove(0), json)
}

async fn post(client: &Client, path: &str, body: Value) -> Result<Value> {
    let path = format!("/channel-templates{path}");
    let answer = client.call_shared(Method::POST, &path, Some(body)).await;
    let mut answer = answer.map_err(|error| explain_instances(error, "instance", "--instance"))?;
    Ok(answer["data"].take())
}

fn print(mut template: Value, json: bool) -> Result<()> {
    if !json {
        let parts = template["components"].as_array().into_iter().flatten();
        let texts: Vec<&str> = parts.filter_map(|part| part["text"].as_str()).collect();
        template["text"] = texts.join(" | ").into();
    }
    let columns = [
        &LIST_COLUMNS[..],
        &[("text", "/text"), ("to do", "/remedy")],
    ]
    .concat();
    Ok(output::print_record(&template, &columns, json)?)
}

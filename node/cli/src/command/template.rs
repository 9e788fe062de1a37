//! `zajil template`: manages the templates that Meta approves, and saved texts.

use anyhow::Result;
use clap::{ArgGroup, Subcommand};
use zajil_tasks::boxed;

use super::{SharedArgs, connect_with_key, examples};
use crate::client::NodeClient;
use crate::exit::NotFound;
use crate::settings::Settings;
use channel::{Named, TemplateArgs};
use content::Removals;
use list::ListArgs;
use special::SpecialArgs;
use stop_buttons::StopButtonAction;

mod channel;
pub(super) mod choice;
mod content;
mod list;
mod saved;
mod special;
pub(super) mod stop_buttons;

/// Subcommands of `zajil template`.
#[derive(Debug, Subcommand)]
pub enum TemplateAction {
    /// List Meta's templates, with their status and their parameters, and your saved texts.
    ///
    /// With --json, the output has only one of the two lists: Meta's templates with --meta or
    /// --number, and otherwise the saved texts.
    #[command(after_help = examples(&["zajil template list", "zajil template list --number shop"]))]
    List(ListArgs),
    /// Fetch the latest templates from Meta, and list them.
    #[command(after_help = examples(&["zajil template sync --number shop"]))]
    Sync {
        /// Name or id of the number whose templates to fetch [default: all numbers].
        #[arg(long = "number", value_name = "NAME")]
        instance: Option<String>,
    },
    /// Show a template as Meta has it now, and what to do if Meta has rejected it.
    ///
    /// To show a saved text, give its id, or its name if no template has that name.
    #[command(after_help = examples(&["zajil template show autumn_offer"]))]
    Show(Named),
    /// Submit a new template to Meta for review. Needs --number, --language and --category.
    ///
    /// With a text in place of the options, the command creates a saved text. Meta does not review
    /// a saved text, and it cannot be changed or deleted later.
    #[command(after_help = examples(&[
        "zajil template create order_update --number shop --language en_US \\\n  \
         --category utility --body \"Your order {{1}} has shipped.\" --example 1=4711",
        r#"zajil template create welcome "Hello {{name}}, welcome to our shop""#,
    ]))]
    #[command(group(ArgGroup::new("text").required(true)
        .args(["body", "components", "library", "saved_text"])))]
    Create {
        #[command(flatten)]
        draft: Box<TemplateArgs>,
        #[command(flatten)]
        special: Box<SpecialArgs>,
        /// Content of a saved text, or `-` for standard input. For a template, use --body.
        #[arg(conflicts_with_all = ["instance", "language", "category", "delivery_ttl", "max_price"])]
        #[arg(conflicts_with_all = ["ContentArgs", "SpecialArgs"])]
        saved_text: Option<String>,
    },
    /// Change parts of a template. The other parts stay as they are, and Meta reviews the template
    /// again.
    ///
    /// --button replaces all buttons, and --components replaces the whole content.
    #[command(after_help = examples(&[
        r#"zajil template update autumn_offer --number shop --footer "Reply STOP to opt out""#,
    ]))]
    Update {
        #[command(flatten)]
        draft: Box<TemplateArgs>,
        #[command(flatten)]
        removals: Removals,
    },
    /// Manage opt-out buttons: the quick reply buttons that opt a person out when they are tapped.
    #[command(subcommand)]
    StopButton(StopButtonAction),
    /// Unpause a template that Meta has paused, and send the messages that are waiting for it.
    Unpause(Named),
    /// Delete a template at Meta, for all numbers of the business account. Its name cannot be used
    /// again for 30 days.
    #[command(after_help = examples(&["zajil template delete autumn_offer --number shop"]))]
    Delete(Named),
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<TemplateAction>) -> Result<()> {
    let client = &connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        TemplateAction::List(args) => list::run(client, args, json).await,
        TemplateAction::Sync { instance } => list::sync(client, instance, json).await,
        TemplateAction::Show(named) => show(client, named, json).await,
        TemplateAction::Create {
            draft,
            saved_text: Some(text),
            ..
        } => saved::create(client, &draft.named.name, text, json).await,
        TemplateAction::Create { draft, special, .. } => {
            channel::create(client, *draft, *special, json).await
        }
        TemplateAction::Update {
            mut draft,
            removals,
        } => {
            draft.named.find_number(client).await?;
            channel::print(&channel::edit(client, *draft, &removals).await?, json)
        }
        TemplateAction::StopButton(action) => stop_buttons::run(client, action, json).await,
        TemplateAction::Unpause(named) => channel::unpause(client, named, json).await,
        TemplateAction::Delete(named) => channel::delete(client, named, json).await,
    }
}

async fn show(client: &NodeClient, mut named: Named, json: bool) -> Result<()> {
    if let (None, Ok(id)) = (&named.instance, named.name.parse()) {
        return saved::show(client, id, json).await;
    }
    match named.find_number(client).await {
        Ok(()) => channel::show(client, &named, json).await,
        Err(error) if error.is::<NotFound>() => {
            let id = saved::find(client, &named.name).await?.ok_or(error)?;
            saved::show(client, id, json).await
        }
        Err(error) => Err(error),
    }
}

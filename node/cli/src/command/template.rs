//! `zajil template`: manages message texts with variables, and the templates of channels.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::templates::{
    CreateTemplate, GetTemplate, ListTemplates, NewTemplate, Template,
};
use zajil_tasks::boxed;

use super::{SharedArgs, connect_with_key, examples, id};
use crate::client::Client;
use crate::input;
use crate::output::{self, Column, shown, shown_time};
use crate::settings::Settings;

mod channel;
pub(super) mod choice;
mod content;
mod special;
pub(super) mod stop_buttons;

/// All but the content.
const LIST_COLUMNS: &[Column<Template>] = DETAIL_COLUMNS.split_at(DETAIL_COLUMNS.len() - 1).0;

const DETAIL_COLUMNS: &[Column<Template>] = &[
    ("id", |template| shown(&template.id)),
    ("name", |template| shown(&template.name)),
    ("variables", |template| shown(&template.variables)),
    ("created", |template| shown_time(template.created_at)),
    ("content", |template| shown(&template.content)),
];

/// Subcommands of `zajil template`.
#[derive(Debug, Subcommand)]
pub enum TemplateAction {
    /// List saved texts, newest first. On a terminal, Meta's templates are listed too.
    ///
    /// With --json or in a pipe, the output has only the saved texts. Scripts get Meta's templates
    /// from `zajil template channel list`.
    #[command(after_help = examples(&["zajil template list"]))]
    List {
        /// Maximum number of saved texts.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show a saved text. For a template of Meta, use `zajil template channel show`.
    #[command(after_help = examples(&["zajil template show 4711"]))]
    Show {
        /// Id of the saved text.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Create a saved text. It cannot be changed or deleted later.
    ///
    /// Meta does not review a saved text. To submit a template to Meta, use `zajil template channel
    /// create`.
    #[command(after_help = examples(&[
        r#"zajil template create welcome "Hello {{name}}, welcome to our shop""#,
    ]))]
    #[command(name = "create", alias = "add")]
    Add {
        /// Name of the saved text. It must be unique in the account.
        name: String,
        /// Text with variables such as {{name}}, or `-` for standard input.
        content: String,
    },
    /// Manage the templates that Meta approves. Without a subcommand, this lists them.
    Channel(Box<channel::ChannelArgs>),
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<TemplateAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        TemplateAction::List { limit } => {
            let templates = client.list(ListTemplates::call(), limit as usize).await?;
            if json || !output::is_terminal() {
                return Ok(output::print_table(&templates, LIST_COLUMNS, json)?);
            }
            let saved = output::table(&templates.data, LIST_COLUMNS);
            output::print(&format!(
                "Saved texts (send one with --template ID):\n{saved}"
            ))?;
            output::print("\nMeta's templates (send one with --template NAME):\n")?;
            // An API key may be allowed to read only the saved texts.
            if let Err(error) = channel::list(&client, None, false, false).await {
                output::warning(&format!("cannot list Meta's templates: {error:#}"));
            }
        }
        TemplateAction::Show { id } => {
            let template = client.call(GetTemplate::call(id)).await?;
            output::print_record(&template, DETAIL_COLUMNS, json)?;
        }
        TemplateAction::Add { name, content } => {
            let body = NewTemplate::fields()
                .name(name)
                .content(input::text(content)?);
            let template = client.call(CreateTemplate::call(body)).await?;
            output::print_record(&template, DETAIL_COLUMNS, json)?;
        }
        TemplateAction::Channel(args) => channel::run(&client, *args, json).await?,
    }
    Ok(())
}

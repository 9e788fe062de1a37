//! `zajil template`: manages message texts with variables, and the templates of channels.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::templates::{
    CreateTemplate, GetTemplate, ListTemplates, NewTemplate, Template,
};

use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::client::Client;
use crate::input;
use crate::output::{self, Column, shown, shown_time};

mod channel;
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
    /// List templates, newest first. `zajil batch send --template` takes their ids.
    List {
        /// Maximum number of templates.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show a template with its text.
    Show {
        /// Id of the template.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Add a template. It cannot be changed or removed later.
    #[command(visible_alias = "create")]
    Add {
        /// Name of the template. Unique in the account.
        name: String,
        /// Text with variables such as {{name}}, or `-` for standard input.
        content: String,
    },
    /// List and manage the templates that WhatsApp approves, for `--channel-template`.
    Channel(Box<channel::ChannelArgs>),
}

pub async fn run(settings: &Settings, args: SharedArgs<TemplateAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        TemplateAction::List { limit } => {
            let templates = client.list(ListTemplates::call(), limit as usize).await?;
            output::print_table(&templates, LIST_COLUMNS, json)?;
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

//! `zajil template`: manages message texts with variables, and the templates of channels.

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use serde_json::json;

use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::input;
use crate::output::{self, Column};

mod channel;
mod content;

const LIST_COLUMNS: [Column; 4] = [
    ("id", "/id"),
    ("name", "/name"),
    ("variables", "/variables"),
    ("created", "/created_at"),
];

const DETAIL_COLUMNS: [Column; 5] = [
    ("id", "/id"),
    ("name", "/name"),
    ("variables", "/variables"),
    ("created", "/created_at"),
    ("content", "/content"),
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
            let templates = client.list("/templates", &[], limit).await?;
            output::print_table(&templates, &LIST_COLUMNS, json)?;
        }
        TemplateAction::Show { id } => {
            let path = format!("/templates/{id}");
            let answer = client.call_shared(Method::GET, &path, None).await?;
            output::print_record(&answer["data"], &DETAIL_COLUMNS, json)?;
        }
        TemplateAction::Add { name, content } => {
            let body = json!({ "name": name, "content": input::text(content)? });
            let answer = client
                .call_shared(Method::POST, "/templates", Some(body))
                .await?;
            output::print_record(&answer["data"], &DETAIL_COLUMNS, json)?;
        }
        TemplateAction::Channel(args) => channel::run(&client, *args, json).await?,
    }
    Ok(())
}

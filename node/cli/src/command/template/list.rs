//! `zajil template list` and `sync`.

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::channel_templates::{
    ListChannelTemplates, SyncChannelTemplates, SyncTemplates,
};
use zajil_contract::instances::ListInstances;
use zajil_contract::words::ErrorCode;

use super::channel::{LIST_COLUMNS, post};
use super::saved;
use crate::client::{Client, NodeClient};
use crate::command::at_least_one;
use crate::output;

#[derive(Args, Debug)]
pub struct ListArgs {
    /// Show only Meta's templates of this number. Give its name or id.
    #[arg(long = "number", alias = "instance", value_name = "NAME")]
    instance: Option<String>,
    /// Show only Meta's templates.
    #[arg(long)]
    meta: bool,
    /// Show only the saved texts.
    #[arg(long, conflicts_with_all = ["instance", "meta"])]
    saved: bool,
    /// Maximum number of saved texts.
    #[arg(long, default_value_t = 50, value_parser = at_least_one())]
    limit: u32,
}

pub(super) async fn run(client: &NodeClient, args: ListArgs, json: bool) -> Result<()> {
    if args.meta || args.instance.is_some() {
        return stored(client, args.instance, json).await;
    }
    if args.saved {
        return saved::list(client, args.limit, json).await;
    }
    if json {
        saved::list(client, args.limit, json).await?;
        eprintln!("These are the saved texts (--saved). For Meta's templates, add --meta.");
        return Ok(());
    }
    output::print("Meta's templates (send one with --template NAME):\n")?;
    // An API key may be allowed to read only the saved texts.
    if let Err(error) = stored(client, None, false).await {
        output::warning(&format!("cannot list Meta's templates: {error:#}"));
    }
    output::print("\nSaved texts (send one with --template ID):\n")?;
    saved::list(client, args.limit, false).await
}

pub(super) async fn sync(client: &NodeClient, instance: Option<String>, json: bool) -> Result<()> {
    let call = |name: &str| SyncChannelTemplates::call(SyncTemplates::fields().instance(name));
    if let Some(name) = instance {
        let templates = post(client, call(&name)).await?;
        return output::print_table(&templates, LIST_COLUMNS, json);
    }
    let mut is_complete = true;
    for number in client.call(ListInstances::call()).await?.data {
        // A linked phone has no templates.
        if let Err(error) = client.call(call(&number.instance_name)).await
            && error.code() != ErrorCode::UnsupportedByChannel
        {
            output::warning(&format!("{}: {error}", number.instance_name));
            is_complete = false;
        }
    }
    stored(client, None, json).await?;
    ensure!(
        is_complete,
        "the templates of some numbers could not be fetched"
    );
    Ok(())
}

/// Lists Zajil's copies of Meta's templates.
async fn stored(client: &NodeClient, instance: Option<String>, json: bool) -> Result<()> {
    let templates = client
        .call(ListChannelTemplates::call().instance(instance))
        .await?;
    if !json && templates.data.is_empty() {
        eprintln!("To fetch them from Meta: zajil template sync");
    }
    output::print_table(&templates, LIST_COLUMNS, json)
}

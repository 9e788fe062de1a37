//! `zajil batch set`: changes a draft, or the rules of a running batch.

use anyhow::{Result, ensure};
use clap::Args;
use http::Method;

use super::rules::{RuleOptions, TimeOptions};
use super::screen;
use crate::client::Client;
use crate::command::id;
use crate::exit::UsageError;
use crate::output;

/// Options of `zajil batch set`.
#[derive(Args, Debug)]
pub struct SetArgs {
    /// Id of the batch.
    #[arg(value_parser = id)]
    pub id: u64,
    /// New name.
    #[arg(long)]
    pub name: Option<String>,
    /// New start and end.
    #[command(flatten)]
    pub times: TimeOptions,
    /// New rules.
    #[command(flatten)]
    pub rules: RuleOptions,
}

pub(super) async fn run(client: &Client, args: SetArgs, json: bool) -> Result<()> {
    let mut body = args.rules.fields();
    body.extend(args.times.fields());
    body.extend(args.name.map(|name| ("name".to_owned(), name.into())));
    ensure!(
        !body.is_empty(),
        UsageError("name what to change, such as --rate 600/min".to_owned())
    );
    let path = format!("/batches/{}", args.id);
    let answer = client
        .call_shared(Method::PATCH, &path, Some(body.into()))
        .await?;
    output::warnings(&answer);
    Ok(screen::print(&answer["data"], json)?)
}

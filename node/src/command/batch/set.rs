//! `zajil batch set`: changes a draft, or the rules of a running batch.

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::batches::{BatchChange, UpdateBatch};

use super::rules::{RuleOptions, TimeOptions};
use crate::client::NodeClient;
use crate::command::id;
use crate::exit::UsageError;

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

pub(super) async fn run(client: &NodeClient, args: SetArgs, json: bool) -> Result<()> {
    let (rules, times) = (args.rules, args.times);
    let body = BatchChange::fields()
        .given(rules.sending_hours(), |body, hours| {
            body.sending_hours(hours)
        })
        .given(rules.rate, |body, rate| body.rate(rate))
        .given(rules.auto_pause, |body, rules| body.auto_pause(rules))
        .given(times.start_at, |body, time| body.start_at(time))
        .given(times.end_at, |body, time| body.end_at(time))
        .given(args.name, |body, name| body.name(name));
    ensure!(
        !body.is_empty(),
        UsageError("name what to change, such as --rate 600/min".to_owned())
    );
    super::show(client, UpdateBatch::call(args.id, body), json).await
}

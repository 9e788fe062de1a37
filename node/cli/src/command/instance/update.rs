//! `zajil number update`: changes the limits, options and secrets of a number.

use anyhow::Result;
use clap::{ArgGroup, Args};
use zajil_contract::instances::{GetInstance, InstanceChange, PacingFields, Rate, UpdateInstance};

use super::{fields, pair};
use crate::client::{Client, NodeClient};
use crate::command::batch::rules::{OrNone, count_or_none};
use crate::command::{rate, secrets};

/// Options of `zajil number update`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
pub struct UpdateArgs {
    /// Name or id of the number.
    #[arg(value_name = "NAME")]
    instance: String,
    /// Maximum number of messages per day, or `none` to remove the cap.
    #[arg(long, group = "change", value_name = "COUNT", value_parser = count_or_none)]
    daily_cap: Option<OrNone<u64>>,
    /// Time zone of the daily cap, such as Asia/Riyadh. The count starts again at midnight in this
    /// time zone.
    #[arg(long, group = "change", value_name = "ZONE")]
    time_zone: Option<String>,
    /// Maximum sending rate, such as 10/s, 12/min or 500/h.
    #[arg(long, group = "change", value_parser = rate::parse)]
    rate: Option<Rate>,
    /// Reserve this percentage of the daily limit for single messages, such as login codes, so that
    /// campaigns cannot use it up. The daily limit is how many people Meta lets your business
    /// contact in 24 hours.
    #[arg(long, group = "change", value_name = "0..90")]
    singles_percent: Option<u8>,
    /// Option of the connection, such as first_contacts_per_day=100. An empty value restores the
    /// default. Can be repeated.
    #[arg(long = "option", group = "change", value_name = "KEY=VALUE", value_parser = pair)]
    options: Vec<(String, String)>,
    /// Secret to replace, such as the access token. KEY=@FILE reads the value from a file, and
    /// KEY=- from a prompt or standard input. Can be repeated.
    #[arg(long = "secret", group = "change", value_name = "KEY=@FILE")]
    #[arg(value_parser = secrets::pair)]
    secrets: Vec<(String, String)>,
}

/// Sends only the given fields, because `null` would clear a field.
pub(super) async fn run(client: &NodeClient, args: UpdateArgs, json: bool) -> Result<()> {
    let pacing = PacingFields::fields()
        .rate(args.rate)
        .time_zone(args.time_zone)
        .singles_percent(args.singles_percent)
        .without_nulls()
        .given(args.daily_cap, |body, cap| body.daily_cap(cap));
    let mut change = InstanceChange::fields()
        .secrets(secrets::read("--secret", args.secrets)?)
        .without_nulls();
    if !pacing.is_empty() {
        change = change.pacing(pacing);
    }
    if !args.options.is_empty() {
        let current = client.call(GetInstance::call(&args.instance)).await?.data;
        change = change.transport_settings(fields::changed(current, args.options)?);
    }
    super::show(client, UpdateInstance::call(args.instance, change), json).await
}

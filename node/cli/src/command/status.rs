//! `zajil status`: shows a node on one screen.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};
use zajil_contract::operations::DutyReport;
use zajil_contract::webhooks::ShownEndpoint;
use zajil_contract::words::ConnectionStatus;
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;
use zajil_tasks::boxed;

use super::{connect, utc_day};
use crate::client::NodeOptions;
use crate::output;
use crate::settings::Settings;

mod collect;
mod duties;
mod problems;
mod screen;
mod webhooks;

/// Options of `zajil status`.
#[derive(Args, Debug)]
pub struct StatusArgs {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
}

/// Counts by name, such as `{"open": 3}`.
type Counts = BTreeMap<String, u64>;

#[derive(Debug, Default, Serialize)]
struct Overview {
    ready: bool,
    /// Nodes by state.
    nodes: Counts,
    /// Instances by the state of their session.
    sessions: Counts,
    /// Messages without a final status, except those of batches that have not started.
    waiting: u64,
    /// Messages that were created on this UTC day, by status. `draft` ones wait for the start of
    /// their batch.
    today: Counts,
    /// Instances to show: first those that WhatsApp has warned, then the largest backlogs.
    instances: Vec<InstanceLine>,
    /// Number of instances that are not shown.
    others: usize,
    /// Webhooks that do not accept their events.
    webhooks: Vec<WebhookLine>,
    /// Number of such webhooks that are not shown.
    other_webhooks: usize,
    /// Background work of the node that has responded.
    duties: Vec<DutyReport>,
    problems: Vec<String>,
}

#[derive(Debug, Serialize)]
struct WebhookLine {
    account: String,
    #[serde(skip)]
    webhook: ShownEndpoint,
    /// The webhook as the node has sent it.
    #[serde(flatten)]
    json: Value,
}

#[derive(Debug, Serialize)]
struct InstanceLine {
    account_id: u64,
    account: String,
    id: u64,
    name: String,
    session: ConnectionStatus,
    waiting: u64,
    /// Messages that were passed to the channel, which has not confirmed or refused them yet.
    in_flight: Option<u64>,
    /// Messages per second that the instance may send now.
    rate_now: Option<f64>,
    problems: Vec<String>,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: StatusArgs) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let today = utc_day(SystemClock::new().now())?;
    let overview = collect::overview(&client, args.target.account.as_deref(), &today).await?;
    let text = screen::text(&overview);
    Ok(output::print_either(
        &json!(overview),
        &text,
        args.target.json,
    )?)
}

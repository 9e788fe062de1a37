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

use super::{connect, ready, utc_day};
use crate::client::{NodeClient, NodeOptions};
use crate::exit::Failure;
use crate::output;
use crate::settings::Settings;

mod campaigns;
mod collect;
mod cut;
mod duties;
mod problems;
mod screen;
mod webhooks;

/// Idle numbers fill the table up to this length, so that a healthy node needs 12 lines.
const SHORT_TABLE: usize = 4;

/// Options of `zajil status`.
#[derive(Args, Debug)]
pub struct StatusArgs {
    /// Also show healthy background jobs, and up to 15 numbers even if they are idle. --json always
    /// includes these.
    #[arg(long)]
    pub all: bool,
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
    let account = args.target.account.as_deref();
    let overview = tokio::select! {
        overview = Box::pin(collect::overview(&client, account, &today)) => {
            overview.map_err(anyhow::Error::new)
        }
        error = Box::pin(cut::noticed(&client)) => Err(anyhow::Error::new(error)),
    };
    let mut overview = match overview {
        Ok(overview) => overview,
        Err(error) => {
            if matches!(Failure::of(&error), Failure::Unavailable | Failure::Other) {
                print_health(&client, args.target.json).await?;
            }
            return Err(error);
        }
    };
    if !args.all && !args.target.json {
        overview.shorten();
    }
    let text = screen::text(&overview);
    output::print_either(&json!(overview), &text, args.target.json)
}

impl Overview {
    /// Leaves out healthy duties, and most idle instances.
    fn shorten(&mut self) {
        self.duties
            .retain(|duty| duty.failing_seconds.is_some() || duty.damaged.is_some());
        for line in self
            .instances
            .split_off(SHORT_TABLE.min(self.instances.len()))
        {
            if line.waiting == 0
                && line.problems.is_empty()
                && line.session == ConnectionStatus::Open
            {
                self.others += 1;
            } else {
                self.instances.push(line);
            }
        }
    }
}

/// Prints what a node knows without its store and the other nodes, if it responds at all.
async fn print_health(client: &NodeClient, json: bool) -> Result<()> {
    let Ok(health) = client.readiness().await.map(|reply| reply.data) else {
        return Ok(());
    };
    let mut problems = ready::failures(&health);
    problems.extend(health.duties.iter().flat_map(duties::problems));
    problems.push("the numbers and their messages cannot be read".to_owned());
    let text = format!(
        "ready      {}\n{}\nProblems:\n  {}\n",
        if health.ready { "yes" } else { "no" },
        duties::table(&health.duties),
        problems.join("\n  ")
    );
    let value = json!({ "ready": health.ready, "duties": health.duties, "problems": problems });
    output::print_either(&value, &text, json)
}

//! `zajil instance`: creates and manages instances.

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::instances::{
    ConnectInstance, CreateInstance, DeleteInstance, DisconnectInstance, GetInstance,
    InstanceChange, InstanceDetail, InstanceSummary, ListInstances, PacingFields, PauseInstance,
    PurgeInstance, Rate, RegisterInstance, Registration, ResumeInstance, SkipWait, UpdateInstance,
};
use zajil_contract::route::{Call, JsonRoute};

use super::{connect, rate, secrets};
use crate::cli::Settings;
use crate::client::{Client, NodeClient, NodeOptions};
use crate::exit::UsageError;
use crate::output::{self, Column, shown, shown_time};
use linked_phone::PhoneAction;

mod check;
mod create;
mod fields;
mod linked_phone;
mod pair;
mod prove;
mod screen;
mod trace;

const LIST_COLUMNS: &[Column<InstanceSummary>] = &[
    ("id", |instance| shown(&instance.id)),
    ("name", |instance| shown(&instance.instance_name)),
    ("session", |instance| shown(&instance.connection_status)),
    ("number", |instance| shown(&instance.phone_number)),
    ("created", |instance| shown_time(instance.created_at)),
    ("problems", |instance| shown(&instance.problems)),
    ("warnings", |instance| shown(&instance.warning_kinds)),
];

/// Create and manage instances.
#[derive(Args, Debug)]
pub struct InstanceArgs {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// API key to use instead of the operator token, to list, show, pause, resume or purge. Without
    /// a token, ZAJIL_API_KEY is used, too.
    #[arg(long, global = true, help_heading = "Node")]
    pub key: Option<String>,
    /// Subcommand to run.
    #[command(subcommand)]
    pub action: InstanceAction,
}

#[derive(Args, Debug)]
pub struct Named {
    /// Id or name of the instance.
    instance: String,
}

/// Subcommands of `zajil instance`.
#[derive(Debug, Subcommand)]
pub enum InstanceAction {
    /// Create an instance.
    Create(create::CreateArgs),
    /// List the instances of the account.
    List,
    /// Show the session, the rate and the queue of an instance.
    Show(Named),
    /// Check whether an instance can send and receive. Exits with 1 if something is missing.
    Check(Named),
    /// Try Zajil's assumptions with your own phone, and Meta's test number or a linked phone. Exits
    /// with 1 unless all hold.
    Prove(prove::ProveArgs),
    /// Print the names and codes of what an instance and WhatsApp exchange, without personal data.
    Trace(trace::TraceArgs),
    /// Register a new number for the Cloud API. Meta allows ten attempts in 72 hours.
    Register {
        /// Id or name of the instance.
        instance: String,
        /// Six digits of the two-step verification, from a file (@FILE), or from a prompt or
        /// standard input (-). A number without a PIN gets this one.
        #[arg(long, value_name = "@FILE", default_value = "-")]
        pin: String,
    },
    /// Replace secrets, such as an access token, while the instance sends, and check them. Other
    /// secrets stay.
    Secrets {
        /// Id or name of the instance.
        instance: String,
        /// Secret from a file (KEY=@FILE), or from a prompt or standard input (KEY=-). Can be
        /// repeated.
        #[arg(long = "secret", value_name = "KEY=@FILE", value_parser = secrets::pair,
              required = true)]
        secrets: Vec<(String, String)>,
    },
    /// Change settings of the transport. The others stay.
    Options {
        /// Id or name of the instance.
        instance: String,
        /// Settings such as first_contacts_per_day=100. An empty value brings back the default.
        #[arg(value_name = "KEY=VALUE", value_parser = pair, required = true)]
        options: Vec<(String, String)>,
    },
    /// Subcommands for linked phones.
    #[command(flatten)]
    Phone(PhoneAction),
    /// Change the sending rate of an instance. Takes effect within 100 ms.
    Pace {
        /// Id or name of the instance.
        instance: String,
        /// Maximum rate, such as 10/s, 12/min or 500/h.
        #[arg(value_parser = rate::parse, required_unless_present = "singles_percent")]
        rate: Option<Rate>,
        /// Percent of WhatsApp's daily limit of people that batches leave to single messages.
        #[arg(long, value_name = "0..90")]
        singles_percent: Option<u8>,
    },
    /// Pause an instance. It sends nothing until it is resumed.
    Pause(Named),
    /// Resume a paused instance.
    Resume(Named),
    /// Let marketing go on without waiting for missed callbacks. People whose STOP has not arrived
    /// yet may then get marketing.
    SkipWait(Named),
    /// Open the session of an instance again, after a disconnect or a quarantine.
    Connect(Named),
    /// Close the session of an instance until `zajil instance connect`.
    Disconnect(Named),
    /// Cancel all waiting messages of an instance.
    Purge(Named),
    /// Delete an instance and cancel its waiting messages.
    Delete {
        /// Id or name of the instance.
        instance: String,
    },
}

/// Parses `KEY=VALUE`.
pub(super) fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = pair.ok_or("must be KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl InstanceAction {
    /// Whether the Integration API has the action, so that an API key is enough.
    const fn is_shared(&self) -> bool {
        matches!(
            self,
            Self::List
                | Self::Show(_)
                | Self::Pause(_)
                | Self::Resume(_)
                | Self::Purge(_)
                | Self::Phone(PhoneAction::Groups { .. } | PhoneAction::CheckNumbers { .. })
        )
    }
}

fn client(settings: &Settings, args: &InstanceArgs) -> Result<NodeClient> {
    if args.action.is_shared() {
        let client = NodeClient::open_with_token_or_key(
            &settings.read_for_client()?,
            &args.target,
            args.key.clone(),
        )?;
        return Ok(client.noting(&settings.changes));
    }
    if args.key.is_some() {
        let error = "this command needs the operator token: leave out --key";
        return Err(UsageError(error.to_owned()).into());
    }
    connect(settings, &args.target)
}

pub async fn run(settings: &Settings, args: InstanceArgs) -> Result<()> {
    let (client, json) = (&client(settings, &args)?, args.target.json);
    match args.action {
        InstanceAction::Create(create) => {
            show(client, CreateInstance::call(create::request(create)?), json).await
        }
        InstanceAction::List => {
            let instances = client.call(ListInstances::call()).await?;
            Ok(output::print_table(&instances, LIST_COLUMNS, json)?)
        }
        InstanceAction::Show(named) => show(client, GetInstance::call(named.instance), json).await,
        InstanceAction::Check(named) => check::run(client, &named.instance, json).await,
        InstanceAction::Prove(proof) => Box::pin(prove::run(client, &proof, json)).await,
        InstanceAction::Trace(trace) => trace::run(client, &trace, json).await,
        InstanceAction::Register { instance, pin } => {
            let body = Registration::fields().pin(secrets::read_one("--pin", "PIN", &pin)?);
            client.call(RegisterInstance::call(&instance, body)).await?;
            let done = format!("the number of {instance} is registered");
            Ok(output::print_done(&done, json)?)
        }
        InstanceAction::Secrets { instance, secrets } => {
            let body = InstanceChange::fields().secrets(secrets::read("--secret", secrets)?);
            show(client, UpdateInstance::call(instance, body), json).await
        }
        InstanceAction::Options { instance, options } => {
            let current = client.call(GetInstance::call(&instance)).await?.data;
            let settings = fields::changed(current, options)?;
            let body = InstanceChange::fields().transport_settings(settings);
            show(client, UpdateInstance::call(instance, body), json).await
        }
        InstanceAction::Phone(action) => linked_phone::run(client, action, json).await,
        InstanceAction::Pace {
            instance,
            rate,
            singles_percent,
        } => {
            let pacing = PacingFields::fields()
                .rate(rate)
                .singles_percent(singles_percent);
            let body = InstanceChange::fields().pacing(pacing);
            show(client, UpdateInstance::call(instance, body), json).await
        }
        InstanceAction::Pause(named) => {
            show(client, PauseInstance::call(named.instance), json).await
        }
        InstanceAction::Resume(named) => {
            show(client, ResumeInstance::call(named.instance), json).await
        }
        InstanceAction::SkipWait(named) => show(client, SkipWait::call(named.instance), json).await,
        InstanceAction::Connect(named) => {
            show(client, ConnectInstance::call(named.instance), json).await
        }
        InstanceAction::Disconnect(named) => {
            show(client, DisconnectInstance::call(named.instance), json).await
        }
        InstanceAction::Purge(named) => {
            show(client, PurgeInstance::call(named.instance), json).await
        }
        InstanceAction::Delete { instance } => {
            output::warnings(&client.call(DeleteInstance::call(&instance)).await?);
            let done = format!("instance {instance} is deleted");
            Ok(output::print_done(&done, json)?)
        }
    }
}

/// Calls a route, and prints the instance that it returns.
async fn show<R: JsonRoute<Data = InstanceDetail>>(
    client: &NodeClient,
    call: Call<R>,
    json: bool,
) -> Result<()> {
    let instance = client.call(call).await?;
    output::warnings(&instance);
    Ok(output::print_reply(&instance, json, screen::text)?)
}

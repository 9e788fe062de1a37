//! `zajil instance`: creates and manages instances.

use anyhow::Result;
use clap::{Args, Subcommand};
use http::Method;
use serde_json::{Value, json};

use super::rate::{self, Rate};
use super::{connect, secrets};
use crate::cli::Settings;
use crate::client::{Client, NodeOptions, encoded};
use crate::exit::UsageError;
use crate::output::{self, Column};
use linked_phone::PhoneAction;

mod check;
mod create;
mod fields;
mod linked_phone;
mod pair;
mod screen;

const LIST_COLUMNS: [Column; 7] = [
    ("id", "/id"),
    ("name", "/instance_name"),
    ("session", "/connection_status"),
    ("number", "/phone_number"),
    ("created", "/created_at"),
    ("problems", "/problems"),
    ("warnings", "/warning_kinds"),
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

/// Subcommands of `zajil instance`.
#[derive(Debug, Subcommand)]
pub enum InstanceAction {
    /// Create an instance.
    Create(create::CreateArgs),
    /// List the instances of the account.
    List,
    /// Show the session, the rate and the queue of an instance.
    Show {
        /// Id or name of the instance.
        instance: String,
    },
    /// Check whether an instance can send and receive. Exits with 1 if something is missing.
    Check {
        /// Id or name of the instance.
        instance: String,
    },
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
    Pause {
        /// Id or name of the instance.
        instance: String,
    },
    /// Resume a paused instance.
    Resume {
        /// Id or name of the instance.
        instance: String,
    },
    /// Open the session of an instance again, after a disconnect or a quarantine.
    Connect {
        /// Id or name of the instance.
        instance: String,
    },
    /// Close the session of an instance until `zajil instance connect`.
    Disconnect {
        /// Id or name of the instance.
        instance: String,
    },
    /// Cancel all waiting messages of an instance.
    Purge {
        /// Id or name of the instance.
        instance: String,
    },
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
                | Self::Show { .. }
                | Self::Pause { .. }
                | Self::Resume { .. }
                | Self::Purge { .. }
                | Self::Phone(PhoneAction::Groups { .. } | PhoneAction::CheckNumbers { .. })
        )
    }
}

fn client(settings: &Settings, args: &InstanceArgs) -> Result<Client> {
    if args.action.is_shared() {
        return Client::open_with_token_or_key(
            &settings.read_for_client()?,
            &args.target,
            args.key.clone(),
        );
    }
    if args.key.is_some() {
        let error = "this command needs the operator token: leave out --key";
        return Err(UsageError(error.to_owned()).into());
    }
    connect(settings, &args.target)
}

pub async fn run(settings: &Settings, args: InstanceArgs) -> Result<()> {
    let client = client(settings, &args)?;
    let json = args.target.json;
    match args.action {
        InstanceAction::Create(create) => {
            let body = Some(create::request(create)?);
            let answer = client
                .call_dashboard(Method::POST, "/instances", body)
                .await?;
            output::warnings(&answer);
            screen::print(&answer["data"], json)?;
        }
        InstanceAction::List => {
            let answer = client.call_shared(Method::GET, "/instances", None).await?;
            output::print_table(&answer["data"], &LIST_COLUMNS, json)?;
        }
        InstanceAction::Show { instance } => {
            let answer = client
                .call_shared(Method::GET, &path_of(&instance), None)
                .await?;
            screen::print(&answer["data"], json)?;
        }
        InstanceAction::Check { instance } => {
            check::run(&client, &path_of(&instance), json).await?
        }
        InstanceAction::Register { instance, pin } => {
            let body = json!({ "pin": secrets::read_one("--pin", "PIN", &pin)? });
            let path = format!("{}/register", path_of(&instance));
            client
                .call_dashboard(Method::POST, &path, Some(body))
                .await?;
            output::print_done(&format!("the number of {instance} is registered"), json)?;
        }
        InstanceAction::Secrets { instance, secrets } => {
            let body = json!({ "secrets": secrets::read("--secret", secrets)? });
            change(&client, &instance, body, json).await?
        }
        InstanceAction::Options { instance, options } => {
            let current = client
                .call_dashboard(Method::GET, &path_of(&instance), None)
                .await?;
            let body = json!({ "transport_settings": fields::changed(&current["data"], options)? });
            change(&client, &instance, body, json).await?
        }
        InstanceAction::Phone(action) => linked_phone::run(&client, action, json).await?,
        InstanceAction::Pace {
            instance,
            rate,
            singles_percent,
        } => {
            let rate = rate.map(Rate::to_json);
            let body = json!({ "pacing": { "rate": rate, "singles_percent": singles_percent } });
            change(&client, &instance, body, json).await?
        }
        InstanceAction::Pause { instance } => run_action(&client, &instance, "pause", json).await?,
        InstanceAction::Resume { instance } => {
            run_action(&client, &instance, "resume", json).await?
        }
        InstanceAction::Connect { instance } => {
            run_action(&client, &instance, "connect", json).await?
        }
        InstanceAction::Disconnect { instance } => {
            run_action(&client, &instance, "disconnect", json).await?
        }
        InstanceAction::Purge { instance } => run_action(&client, &instance, "purge", json).await?,
        InstanceAction::Delete { instance } => {
            client
                .call_dashboard(Method::DELETE, &path_of(&instance), None)
                .await?;
            output::print_done(&format!("instance {instance} is deleted"), json)?;
        }
    }
    Ok(())
}

async fn change(client: &Client, instance: &str, body: Value, json: bool) -> Result<()> {
    let answer = client
        .call_dashboard(Method::PATCH, &path_of(instance), Some(body))
        .await?;
    output::warnings(&answer);
    screen::print(&answer["data"], json)?;
    Ok(())
}

async fn run_action(client: &Client, instance: &str, verb: &str, json: bool) -> Result<()> {
    let path = format!("{}/{verb}", path_of(instance));
    let answer = client.call_shared(Method::POST, &path, None).await?;
    output::warnings(&answer);
    screen::print(&answer["data"], json)?;
    Ok(())
}

/// Returns the path of an instance, given by id or name.
fn path_of(instance: &str) -> String {
    format!("/instances/{}", encoded(instance))
}

//! `zajil number`: creates and manages instances.

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::instances::{
    ConnectInstance, DisconnectInstance, GetInstance, InstanceDetail, InstanceSummary,
    ListInstances, PauseInstance, PurgeInstance, RegisterInstance, Registration, ResumeInstance,
    SkipWait,
};
use zajil_contract::route::{Call, JsonRoute};
use zajil_tasks::boxed;

use super::{connect, examples, secrets};
use crate::client::{Client, NodeClient, NodeOptions};
use crate::exit::UsageError;
use crate::output::{self, Column, columns, shown_time};
use crate::settings::Settings;
use linked_phone::PhoneAction;
use update::UpdateArgs;

mod check;
mod create;
mod delete;
mod discover;
mod fields;
mod linked_phone;
mod pair;
mod prove;
mod screen;
mod trace;
mod update;

const LIST_COLUMNS: &[Column<InstanceSummary>] = columns! { |instance|
    "id" => instance.id,
    "name" => instance.instance_name,
    "session" => instance.connection_status,
    "phone number" => instance.phone_number,
    "created" => shown_time(instance.created_at),
    "problems" => instance.problems,
    "warnings" => instance.warning_kinds,
};

/// Create and manage instances.
#[derive(Args, Debug)]
pub struct InstanceArgs {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// API key to use instead of the operator token. A key can list, show, pause, resume and purge
    /// numbers. If there is no operator token, the key is also read from ZAJIL_API_KEY.
    #[arg(long, global = true, help_heading = "Node")]
    pub key: Option<String>,
    /// Subcommand to run.
    #[command(subcommand)]
    pub action: InstanceAction,
}

#[derive(Args, Debug)]
pub struct Named {
    /// Name or id of the number.
    #[arg(value_name = "NAME")]
    instance: String,
}

/// Subcommands of `zajil number`.
#[derive(Debug, Subcommand)]
pub enum InstanceAction {
    /// Create a number. Without --transport, the number is simulated and sends nothing to WhatsApp.
    ///
    /// A Cloud API number needs only its three secrets. Zajil finds the ids, and asks which number
    /// you want if the access token reaches several.
    #[command(after_help = examples(&[
        "zajil number create test",
        "zajil number create shop --transport cloud \\\n  \
         --secret access_token=- --secret app_secret=- --secret verify_token=-",
        "zajil number create shop --transport cloud \\\n  \
         --option phone_number_id=123 --option waba_id=456 --option app_id=789 \\\n  \
         --secret access_token=@token.txt --secret app_secret=@app-secret.txt \\\n  \
         --secret verify_token=@verify-token.txt",
    ]))]
    Create(create::CreateArgs),
    /// List the Cloud API numbers that an access token reaches at Meta, with their ids.
    #[command(after_help = examples(&[
        "zajil number discover",
        "zajil number discover --secret access_token=@token.txt",
    ]))]
    Discover(discover::DiscoverArgs),
    /// List the numbers of the account.
    #[command(after_help = examples(&["zajil number list"]))]
    List,
    /// Show a number's connection, sending rate, waiting messages and problems.
    #[command(after_help = examples(&["zajil number show shop"]))]
    Show(Named),
    /// Change the sending rate, limits, options or secrets of a number.
    ///
    /// Whatever you do not give stays as it is. After a change of its options or secrets, a Cloud
    /// API number is set up and checked again.
    #[command(after_help = examples(&[
        "zajil number update shop --daily-cap 5000 --time-zone Asia/Riyadh",
        "zajil number update shop --rate 10/s",
        "zajil number update shop --option marketing_messages=true",
        "zajil number update shop --secret access_token=@token.txt",
    ]))]
    Update(UpdateArgs),
    /// Check whether a number is set up to send and receive. Exits with 1 if something is missing.
    #[command(after_help = examples(&["zajil number check shop"]))]
    Check(Named),
    /// Test whether the real WhatsApp behaves as Zajil expects, by exchanging messages with your
    /// own phone.
    ///
    /// Use Meta's test number or a linked phone. The exit code is 1 unless every check passes.
    Prove(prove::ProveArgs),
    /// Print the traffic between a number and WhatsApp, for troubleshooting. The output has only
    /// technical names and codes, and no personal data.
    Trace(trace::TraceArgs),
    /// Register a new number for the Cloud API. Meta allows ten attempts in 72 hours.
    #[command(after_help = examples(&["zajil number register shop --pin @pin.txt"]))]
    Register {
        /// Name or id of the number.
        #[arg(value_name = "NAME")]
        instance: String,
        /// The six-digit PIN for two-step verification. @FILE reads it from a file, and `-` from a
        /// prompt or standard input. If the number has no PIN yet, this becomes its PIN.
        #[arg(long, value_name = "@FILE", default_value = "-")]
        pin: String,
    },
    /// Subcommands for linked phones.
    #[command(flatten)]
    Phone(PhoneAction),
    /// Pause a number. Its messages wait until you resume it.
    #[command(after_help = examples(&["zajil number pause shop"]))]
    Pause(Named),
    /// Resume a paused number.
    #[command(after_help = examples(&["zajil number resume shop"]))]
    Resume(Named),
    /// Resume a number's marketing messages now, without waiting for missed callbacks from Meta.
    ///
    /// When Zajil has missed callbacks, it delays marketing until Meta resends them, because one of
    /// them may contain a STOP reply. If you skip this wait, a person who has replied STOP may
    /// still get marketing.
    ///
    /// This also ends a hold that only Meta's health status has caused, if the message that Zajil
    /// tried got no callback. Make sure first that this message has arrived.
    SkipWait(Named),
    /// Connect a number to WhatsApp again, after you have disconnected it or Zajil has stopped it
    /// because of repeated errors.
    Connect(Named),
    /// Disconnect a number from WhatsApp until you run `zajil number connect NAME`.
    Disconnect(Named),
    /// Cancel all waiting messages of a number.
    #[command(after_help = examples(&["zajil number purge shop"]))]
    Purge(Named),
    /// Delete a number and cancel its waiting messages. Its messages stay in lists and totals.
    ///
    /// On a terminal, the command first says how many messages will be cancelled, and asks you to
    /// confirm.
    #[command(after_help = examples(&["zajil number delete test"]))]
    Delete(delete::DeleteArgs),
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

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: InstanceArgs) -> Result<()> {
    let (client, json) = (&client(settings, &args)?, args.target.json);
    match args.action {
        InstanceAction::Create(create) => create::run(client, create, json).await,
        InstanceAction::Discover(search) => discover::run(client, search, json).await,
        InstanceAction::List => {
            let instances = client.call(ListInstances::call()).await?;
            output::print_table(&instances, LIST_COLUMNS, json)
        }
        InstanceAction::Show(named) => show(client, GetInstance::call(named.instance), json).await,
        InstanceAction::Check(named) => check::run(client, &named.instance, json).await,
        InstanceAction::Prove(proof) => Box::pin(prove::run(client, &proof, json)).await,
        InstanceAction::Trace(trace) => trace::run(client, &trace, json).await,
        InstanceAction::Register { instance, pin } => {
            let body = Registration::fields().pin(secrets::read_one("--pin", "PIN", &pin)?);
            client.call(RegisterInstance::call(&instance, body)).await?;
            let done = format!("the number of {instance} is registered");
            output::print_done(&done, json)
        }
        InstanceAction::Phone(action) => linked_phone::run(client, action, json).await,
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
        InstanceAction::Delete(delete) => delete::run(client, &delete, json).await,
        InstanceAction::Update(change) => update::run(client, change, json).await,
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
    output::print_reply(&instance, json, screen::text)
}

//! `zajil key`: creates and manages API keys.

use std::time::Duration;

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::keys::{
    ApiKeyChange, CreateApiKey, ListApiKeys, NewApiKey, RevokeApiKey, RotateApiKey, Rotation,
    ShownKey, UpdateApiKey,
};
use zajil_contract::words::Permission;
use zajil_tasks::boxed;

use super::{OperatorArgs, connect, duration, examples, explain_instances, lookup};
use crate::client::{Client, entries};
use crate::exit::NotFound;
use crate::output::{self, Column, columns, shown_time};
use crate::settings::Settings;

const SECRET: &[Column<ShownKey>] = columns! { |key|
    "key id" => key.id,
    "name" => key.name,
    "key" => key.key,
};

const LIST_COLUMNS: &[Column<ShownKey>] = columns! { |key|
    "id" => key.id,
    "name" => key.name,
    "permissions" => key.permissions,
    "an hour" => key.rate_limit,
    "expires" => shown_time(key.expires_at),
    "last used" => shown_time(key.last_used_at),
    "revoked" => shown_time(key.revoked_at),
};

/// Subcommands of `zajil key`.
#[derive(Debug, Subcommand)]
pub enum KeyAction {
    /// Create an API key and print it. Save the key, because it cannot be shown again.
    #[command(after_help = examples(&[
        "zajil key create shop",
        "zajil key create orders --permissions send_message,read_messages --allowed-numbers shop",
    ]))]
    Create {
        /// Name of the API key, such as the name of the program that will use it.
        name: String,
        /// Permissions of the API key [default: all].
        #[arg(long, value_delimiter = ',', value_parser = Permission::WORDS.to_vec(), value_name = "PERMISSION,…")]
        permissions: Vec<String>,
        /// Maximum number of requests per hour [default: 1000, or the account's maximum if that is
        /// lower].
        #[arg(long)]
        limit: Option<u64>,
        /// Time when the API key expires, such as 2027-03-12T09:00:00+03:00 [default: never].
        #[arg(long, value_name = "TIME")]
        expires_at: Option<String>,
        /// IP addresses or networks that may use the API key [default: all].
        #[arg(long, value_delimiter = ',', value_name = "IP,…")]
        allowed_ips: Vec<String>,
        /// Names or ids of the numbers that the API key may use [default: all].
        #[arg(long = "allowed-numbers", alias = "allowed-instances")]
        #[arg(value_delimiter = ',', value_name = "NAME,…")]
        allowed_instances: Vec<String>,
    },
    /// List the API keys of the account.
    #[command(after_help = examples(&["zajil key list"]))]
    List,
    /// Show an API key, without its secret.
    #[command(after_help = examples(&["zajil key show website"]))]
    Show {
        /// Name or id of the API key.
        #[arg(value_name = "KEY")]
        named: String,
    },
    /// Change the name, quota or permissions of an API key. The key keeps its secret, and the change
    /// applies within 5 seconds.
    #[command(after_help = examples(&["zajil key update website --limit 5000"]))]
    Update {
        /// Name or id of the API key.
        #[arg(value_name = "KEY")]
        named: String,
        /// New name.
        #[arg(long, required_unless_present_any = ["permissions", "limit"])]
        name: Option<String>,
        /// Permissions that replace the present ones.
        #[arg(long, value_delimiter = ',', value_parser = Permission::WORDS.to_vec(), value_name = "PERMISSION,…")]
        permissions: Option<Vec<String>>,
        /// Maximum number of requests per hour.
        #[arg(long)]
        limit: Option<u64>,
    },
    /// Revoke an API key. The key stops working within 5 seconds.
    #[command(aliases = ["delete", "remove", "rm"])]
    #[command(after_help = examples(&["zajil key revoke 4711"]))]
    Revoke {
        /// Name or id of the API key.
        #[arg(value_name = "KEY")]
        named: String,
    },
    /// Replace the secret of an API key. The old secret keeps working for the time in --overlap, so
    /// that you can update your programs.
    #[command(after_help = examples(&["zajil key rotate 4711 --overlap 2h"]))]
    Rotate {
        /// Name or id of the API key.
        #[arg(value_name = "KEY")]
        named: String,
        /// How long the old secret keeps working. Use 0s if the secret has leaked.
        #[arg(long, default_value = "1d", value_parser = duration, value_name = "TIME")]
        overlap: Duration,
    },
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: OperatorArgs<KeyAction>) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let json = args.target.json;
    match args.action {
        KeyAction::Create {
            name,
            permissions,
            limit,
            expires_at,
            allowed_ips,
            allowed_instances,
        } => {
            let unless_empty = |list: Vec<String>| (!list.is_empty()).then_some(list);
            // `send_message` includes this one.
            let mut all = Permission::WORDS.to_vec();
            all.retain(|word| *word != Permission::ReportConversions.as_str());
            let body = NewApiKey::fields()
                .name(name)
                .permissions(all)
                .given(unless_empty(permissions), |body, chosen| {
                    body.permissions(chosen)
                })
                .rate_limit(limit)
                .expires_at(expires_at)
                .allowed_ips(unless_empty(allowed_ips))
                .allowed_instances(unless_empty(allowed_instances));
            let key = client
                .call(CreateApiKey::call(body))
                .await
                .map_err(|error| explain_instances(error, "allowed_instances"))?;
            output::print_record(&key, SECRET, json)
        }
        KeyAction::List => {
            let keys = client.call(ListApiKeys::call()).await?;
            output::print_table(&keys, LIST_COLUMNS, json)
        }
        KeyAction::Show { named } => {
            let id = lookup::key(&client, &named).await?;
            let key =
                entries(client.call(ListApiKeys::call()).await?).find(|key| key.data.id == id);
            let key = key.ok_or_else(|| NotFound(format!("found no key {id}")))?;
            output::print_either(&key.json, &output::record(&key.data, LIST_COLUMNS), json)
        }
        KeyAction::Update {
            named,
            name,
            permissions,
            limit,
        } => {
            let id = lookup::key(&client, &named).await?;
            let body = ApiKeyChange::fields()
                .name(name)
                .permissions(permissions)
                .rate_limit(limit);
            let key = client.call(UpdateApiKey::call(id, body)).await?;
            output::print_record(&key, LIST_COLUMNS, json)
        }
        KeyAction::Revoke { named } => {
            let id = lookup::key(&client, &named).await?;
            client.call(RevokeApiKey::call(id)).await?;
            output::print_done(&format!("key {id} is revoked"), json)
        }
        KeyAction::Rotate { named, overlap } => {
            let id = lookup::key(&client, &named).await?;
            let body = Rotation::fields().overlap_s(overlap.as_secs());
            let key = client.call(RotateApiKey::call(id, body)).await?;
            if let Some(end) = key.data.overlap_ends_at {
                output::warning(&format!(
                    "the old secret works until {}. To end it now, rotate again with --overlap 0s",
                    shown_time(end)
                ));
            }
            output::print_record(&key, SECRET, json)
        }
    }
}

//! `zajil key`: creates and manages API keys.

use std::time::Duration;

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::keys::{
    CreateApiKey, ListApiKeys, NewApiKey, RevokeApiKey, RotateApiKey, Rotation, ShownKey,
};
use zajil_contract::words::Permission;

use super::{OperatorArgs, connect, duration, explain_instances, id};
use crate::cli::Settings;
use crate::client::Client;
use crate::output::{self, Column, shown, shown_time};

const SECRET: &[Column<ShownKey>] = &[
    ("key id", |key| shown(&key.id)),
    ("name", |key| shown(&key.name)),
    ("key", |key| shown(&key.key)),
];

const LIST_COLUMNS: &[Column<ShownKey>] = &[
    ("id", |key| shown(&key.id)),
    ("name", |key| shown(&key.name)),
    ("permissions", |key| shown(&key.permissions)),
    ("an hour", |key| shown(&key.rate_limit)),
    ("expires", |key| shown_time(key.expires_at)),
    ("last used", |key| shown_time(key.last_used_at)),
];

/// Subcommands of `zajil key`.
#[derive(Debug, Subcommand)]
pub enum KeyAction {
    /// Create an API key and print it. It is shown only once.
    Create {
        /// Name of the API key.
        #[arg(long)]
        name: String,
        /// Permissions of the API key [default: all].
        #[arg(long, value_delimiter = ',', value_parser = Permission::WORDS.to_vec(), value_name = "PERMISSION,…")]
        permissions: Vec<String>,
        /// Maximum number of requests per hour [default: 1000, or a lower cap of the account].
        #[arg(long)]
        limit: Option<u64>,
        /// Time when the API key expires (RFC 3339) [default: never].
        #[arg(long, value_name = "TIME")]
        expires_at: Option<String>,
        /// IP addresses or networks that may use the API key [default: all].
        #[arg(long, value_delimiter = ',', value_name = "IP,…")]
        allowed_ips: Vec<String>,
        /// Instances that the API key may use, by id or name [default: all].
        #[arg(long, value_delimiter = ',', value_name = "NAME,…")]
        allowed_instances: Vec<String>,
    },
    /// List the API keys of the account.
    List,
    /// Revoke an API key. Takes effect within 5 seconds.
    Revoke {
        /// Id of the API key.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Replace the secret of an API key. The old secret remains valid for a while.
    Rotate {
        /// Id of the API key.
        #[arg(value_parser = id)]
        id: u64,
        /// How long the old secret remains valid. Use 0s if somebody must lose access.
        #[arg(long, default_value = "1d", value_parser = duration, value_name = "TIME")]
        overlap: Duration,
    },
}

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
            let body = NewApiKey::fields()
                .name(name)
                .permissions(Permission::WORDS)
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
                .map_err(|error| {
                    explain_instances(error, "allowed_instances", "--allowed-instances")
                })?;
            output::print_record(&key, SECRET, json)?;
        }
        KeyAction::List => {
            let keys = client.call(ListApiKeys::call()).await?;
            output::print_table(&keys, LIST_COLUMNS, json)?;
        }
        KeyAction::Revoke { id } => {
            client.call(RevokeApiKey::call(id)).await?;
            output::print_done(&format!("key {id} is revoked"), json)?;
        }
        KeyAction::Rotate { id, overlap } => {
            let body = Rotation::fields().overlap_s(overlap.as_secs());
            let key = client.call(RotateApiKey::call(id, body)).await?;
            if let Some(end) = key.data.overlap_ends_at {
                output::warning(&format!(
                    "the old secret works until {}. To end it now, rotate again with --overlap 0s",
                    shown_time(end)
                ));
            }
            output::print_record(&key, SECRET, json)?;
        }
    }
    Ok(())
}

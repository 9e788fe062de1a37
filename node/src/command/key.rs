//! `zajil key`: creates and manages API keys.

use std::time::Duration;

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use serde_json::json;

use super::{OperatorArgs, connect, duration, explain_instances, id};
use crate::cli::Settings;
use crate::output::{self, Column};

const PERMISSIONS: [&str; 6] = [
    "send_message",
    "read_messages",
    "manage_instances",
    "manage_contacts",
    "manage_templates",
    "manage_webhooks",
];

const SECRET: [Column; 3] = [("key id", "/id"), ("name", "/name"), ("key", "/key")];

const LIST_COLUMNS: [Column; 6] = [
    ("id", "/id"),
    ("name", "/name"),
    ("permissions", "/permissions"),
    ("an hour", "/rate_limit"),
    ("expires", "/expires_at"),
    ("last used", "/last_used_at"),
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
        #[arg(long, value_delimiter = ',', value_parser = PERMISSIONS, value_name = "PERMISSION,…")]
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
        /// How long the old secret remains valid.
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
            let all = || PERMISSIONS.map(str::to_owned).to_vec();
            let body = json!({
                "name": name,
                "permissions": if permissions.is_empty() { all() } else { permissions },
                "rate_limit": limit,
                "expires_at": expires_at,
                "allowed_ips": (!allowed_ips.is_empty()).then_some(allowed_ips),
                "allowed_instances": (!allowed_instances.is_empty()).then_some(allowed_instances),
            });
            let answer = client.call_dashboard(Method::POST, "/api-keys", Some(body));
            let answer = answer.await.map_err(|error| {
                explain_instances(error, "allowed_instances", "--allowed-instances")
            })?;
            output::print_record(&answer["data"], &SECRET, json)?;
        }
        KeyAction::List => {
            let answer = client
                .call_dashboard(Method::GET, "/api-keys", None)
                .await?;
            output::print_table(&answer["data"], &LIST_COLUMNS, json)?;
        }
        KeyAction::Revoke { id } => {
            let path = format!("/api-keys/{id}");
            client.call_dashboard(Method::DELETE, &path, None).await?;
            output::print_done(&format!("key {id} is revoked"), json)?;
        }
        KeyAction::Rotate { id, overlap } => {
            let path = format!("/api-keys/{id}/rotate");
            let body = json!({ "overlap_s": overlap.as_secs() });
            let answer = client
                .call_dashboard(Method::POST, &path, Some(body))
                .await?;
            output::print_record(&answer["data"], &SECRET, json)?;
        }
    }
    Ok(())
}

//! Command line options that select a node, an account and credentials. The defaults come from the
//! settings and the data folder.

use std::io::ErrorKind;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use http::Uri;
use zajil_contract::route::{INTEGRATION, RouteInfo};
use zajil_node_host::data_dir::{self, NodeEndpoints};

use crate::client::ClientConfig;
use crate::exit::UsageError;
use crate::settings::environment;

/// Environment variable with an API key.
const KEY_VARIABLE: &str = "ZAJIL_API_KEY";

/// Node to connect to, and the account to act for.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Node")]
pub struct NodeOptions {
    /// URL of the node's API [default: the URL of the node that is using the data folder].
    #[arg(long, global = true, env = "ZAJIL_URL")]
    pub url: Option<String>,
    /// URL of the node's operations API [default: the URL of the node that is using the data
    /// folder].
    #[arg(long, global = true, value_name = "URL", env = "ZAJIL_OPERATIONS_URL")]
    pub operations_url: Option<String>,
    /// PEM file of a private certificate authority to trust for https, in addition to the system's
    /// authorities.
    #[arg(long, global = true, value_name = "FILE", env = "ZAJIL_CA_FILE")]
    pub ca_file: Option<PathBuf>,
    /// Operator token [default: the token in the data folder].
    #[arg(
        long,
        global = true,
        value_name = "TOKEN",
        env = "ZAJIL_TOKEN",
        hide_env_values = true
    )]
    pub token: Option<String>,
    /// Name or id of the account to use. Required if the node has several accounts.
    #[arg(long, global = true, env = "ZAJIL_ACCOUNT")]
    pub account: Option<String>,
    /// Print the result as JSON. Errors are printed as JSON to standard error.
    #[arg(long, global = true)]
    pub json: bool,
}

/// API key for commands that the Integration API offers, too.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Node")]
pub struct KeyOption {
    /// API key to use instead of the operator token.
    #[arg(long, global = true, env = KEY_VARIABLE, hide_env_values = true)]
    pub key: Option<String>,
}

/// No node runs with the data folder, and neither an option nor a setting names another node.
#[derive(Debug, thiserror::Error)]
#[error(
    "no node runs with the data folder {}; start one with `zajil serve`, or name another folder \
     with --data-dir, or a node with --url and --token",
    .data_dir.display()
)]
pub struct NoNode {
    data_dir: PathBuf,
}

/// One of the two addresses of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Address {
    Api,
    Operations,
}

impl Address {
    pub(crate) fn of(route: &RouteInfo) -> Self {
        match route.access.roots() {
            [""] => Self::Operations,
            _ => Self::Api,
        }
    }

    pub(super) const fn remedy(self) -> &'static str {
        match self {
            Self::Api => "give --url or set ZAJIL_URL",
            Self::Operations => "give --operations-url or set ZAJIL_OPERATIONS_URL",
        }
    }
}

/// Returns the URLs of the API and of the operations API that the command line names. If it names
/// neither, returns those of the settings.
fn named_urls<'a>(config: &'a ClientConfig, target: &'a NodeOptions) -> [Option<&'a str>; 2] {
    let options = [target.url.as_deref(), target.operations_url.as_deref()];
    if options.iter().any(Option::is_some) {
        // Do not combine a URL of the command line with one of the settings: they may belong to
        // different nodes.
        return options;
    }
    let client = config;
    [client.url.as_deref(), client.operations_url.as_deref()]
}

/// Returns the URLs of the API and of the operations API, and which of them was not given.
pub(super) fn addresses(
    config: &ClientConfig,
    target: &NodeOptions,
) -> Result<(String, String, Option<Address>)> {
    let named = named_urls(config, target);
    // Do not combine an explicit URL with an address of the local node: the URL may belong to
    // another node.
    let is_named = named.iter().any(Option::is_some);
    let local = NodeEndpoints::read(&config.data_dir).filter(|_| !is_named);
    if let Some(node) = local {
        let url = |at| format!("http://{}", data_dir::reachable(at));
        return Ok((url(node.api), url(node.operations), None));
    }
    let base = |url: &str| String::from(url.trim_end_matches('/').trim_end_matches(INTEGRATION));
    let [api, operations] = named.map(|url| url.map(base));
    // Many commands need only one of the two addresses, so one is enough.
    let (api, operations, missing) = match (api, operations) {
        (None, None)
            if config
                .data_dir
                .read_dir()
                .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) =>
        {
            let folder = config.data_dir.display();
            return Err(UsageError(format!(
                "you may not read {folder}: use sudo, or --url and --token"
            ))
            .into());
        }
        (None, None) => {
            let data_dir = config.data_dir.clone();
            return Err(NoNode { data_dir }.into());
        }
        (Some(api), Some(operations)) => (api, operations, None),
        (Some(api), None) => (api.clone(), api, Some(Address::Operations)),
        (None, Some(operations)) => (operations.clone(), operations, Some(Address::Api)),
    };
    for url in [&api, &operations] {
        if !url.starts_with("http://") && !url.starts_with("https://") {
            let error =
                format!("{url} is not supported: the URL must begin with https:// or http://");
            return Err(UsageError(error).into());
        }
    }
    Ok((api, operations, missing))
}

/// Returns the operator token from the command line, the settings or the data folder. The token of
/// the data folder is sent only to the node of that folder, because a URL may name any server.
pub(super) fn operator_token(
    config: &ClientConfig,
    target: &NodeOptions,
) -> Result<Option<String>> {
    let explicit = target.token.clone().or(config.operator_token.clone());
    let mut urls = named_urls(config, target).into_iter().flatten();
    match explicit {
        Some(token) => Ok(Some(token)),
        None if urls.all(|url| is_own_node(config, url)) => {
            Ok(data_dir::read_token(&config.data_dir)?)
        }
        None => Ok(None),
    }
}

/// Returns the reason why [`operator_token`] found no token.
pub(super) fn missing_token(config: &ClientConfig) -> anyhow::Error {
    let data_dir = config.data_dir.clone();
    let reason = match data_dir::read_token(&data_dir) {
        Err(error) => return error.into(),
        Ok(None) => "does not exist",
        Ok(Some(_)) if NodeEndpoints::read(&data_dir).is_none() => {
            return NoNode { data_dir }.into();
        }
        Ok(Some(_)) => "is only for the node of its folder, not for another --url",
    };
    let file = data_dir::token_path(&data_dir);
    let file = file.display();
    let error = format!("no operator token: {file} {reason}; give --token or set ZAJIL_TOKEN");
    UsageError(error).into()
}

/// Whether a URL leads to the node of the data folder. The host may differ from that in
/// `node.json`: it may be `localhost`, or the address of this machine for a node in a container.
fn is_own_node(config: &ClientConfig, url: &str) -> bool {
    let node = NodeEndpoints::read(&config.data_dir);
    let (Some(node), Ok(uri)) = (node, url.parse::<Uri>()) else {
        return false;
    };
    let is_own = |at: SocketAddr| {
        let mut any_port = at;
        any_port.set_port(0);
        // Only addresses of this machine can be bound. Loopback needs its own check, because `::1`
        // cannot be bound if IPv6 is off.
        let is_here = || at.ip().is_loopback() || UdpSocket::bind(any_port).is_ok();
        let mut own = [node.api, node.operations].into_iter();
        own.any(|own| own == at || (own.port() == at.port() && is_here()))
    };
    let (host, port) = (uri.host().unwrap_or_default(), uri.port_u16());
    let usual_port = if uri.scheme_str() == Some("https") {
        443
    } else {
        80
    };
    let found = format!("{host}:{}", port.unwrap_or(usual_port)).to_socket_addrs();
    found.is_ok_and(|mut addresses| addresses.all(is_own))
}

/// Returns the API key of the settings, unless the command line names a node. The key belongs to
/// the node that the settings name.
pub(super) fn key_of_settings(config: &ClientConfig, target: &NodeOptions) -> Option<String> {
    let is_other = target.url.is_some() || target.operations_url.is_some();
    config.key.clone().filter(|_| !is_other)
}

/// Returns the API key of the environment, for commands that prefer the operator token to it. The
/// `--key` option of these commands does not read the variable, unlike [`KeyOption`].
pub(super) fn key_of_environment() -> Option<String> {
    environment().find_map(|(name, key)| (name == KEY_VARIABLE).then_some(key))
}

//! The settings that say which node a command calls, and with which credentials.

use std::path::PathBuf;
use std::time::Duration;

use zajil_node_host::settings::{ConfigErrors, Layers, units};

#[derive(Clone, derive_more::Debug)]
#[debug("ClientConfig({data_dir:?}, {url:?})")]
pub struct ClientConfig {
    /// A node on this machine leaves its addresses and its token here.
    pub data_dir: PathBuf,
    pub url: Option<String>,
    pub operations_url: Option<String>,
    pub ca_file: Option<PathBuf>,
    /// API key, for commands that accept one.
    pub key: Option<String>,
    pub operator_token: Option<String>,
    /// Time after which the node gives up a request.
    pub request_timeout: Duration,
}

impl ClientConfig {
    pub fn from_layers(layers: &Layers) -> Result<Self, ConfigErrors> {
        if !layers.errors().is_empty() {
            return Err(ConfigErrors(layers.errors().to_vec()));
        }
        let request_timeout = units::parse_duration(layers.text("api.request_timeout"));
        Ok(Self {
            data_dir: PathBuf::from(layers.text("node.data_dir")),
            url: layers.optional("client.url"),
            operations_url: layers.optional("client.operations_url"),
            ca_file: layers.optional("client.ca_file").map(PathBuf::from),
            key: layers.optional("client.key"),
            operator_token: layers.optional("operations.token"),
            request_timeout: request_timeout.expect("the value was checked"),
        })
    }
}

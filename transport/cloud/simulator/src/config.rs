//! Settings of the Graph API simulator: address, ledger file, callback receiver and phone numbers.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use crate::script::GraphScript;

/// Maximum number of phone numbers: their display numbers differ in the last five digits.
pub(crate) const MAX_NUMBERS: u32 = 100_000;

#[derive(Clone, Debug)]
pub struct GraphConfig {
    /// Address of the HTTP server. Port 0 selects a free port.
    pub listen: SocketAddr,
    /// Path of the ledger, which records every message. New lines are appended. A missing file is
    /// created.
    pub ledger: PathBuf,
    /// Base URL of the callback receiver, such as `http://127.0.0.1:8080`. Events are posted to
    /// `{webhook}/webhooks/cloud/{app_id}`.
    pub webhook: Option<String>,
    /// Whether each event is a POST of its own, with many of them at once. That is the most work
    /// for a receiver. Otherwise, events of the same moment share a POST.
    pub separate_posts: bool,
    /// Number of phone numbers of the account, at most 100,000.
    pub numbers: u32,
    /// Seed of the random decisions.
    pub seed: u64,
    /// Whether the app is subscribed to the account from the start, as after a setup in Meta's
    /// dashboard. Otherwise no callbacks are sent before `POST /{waba}/subscribed_apps`.
    pub subscribed: bool,
    /// Limits, status times and faults at the start.
    pub script: GraphScript,
}

impl Default for GraphConfig {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            ledger: PathBuf::from("ledger.ndjson"),
            webhook: None,
            separate_posts: false,
            numbers: 10,
            seed: 1,
            subscribed: true,
            script: GraphScript::default(),
        }
    }
}

//! Simulated network of database servers, each of which can be disconnected from all others.

use std::fs::File;

use anyhow::{Context, Result};

use crate::cql::Machines;

use super::tools::nft;
use super::{
    Cleanup, PREFIX, REQUIREMENTS, acquire_lock, address, connect_hosts, create_switch, namespace,
    random_subnet, remove_leftovers,
};

/// Rules that drop all packets between a host and the switch.
const CUT_OFF: &str = "table inet cuts {
chain input {
type filter hook input priority 0; policy accept;
iifname \"eth0\" counter drop
}
chain output {
type filter hook output priority 0; policy accept;
oifname \"eth0\" counter drop
}
}
";

/// Removes the rules of [`CUT_OFF`].
const CONNECTED: &str = "table inet cuts\ndelete table inet cuts\n";

/// Network with three hosts for database servers, counted from 1. Dropping this value removes the
/// network, so drop it after the servers.
#[derive(Debug)]
pub struct ServerNetwork {
    name: String,
    /// First three bytes of all addresses.
    subnet: [u8; 3],
    _cleanup: Cleanup,
    _lock: File,
}

impl ServerNetwork {
    /// Creates a network.
    ///
    /// # Errors
    /// This machine does not allow network namespaces, or lacks a tool.
    pub async fn start() -> Result<Self> {
        let lock = acquire_lock().await.context(REQUIREMENTS)?;
        remove_leftovers();
        let name = format!("{PREFIX}{}", std::process::id());
        let cleanup = Cleanup(name.clone());
        probe(&name).await.context(REQUIREMENTS)?;
        let subnet = random_subnet();
        connect_hosts(&name, subnet).await?;
        Ok(Self {
            name,
            subnet,
            _cleanup: cleanup,
            _lock: lock,
        })
    }

    /// Returns the hosts for [`CqlServer::start_on`](crate::cql::CqlServer::start_on).
    pub fn machines(&self) -> Machines {
        Machines {
            prefix: self.name.clone(),
            first_address: address(self.subnet, 1),
        }
    }

    /// Drops all packets from and to a server. Neither side is notified.
    ///
    /// # Errors
    /// `nft` refuses the rules.
    pub async fn cut_off(&self, server: u8) -> Result<()> {
        println!("cut off: database server {server}");
        nft(&namespace(&self.name, server), CUT_OFF).await
    }

    /// Connects a server again.
    ///
    /// # Errors
    /// `nft` refuses the rules.
    pub async fn reconnect(&self, server: u8) -> Result<()> {
        println!("connected again: database server {server}");
        nft(&namespace(&self.name, server), CONNECTED).await
    }
}

/// Tests with the first namespace whether this machine allows networks and cuts.
async fn probe(name: &str) -> Result<()> {
    let first = create_switch(name).await?;
    nft(&first, CUT_OFF).await?;
    nft(&first, CONNECTED).await
}

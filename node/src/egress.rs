//! Creates the HTTP client for URLs that come from customers or channels, such as webhooks.

use std::sync::Arc;

use anyhow::{Context, Result, anyhow};
use zajil_egress::{Egress, EgressConfig, SystemResolver, authorities};

use crate::assembly::ListenAddresses;
use crate::config::Config;

/// Creates the client. It refuses to connect to the listeners of this node.
pub(crate) fn client(config: &Config, at: ListenAddresses) -> Result<Egress> {
    let link = config.shared.as_ref().map(|shared| shared.link);
    let roots = authorities(config.webhook_tls_ca.as_deref())
        .map_err(|reason| anyhow!("cannot use the certificates in webhooks.tls_ca: {reason}"))?;
    let config = EgressConfig {
        allow_networks: config.webhook_networks.clone(),
        own_listeners: [at.api, at.operations].into_iter().chain(link).collect(),
    };
    let egress = Egress::trusting(roots, config, Arc::new(SystemResolver::default()));
    egress.context("cannot set up the client for webhooks")
}

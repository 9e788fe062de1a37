//! Transports of benchmark nodes: a simulated WhatsApp, instant acks, or Meta's Cloud API with a
//! simulator.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use zajil_cloud::{CloudConfig, CloudFactory};
use zajil_egress::{Egress, EgressConfig, SystemResolver};
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::time::Clock;
use zajil_simulator::script::INSTANT_SCRIPT;
use zajil_tasks::Tasks;
use zajil_transport::Secrets;
use zajil_transport::polling::PollingThreads;

use crate::graph;

/// The simulated WhatsApp of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TestTransport {
    /// A simulator in this process. It responds immediately.
    Simulator,
    /// A transport that acks immediately and records submissions.
    Instant,
    /// The Cloud API with a simulator of Meta's Graph API.
    Cloud(SocketAddr),
}

impl TestTransport {
    /// Returns the transport, settings and secrets of instance (WhatsApp number) `n`.
    pub(super) fn instance(self, n: usize) -> (TransportKind, TransportSettings, Secrets) {
        match self {
            Self::Simulator | Self::Instant => (
                TransportKind::SIMULATOR,
                TransportSettings::default().with("script", INSTANT_SCRIPT),
                Secrets::default(),
            ),
            Self::Cloud(_) => (zajil_cloud::KIND, graph::settings(n), graph::secrets()),
        }
    }
}

/// Creates the transport for the Cloud API with a simulator.
pub(crate) fn cloud_factory(
    address: SocketAddr,
    clock: &Arc<dyn Clock>,
    tasks: &Tasks,
) -> Result<CloudFactory> {
    let config = CloudConfig {
        base_url: format!("http://{address}"),
        ..CloudConfig::default()
    };
    let egress = Egress::new(EgressConfig::default(), Arc::new(SystemResolver::default()))?;
    Ok(CloudFactory::new(
        config,
        clock.clone(),
        tasks.clone(),
        PollingThreads::default(),
        egress,
    )?)
}

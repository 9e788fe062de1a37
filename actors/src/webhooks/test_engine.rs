//! Engine in memory for tests of endpoints.

use std::sync::Arc;

use bytes::Bytes;
use tokio::time::Instant;
use zajil_egress::{Egress, EgressConfig, SystemResolver};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_model::webhook::EventKind;
use zajil_storage::MemoryStore;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::{EndpointPorts, EventDetails, EventFormat};
use crate::engine::{Engine, EnginePorts};
use crate::runtime::shard_router::ClusterAccess;

/// Clock that follows Tokio's timers, which tests pause and advance.
#[derive(Debug)]
struct PausedClock(Instant);

impl Clock for PausedClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000) + self.0.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.0.elapsed().as_nanos() as u64)
    }
}

#[derive(Debug)]
struct EmptyFormat;

impl EventFormat for EmptyFormat {
    fn body(&self, _event: &EventDetails) -> Bytes {
        Bytes::new()
    }

    fn example(&self, _kind: EventKind, _now: Timestamp) -> Bytes {
        Bytes::new()
    }
}

/// Starts an engine that may post to loopback.
pub(super) async fn engine() -> Engine {
    let ports = EnginePorts {
        store: Arc::new(MemoryStore::new()),
        clock: Arc::new(PausedClock(Instant::now())),
        transports: Vec::new(),
        secrets: SecretKeys::parse(&SecretKeys::file_text([1; KEY_BYTES])).unwrap(),
        cluster_access: ClusterAccess::alone(),
        seed: 1,
    };
    let engine = Engine::start(ports).await.unwrap();
    let config = EgressConfig {
        allow_networks: vec!["127.0.0.1".parse().unwrap()],
        own_listeners: Vec::new(),
    };
    engine.webhooks().start(EndpointPorts {
        egress: Egress::new(config, Arc::new(SystemResolver::default())).unwrap(),
        format: Arc::new(EmptyFormat),
    });
    engine
}

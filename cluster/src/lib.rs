//! Leases, shard ownership, gossip, and the link between nodes.
//!
//! ```text
//!  gossip ── which nodes seem alive: a hint ─────┐
//!                                                ▼
//!  own lease row, renewed                peer lease rows, monitored
//!    │  may this node send?                      │  which nodes are dead?
//!    ▼                                           ▼
//!  ownership ◄──────────────────────────── reconcile ── shard rows: acquire, hand over
//!    │  owner of each shard                      │
//!    ▼                                           ▼
//!  actors (send, route)                  actors (open and close shards)
//! ```
//!
//! The source of truth is the store, whose rows change by compare-and-set. The rules are in
//! `zajil-model`. This crate reads the store and the clock, applies the rules, and carries out the
//! decisions. A single node with the embedded store needs only [`Ownership::alone`].

#![cfg_attr(
    not(all(feature = "gossip", feature = "pki")),
    allow(dead_code, reason = "these features use more of the other modules")
)]

mod cluster;
pub mod config;
mod drain;
mod incarnation;
mod incarnation_store;
mod lease;
mod lease_monitor;
pub mod link;
pub mod membership;
pub mod metrics;
mod ownership;
mod ownership_store;
mod reach;
mod reconcile;
mod shard_host;
mod state;
mod status;
#[cfg(test)]
mod testing;

pub use cluster::{Cluster, ClusterPorts, Config, RenewalMode};
pub use drain::DrainReport;
#[cfg(feature = "test-util")]
pub use incarnation_store::fake::{MemoryIncarnationStore, NoIncarnationStore};
pub use incarnation_store::{FileIncarnationStore, IncarnationStore};
pub use lease::ClusterError;
pub use ownership::{ChangeListener, Ownership, ShardLocation};
pub use ownership_store::{CasResult, Member, OwnershipStore, OwnershipStoreError};
pub use reach::CutStatus;
pub use reconcile::AcquireError;
pub use shard_host::{ClosedShard, Handover, ShardError, ShardHost};
pub use status::{ClusterStatus, PeerStatus, Problem, ShardsStatus};

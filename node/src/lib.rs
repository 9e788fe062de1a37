//! The program `zajil`: configuration, assembly of a node, telemetry, and the list of commands.
//!
//! Several [`node::Node`]s can run in one process, which has only one log, one metrics recorder and
//! one set of signal handlers. So the commands set these up, and not the nodes. Start reading at
//! [`node`].

pub mod assembly;
pub mod cli;
#[cfg(feature = "cluster")]
pub mod cluster_node;
pub mod command;
pub mod config;
mod egress;
pub mod first_run;
#[cfg(feature = "cluster")]
pub mod gossip_service;
mod left_out;
pub mod maintenance;
pub mod node;
pub mod runtime;
pub mod secret_keys;
pub mod start_notice;
mod steady_clock;
mod systemd;
pub mod telemetry;
mod webhooks;

pub use config::Config;
pub use node::{Node, ProcessHooks};

/// Allocator of every program that uses this library. The memory of a request is often freed by
/// another thread than the one that allocated it. With the allocator of the C library, freeing such
/// memory was the largest cost of a request.
#[cfg(not(feature = "allocation-counts"))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The same allocator with counters, which [`telemetry`] shows as metrics.
#[cfg(feature = "allocation-counts")]
#[global_allocator]
static ALLOCATOR: stats_alloc::StatsAlloc<mimalloc::MiMalloc> =
    stats_alloc::StatsAlloc::new(mimalloc::MiMalloc);

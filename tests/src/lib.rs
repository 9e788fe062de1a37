//! End-to-end test harness: node processes, simulated channels, API clients and a checker.
//!
//! The scenarios in `tests/` use it to check the guarantees of the real program.
//! [`node::Node`] is a node process, and [`cluster::Cluster`] a cluster with one database.
//! [`network::Network`] can disconnect nodes. [`whatsapp::WhatsApp`] and [`cloud_api::CloudApi`]
//! are simulated channels. [`customer::Customer`] sends messages and records the responses.
//! [`checker`] compares the responses with the messages that the channel received.
//! `tests/README.md` lists the scenarios for each guarantee.

pub mod batches;
pub mod browser;
pub mod checker;
pub mod claims;
pub mod clock;
pub mod cloud_api;
pub mod cluster;
pub mod customer;
pub mod erasure;
pub mod every_route;
pub mod fault_injection;
pub mod http;
pub mod interface;
pub mod ledger;
#[cfg(feature = "full")]
pub mod linked_phones;
pub mod load;
pub mod metrics_page;
pub mod network;
pub mod node;
pub mod operator;
pub mod packages;
pub mod previous_version;
pub mod program;
pub mod prometheus;
pub mod released;
pub mod scenario;
mod shifted_clock;
mod simulator;
pub mod tcp_proxy;
pub mod test_run;
pub mod wait;
pub mod webhook_receiver;
pub mod whatsapp;

pub use zajil_tests_cql as cql;

pub use cluster::Cluster;
pub use customer::Customer;
pub use node::Node;
pub use scenario::Scenario;
pub use wait::{eventually, until};
pub use whatsapp::WhatsApp;

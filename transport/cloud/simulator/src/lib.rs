//! Simulator of Meta's Graph API for WhatsApp: sending, templates, limits and signed callbacks.
//!
//! The simulated WhatsApp in `zajil_transport::simulator` replaces the client of the Graph API.
//! This simulator tests that client: it serves HTTP, with Meta's errors and callbacks.
//!
//! It is as strict as Meta where a client can lose or duplicate a message. No request is
//! idempotent, the response to an accepted message can be lost, and callbacks arrive repeatedly and
//! in any order. The [ledger](read_ledger) shows which messages the recipients really got.
//!
//! It has no groups, and does not check that a quoted message exists. It does not download files
//! that are sent as links: a link whose host ends in `.invalid` fails with 131053 in a callback.

pub use config::GraphConfig;
pub use ledger::{LedgerLine, read_ledger};
pub use script::{Fault, GraphScript, Limits, ReportedCost, Rule, ScriptError, StatusTimes, Wait};
pub use server::{GraphServer, GraphServerError};

mod callbacks;
mod config;
mod control;
pub mod credentials;
mod deviation;
mod dice;
mod graph;
mod ledger;
mod limits;
mod media;
mod messages;
mod restrictions;
mod script;
mod server;
mod setup;
mod simulator;
mod templates;

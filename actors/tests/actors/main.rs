//! Tests of the engine, with a store in memory and a simulated WhatsApp.
#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod account_deletion;
mod audit;
mod campaigns;
mod channel_templates;
mod cluster;
mod contacts;
mod disconnected;
mod duties;
mod erasure;
mod held;
mod instances;
mod media;
mod messages;
mod migration;
mod opt_outs;
mod records;
mod replies;
mod retention;
mod support;
mod tables;
mod webhooks;

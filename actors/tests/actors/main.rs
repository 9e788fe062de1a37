//! Tests of the engine, with a store in memory and a simulated WhatsApp.
#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod appends;
mod audit;
mod campaigns;
mod channel_holds;
mod channel_templates;
mod checkpoints;
mod claims;
mod cluster;
mod day_cap;
mod delivery;
mod disconnected;
mod feed;
mod figures;
mod filling;
mod hand_over;
mod held;
mod keys;
mod lost;
mod media;
mod opt_outs;
mod outages;
mod parts;
mod promises;
mod purges;
mod quarantine;
mod records;
mod replies;
mod reserved;
mod retention;
mod sessions;
mod settling;
mod status_reports;
mod support;
mod webhook_backlogs;
mod webhooks;

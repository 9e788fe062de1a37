//! Tests of the HTTP APIs as clients see them, with an engine and a store in memory.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod access;
mod accounts;
mod batches;
mod channel_templates;
mod contacts;
mod deleted_numbers;
mod edge;
mod every_route;
mod graph;
mod lists;
mod media;
mod messages;
mod openapi;
mod operations;
mod opt_outs;
mod people;
mod replies;
mod reports;
mod resources;
mod support;
mod webhooks;

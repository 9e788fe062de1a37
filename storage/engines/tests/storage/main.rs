//! Tests of the stores, and of the log of the embedded store.
#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod conformance;
mod failed_flush;
mod log;
mod unlogged;

//! Tests of the Cloud API client against a local HTTP server in place of Meta.
#![expect(clippy::unwrap_used, reason = "a test stops where it fails")]

mod connecting;
mod diagnosing;
mod discovering;
mod files;
mod isolation;
mod managing;
mod opening;
mod receiving;
mod sending;
mod support;

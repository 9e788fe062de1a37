//! Tests of the Graph API simulator over HTTP.

#![expect(clippy::unwrap_used, reason = "a failure ends the test")]
#![expect(
    clippy::needless_pass_by_value,
    reason = "calls read best with `json!` as their argument"
)]

mod account;
mod callbacks;
mod common;
mod content;
mod control;
mod faults;
mod limits;
mod media;
mod sends;
mod setup;
mod templates;

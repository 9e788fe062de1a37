//! The commands of `zajil` that call a node over HTTP, and how all commands read and print.
//!
//! This crate names nothing of the server, so it is compiled beside the engine. Start reading at
//! [`command`].

pub mod client;
pub mod command;
pub mod exit;
pub mod input;
pub mod output;
pub mod progress;
pub mod settings;

//! The actor of a batch, and what the instances read while it runs.

pub(crate) mod actor;
pub(crate) mod kind;
pub(crate) mod reader;
pub mod watch;

//! The commands of `zajil cluster` that call a node.

pub mod drain;
pub mod status;

pub(super) use status::notes;

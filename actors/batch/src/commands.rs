//! The requests that change a batch. Each becomes a job of the batch's actor, on the node that owns it.

pub mod change;
pub mod command;
pub mod group_deletion;
pub mod incomplete;
pub(crate) mod job;
pub mod replace;
pub mod restore;
pub mod review;

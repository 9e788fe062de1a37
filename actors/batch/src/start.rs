//! The long tasks before a batch sends: the copy of its rows, and the check of its audience.

pub mod check;
pub mod order;

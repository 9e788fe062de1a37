//! Decides which replies are opt-outs, and makes them hold before the reply is confirmed.
//! [`crate::opt_outs`] stores them and passes them to all nodes.

pub(crate) mod bystanders;
pub(crate) mod confirmation;
pub mod declarations;
pub(super) mod doubtful;
pub(super) mod held;
pub(super) mod keywords;
pub(crate) mod standby;
pub(super) mod stop_buttons;

//! The contacts that earlier versions have stored.

pub mod marks;
pub mod recount;

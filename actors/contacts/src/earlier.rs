//! The contacts that earlier versions have stored.

pub mod recount;

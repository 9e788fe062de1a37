//! Stores the users of an account with their sessions, and its API keys, and authenticates both.

pub mod keys;
pub(super) mod logins;
pub mod sessions;
pub mod sso;
pub mod users;

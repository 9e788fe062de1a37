//! Routes that only the Dashboard API has: users, account, keys, audit log, changes of instances.
//!
//! Routes that both APIs have are in `integration`. Users authenticate with the token of their
//! session, and operators with the operator's token.

pub(crate) mod account;
pub(crate) mod api_keys;
pub(crate) mod audit;
pub(crate) mod batch_content;
pub(crate) mod cluster;
pub(crate) mod instances;
pub(crate) mod login;
pub(crate) mod overview;
pub(crate) mod pacing;
pub(crate) mod users;

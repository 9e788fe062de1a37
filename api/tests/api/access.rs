//! Tests of who may do what, and of the record of who did it.

pub(crate) mod audit;
pub(crate) mod audit_log;
pub(crate) mod creations;
pub(crate) mod isolation;
pub(crate) mod managers;
pub(crate) mod restrictions;
pub(crate) mod roles;
pub(crate) mod sso;
pub(crate) mod users;

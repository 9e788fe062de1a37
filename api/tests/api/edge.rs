//! Tests of what all routes share: the server, the reading of requests, and errors.

pub(crate) mod calls;
pub(crate) mod days;
pub(crate) mod errors;
pub(crate) mod json;
pub(crate) mod php;
pub(crate) mod server;
pub(crate) mod timing;
